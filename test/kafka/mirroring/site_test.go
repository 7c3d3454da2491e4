package mirroring

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

const (
	patience = 3 * time.Minute
	// destinationID differs from testnode.ClusterID, which the sources have.
	destinationID = "ZGVzdGluYXRpb24tc2l0ZQ"
)

// broker is a process that a test can stop and start.
type broker interface {
	Start(t testing.TB, args ...string)
	Stop(t testing.TB)
}

// site is a cluster of either system, as its administrator sees it.
type site struct {
	servers []string
	brokers []broker
	secured *testnode.Secured
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// smallCluster has settings for few and short-lived partitions, and for compaction within seconds.
func smallCluster(brokers int) map[string]string {
	return map[string]string{
		"offsets.topic.num.partitions": "2", "transaction.state.log.num.partitions": "2", "transaction.state.log.min.isr": "1",
		"offsets.topic.replication.factor": fmt.Sprint(brokers), "transaction.state.log.replication.factor": fmt.Sprint(brokers),
		"log.cleaner.dedupe.buffer.size": "2097152", "log.cleaner.backoff.ms": "500", "log.index.size.max.bytes": "65536",
	}
}

func siteOf(c *testnode.Cluster) *site {
	s := &site{secured: c.Secured}
	for _, n := range c.Nodes {
		s.servers, s.brokers = append(s.servers, n.Addr), append(s.brokers, n)
	}
	return s
}

// connect returns a client that the caller closes.
func (s *site) connect(opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(s.clientOptions(), opts...)...)
}

func (s *site) clientOptions() []kgo.Opt {
	return slices.Concat(s.secured.ClientOptions(testnode.AdminUser), []kgo.Opt{
		kgo.SeedBrokers(s.servers...), kgo.MetadataMinAge(100 * time.Millisecond), kgo.FetchMaxWait(200 * time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1), kgo.ProducerLinger(0),
	})
}

// retry repeats a step, with a new client each time, until it succeeds.
func (s *site) retry(t *testing.T, what string, step func(context.Context, *kgo.Client) error, opts ...kgo.Opt) {
	t.Helper()
	testnode.Until(t, patience, what, func() error {
		client, err := s.connect(opts...)
		check(t, err)
		defer client.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		return step(ctx, client)
	})
}

func (s *site) administer(t *testing.T, what string, step func(context.Context, *kadm.Client) error) {
	t.Helper()
	s.retry(t, what, func(ctx context.Context, client *kgo.Client) error { return step(ctx, kadm.NewClient(client)) })
}

func (s *site) awaitInSync(t *testing.T) {
	t.Helper()
	s.administer(t, "all replicas in sync", func(ctx context.Context, admin *kadm.Client) error {
		m, err := admin.Metadata(ctx)
		if err == nil && len(m.Brokers) < len(s.servers) {
			err = fmt.Errorf("the brokers are %v", m.Brokers.NodeIDs())
		}
		m.Topics.EachPartition(func(p kadm.PartitionDetail) {
			if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
				err = fmt.Errorf("%s-%d has the leader %d and the ISR %v", p.Topic, p.Partition, p.Leader, p.ISR)
			}
		})
		return err
	})
}

func (s *site) createTopic(t *testing.T, name string, partitions int32, pairs ...string) {
	t.Helper()
	configs := map[string]*string{}
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		configs[key] = &value
	}
	s.administer(t, "topic "+name, func(ctx context.Context, admin *kadm.Client) error {
		if _, err := admin.CreateTopic(ctx, partitions, int16(len(s.servers)), configs, name); !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		return nil
	})
}

func (s *site) produce(t *testing.T, records []kgo.Record, opts ...kgo.Opt) {
	t.Helper()
	client, err := s.connect(opts...)
	check(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	check(t, send(ctx, client, records))
}

func send(ctx context.Context, client *kgo.Client, records []kgo.Record) error {
	var all []*kgo.Record
	for _, r := range records {
		all = append(all, &r)
	}
	return client.ProduceSync(ctx, all...).FirstErr()
}

// fence aborts the open transaction of a transactional id, if it has one.
func (s *site) fence(t *testing.T, id string) {
	t.Helper()
	s.retry(t, "a new epoch for "+id, func(ctx context.Context, client *kgo.Client) error {
		_, _, err := client.ProducerID(ctx)
		return err
	}, kgo.TransactionalID(id))
}

func (s *site) stop(t *testing.T) {
	for _, b := range slices.Backward(s.brokers) {
		b.Stop(t)
	}
}

// runMirror runs weir mirror for the link dr.
func (s *site) runMirror(t *testing.T, args ...string) testnode.Output {
	t.Helper()
	args = append([]string{"mirror", "--bootstrap-server", strings.Join(s.servers, ","), "--name", "dr"}, args...)
	if s.secured != nil {
		args = append(args, "--command-config", s.secured.ClientProperties(testnode.AdminUser))
	}
	return testnode.OwnToolFor(t, patience+time.Minute, "", "weir", args...)
}

// mirror is runMirror, and requires success.
func (s *site) mirror(t *testing.T, args ...string) {
	t.Helper()
	out := s.runMirror(t, args...)
	if t.Logf("weir mirror %s\n%s%s", strings.Join(args, " "), out.Stdout, out.Stderr); out.Code != 0 {
		t.Fatalf("the exit code is %d", out.Code)
	}
}

func (s *site) link(t *testing.T, source *site, more ...string) {
	t.Helper()
	s.mirror(t, append([]string{"--create", "--source-bootstrap-server", strings.Join(source.servers, ","), "--topics", ".*",
		"--timeout", patience.String()}, more...)...)
}

func (s *site) promote(t *testing.T) {
	t.Helper()
	s.mirror(t, "--promote", "--execute", "--quiet-period", "1s", "--timeout", patience.String())
}
