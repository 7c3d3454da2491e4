package endurance

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/test/harness/shareload"
	"weir/test/harness/testnode"
	"weir/test/harness/tierload"
)

const (
	brokers     = 5 // nodes 1 to 5
	controllers = 3 // nodes 6 to 8
	survivor    = 1 // the broker that is never restarted
	partitions  = brokers

	appUser    = "app"
	mirrorUser = "mirror"
	metricsKey = "weir.metrics.listener"

	// patience limits each wait for recovery. It detects a stall, and does not measure speed.
	patience = 2 * time.Minute
)

// site is one of the two clusters. The topics, groups and transactional ids that the other one mirrors begin with its name.
type site struct {
	*testnode.Cluster
	name     string
	replicas int16
	options  []kgo.Opt // of every client
	admin    *kadm.Client
	client   *kgo.Client // of admin
}

// commonProps let groups recover within seconds, and let what clients leave behind expire before growth is judged.
func commonProps(replicas int) map[string]string {
	props := map[string]string{
		"default.replication.factor": strconv.Itoa(replicas), "min.insync.replicas": strconv.Itoa(max(replicas-1, 1)),
		"transaction.state.log.min.isr": strconv.Itoa(max(replicas-1, 1)), "auto.create.topics.enable": "false",
		"connections.max.reauth.ms": "120000", "log.retention.check.interval.ms": "1000", "log.cleaner.backoff.ms": "2000",
		"log.segment.delete.delay.ms": "5000", "offsets.retention.minutes": "5", "offsets.retention.check.interval.ms": "10000",
		"producer.id.expiration.ms": "300000", "producer.id.expiration.check.interval.ms": "10000",
		"transactional.id.expiration.ms": "300000", "transaction.remove.expired.transaction.cleanup.interval.ms": "10000",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms": "2000", "group.streams.initial.rebalance.delay.ms": "0",
		"metadata.log.max.record.bytes.between.snapshots": "262144",
	}
	for _, topic := range []string{"offsets.topic", "transaction.state.log", "share.coordinator.state.topic"} {
		props[topic+".replication.factor"] = strconv.Itoa(replicas)
		props[topic+".num.partitions"] = strconv.Itoa(partitions)
	}
	for _, kind := range []string{"group.consumer.", "group.share.", "group.streams."} {
		props[kind+"heartbeat.interval.ms"], props[kind+"min.heartbeat.interval.ms"] = "500", "500"
		props[kind+"session.timeout.ms"], props[kind+"min.session.timeout.ms"] = "6000", "6000"
	}
	return props
}

func startMain(t *testing.T, store string) *site {
	t.Setenv("GODEBUG", "memprofilerate=16384") // the default samples too little to show the source of 2 MiB
	props := tierload.Props(3)
	maps.Copy(props, shareload.Props())
	maps.Copy(props, commonProps(3))
	maps.Copy(props, map[string]string{
		"weir.remote.storage.url": "file://" + store, "remote.log.manager.task.interval.ms": "1000",
		"weir.metrics.pprof.enable": "true", "weir.scrub.bytes.per.second": "16777216",
		"weir.metrics.anonymous.enable": "true",
	})
	return startSite(t, "main", 3, testnode.ClusterOptions{
		Members: append(testnode.Nodes(brokers, testnode.Member{Roles: testnode.BrokerOnly}),
			testnode.Nodes(controllers, testnode.Member{Roles: testnode.ControllerOnly})...),
		Props: props, Wired: true, Faulty: true,
	})
}

func startOther(t *testing.T) *site {
	return startSite(t, "other", 1, testnode.ClusterOptions{
		Members: testnode.Nodes(1, testnode.Member{}), ClusterID: "BBBBBBBBQBCBBBBBBBBBBA", Props: commonProps(1),
	})
}

func startSite(t *testing.T, name string, replicas int16, o testnode.ClusterOptions) *site {
	o.Security = &testnode.Security{Mechanisms: []string{"SCRAM-SHA-256"}, Users: []string{appUser, mirrorUser}}
	s := &site{Cluster: testnode.NewCluster(t, o), name: name, replicas: replicas}
	for _, n := range s.Nodes {
		n.SetProp(t, metricsKey, fmt.Sprint("127.0.0.1:", testnode.FreePort(t)))
	}
	s.Start(t)
	dialer := tls.Dialer{
		NetDialer: &net.Dialer{Timeout: 2 * time.Second, LocalAddr: &net.TCPAddr{IP: testnode.ClientIP}},
		Config:    &tls.Config{RootCAs: s.Secured.CA.Pool()},
	}
	s.options = []kgo.Opt{
		kgo.WithContext(t.Context()), kgo.Dialer(dialer.DialContext), kgo.AlwaysRetryEOF(), kgo.UnknownTopicRetries(-1),
		kgo.RequestTimeoutOverhead(2 * time.Second), kgo.ProduceRequestTimeout(3 * time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return 200 * time.Millisecond }), kgo.MetadataMinAge(250 * time.Millisecond),
		kgo.MetadataMaxAge(5 * time.Second), // see the faults in docs/reference/client-libraries.md
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
	}
	s.client = s.Client(t, s.options...)
	s.admin = kadm.NewClient(s.client)
	s.grantAccess(t)
	return s
}

// appOptions returns the options of a client that is no super user.
func (s *site) appOptions(opts ...kgo.Opt) []kgo.Opt {
	var seeds []string
	for _, n := range s.listBrokers() {
		seeds = append(seeds, n.Addr)
	}
	return slices.Concat(s.Secured.ClientOptions(appUser), s.options, []kgo.Opt{kgo.SeedBrokers(seeds...)}, opts)
}

// withClient calls use with a new client. Unlike testnode's clients, it is not kept in memory until the test ends.
func (s *site) withClient(use func(*kgo.Client) error, opts ...kgo.Opt) error {
	client, err := kgo.NewClient(s.appOptions(opts...)...)
	if err != nil {
		return err
	}
	defer client.Close()
	return use(client)
}

func (s *site) listBrokers() []*testnode.Node { return s.Nodes[:min(brokers, len(s.Nodes))] }

func (s *site) grantAccess(t *testing.T) {
	allow := func(user string, pattern kadm.ACLPattern, operations ...kadm.ACLOperation) *kadm.ACLBuilder {
		return kadm.NewACLs().Allow("User:" + user).AllowHosts("*").ResourcePatternType(pattern).Operations(operations...)
	}
	own := s.name + "-"
	for _, acls := range []*kadm.ACLBuilder{
		allow(appUser, kadm.ACLPatternPrefixed, kadm.OpRead).Topics("main-", "other-").Groups(own),
		allow(appUser, kadm.ACLPatternPrefixed, kadm.OpWrite).Topics(own).TransactionalIDs(own),
		allow(appUser, kadm.ACLPatternPrefixed, kadm.OpAll).Topics(churnPrefix, changelogTopic).Groups(churnPrefix).TransactionalIDs(churnPrefix),
		allow(appUser, kadm.ACLPatternLiteral, kadm.OpRead, kadm.OpWrite).Topics(shareload.Topic, tierload.Topic, expiringTopic),
		allow(appUser, kadm.ACLPatternLiteral, kadm.OpRead).Groups(shareload.Group),
		allow(appUser, kadm.ACLPatternLiteral, kadm.OpWrite).TransactionalIDs(tierload.Topic),
		allow(mirrorUser, kadm.ACLPatternPrefixed, kadm.OpRead, kadm.OpDescribeConfigs).Topics(own),
		allow(mirrorUser, kadm.ACLPatternPrefixed, kadm.OpDescribe).Groups(own),
	} {
		await(t, "ACLs", func(ctx context.Context) error {
			results, err := s.admin.CreateACLs(ctx, acls)
			for _, r := range results {
				err = errors.Join(err, r.Err)
			}
			return err
		})
	}
	// Brokers apply ACLs in order, so one that knows this topic knows them all.
	s.createTopic(t, forbiddenTopic, nil)
}

const forbiddenTopic = "forbidden"

// checkDenial requires every broker to deny the application a topic for which it has no ACL.
func (s *site) checkDenial(ctx context.Context) error {
	return s.withClient(func(client *kgo.Client) error {
		for _, broker := range client.SeedBrokers() {
			res, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(forbiddenTopic)}}}).RequestWith(ctx, broker)
			if err != nil {
				return err
			}
			if code := res.Topics[0].ErrorCode; code != kerr.TopicAuthorizationFailed.Code {
				return fmt.Errorf("a broker responds with the error code %d", code)
			}
		}
		return nil
	})
}

// createTopic returns when every broker knows the topic.
func (s *site) createTopic(t *testing.T, name string, configs map[string]*string) {
	await(t, "topic "+name, func(ctx context.Context) error {
		if _, err := s.admin.CreateTopic(ctx, partitions, s.replicas, configs, name); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		for _, broker := range s.client.SeedBrokers() {
			res, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}).RequestWith(ctx, broker)
			if err != nil {
				return err
			}
			if err := kerr.ErrorForCode(res.Topics[0].ErrorCode); err != nil {
				return err
			}
		}
		return nil
	})
}

// rollStateTopics makes the coordinators' topics, which must exist, reach their steady number of segments during the warm-up.
func (s *site) rollStateTopics(ctx context.Context) error {
	results, err := s.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{
		{Name: "segment.ms", Value: new("20000")},
		// Markers and tombstones otherwise stay for a day, and ever more segments wait for the dirty ratio.
		{Name: "delete.retention.ms", Value: new("300000")},
	}, "__consumer_offsets", "__transaction_state", "__share_group_state")
	for _, r := range results {
		err = errors.Join(err, r.Err)
	}
	return err
}

// mirror links s to the topics and groups that are named after the source.
func (s *site) mirror(t *testing.T, source *site) {
	pattern := source.name + "-.*"
	out := testnode.Weir(t, "", "mirror", "--create", "--name", source.name, "--topics", pattern, "--groups", pattern,
		"--bootstrap-server", s.Node(1).Addr, "--command-config", s.Secured.ClientProperties(testnode.AdminUser),
		"--source-bootstrap-server", source.Node(1).Addr, "--source-command-config", source.Secured.ClientProperties(mirrorUser))
	if out.Code != 0 {
		t.Fatalf("weir mirror --create: %+v", out)
	}
}

// listPartitions returns the partitions of all topics but the short-lived ones, in a fixed order.
func (s *site) listPartitions(ctx context.Context) (list []kadm.PartitionDetail, err error) {
	topics, err := s.admin.ListTopicsWithInternal(ctx)
	for _, topic := range topics.Sorted() {
		if !isChurn(topic.Topic) {
			list = append(list, topic.Partitions.Sorted()...)
		}
	}
	return list, err
}

// await repeats an attempt until it succeeds. It ends the test after patience, or once a load has failed.
func await(t *testing.T, what string, attempt func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	err := retry(ctx, func(ctx context.Context) error {
		if t.Failed() {
			t.FailNow()
		}
		return attempt(ctx)
	})
	if err != nil {
		t.Fatalf("%s: not within %v: %v", what, patience, err)
	}
}

// retry repeats an attempt until it succeeds or ctx ends. It returns the last error that the end of ctx has not caused.
func retry(ctx context.Context, attempt func(context.Context) error) (last error) {
	for {
		limited, cancel := context.WithTimeout(ctx, 10*time.Second)
		err := attempt(limited)
		cancel()
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		if sleep(ctx, 200*time.Millisecond); ctx.Err() != nil {
			return last
		}
	}
}

func sleep(ctx context.Context, d time.Duration) { clock.Sleep(ctx, clock.System{}, d) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
