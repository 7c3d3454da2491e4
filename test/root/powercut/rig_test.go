package powercut

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/loopfs"
	"weir/test/harness/testnode"
)

const (
	timeout = 2 * time.Minute
	// Longer than any wait, so that no transaction is ended by its timeout.
	transactionTimeout = 15 * time.Minute
)

// rig is a cluster with a volume for each node. Every topic has one partition, and gives its name to its group and its
// transactional id.
type rig struct {
	*testing.T
	cluster *testnode.Cluster
	volumes []*testnode.Volume
	kind    loopfs.Kind
	admin   *kadm.Client
}

// newRig makes nodes that do not flush, so that a power cut can take acknowledged records.
func newRig(t *testing.T, nodes int) *rig {
	r := newRigOn(t, nodes, loopfs.Ext4)
	for _, n := range r.cluster.Nodes {
		n.SetProp(t, "weir.sync.enable", "false")
	}
	return r
}

func newRigOn(t *testing.T, nodes int, kind loopfs.Kind) *rig {
	testnode.NeedsNamespaces(t)
	props := map[string]string{
		"transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",

		"share.coordinator.state.topic.min.isr": "1",
		"group.share.min.heartbeat.interval.ms": "500",
		"group.share.heartbeat.interval.ms":     "500",
	}
	for _, topic := range []string{"offsets.topic", "transaction.state.log", "share.coordinator.state.topic"} {
		props[topic+".num.partitions"], props[topic+".replication.factor"] = "1", strconv.Itoa(nodes)
	}
	r := &rig{T: t, kind: kind, cluster: testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(nodes, testnode.Member{}), Props: props})}
	for _, n := range r.cluster.Nodes {
		r.volumes = append(r.volumes, n.MoveToVolume(t, kind, 300<<20))
	}
	r.writeBack() // the move does not sync
	return r
}

func (r *rig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) newContext() context.Context {
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	r.Cleanup(cancel)
	return ctx
}

func (r *rig) start() {
	r.cluster.Start(r)
	r.cluster.Nodes[0].WaitLeaders(r)
	r.admin = kadm.NewClient(r.connect())
}

// runAs stops the nodes that run, and starts a system on their directories. Apache Kafka needs no binary.
func (r *rig) runAs(system testnode.System, binary string) {
	r.Log("starting", system, binary)
	for _, n := range r.cluster.Nodes {
		if n.Running() {
			n.Stop(r)
		}
		n.Become(r, system)
		n.SetBinary(binary)
	}
	r.start()
}

func (r *rig) writeBack() {
	for _, v := range r.volumes {
		v.WriteBack(r)
	}
}

// cutPower restarts all nodes after a cut in which the given topics, and no others, lose what they got since writeBack.
func (r *rig) cutPower(losers ...string) {
	r.Helper()
	r.losePower(losers...)
	r.start()
}

// losePower is cutPower without the restart.
func (r *rig) losePower(losers ...string) {
	r.Helper()
	for _, n := range r.cluster.Nodes {
		n.Pause(r)
	}
	for i, n := range r.cluster.Nodes {
		segments, err := filepath.Glob(filepath.Join(n.LogDirs[0], "*-0", "*.log"))
		r.check(err)
		unsynced := map[string][]byte{}
		for _, path := range segments {
			if slices.Contains(losers, strings.TrimSuffix(filepath.Base(filepath.Dir(path)), "-0")) {
				unsynced[path] = r.readFile(path)
				continue
			}
			f, err := os.Open(path)
			r.check(err)
			r.check(errors.Join(f.Sync(), f.Close()))
		}
		if len(unsynced) != len(losers) {
			r.Fatalf("want one segment each of %q, got %q", losers, segments)
		}
		r.volumes[i].LosePower(r)
		n.Kill(r)
		r.volumes[i].Remount(r)
		for path, before := range unsynced {
			if bytes.Equal(before, r.readFile(path)) {
				r.Fatalf("%s lost nothing; did another program call sync?", path)
			}
		}
	}
}

func (r *rig) readFile(path string) []byte {
	data, err := os.ReadFile(path)
	r.check(err)
	return data
}

func (r *rig) connect(opts ...kgo.Opt) *kgo.Client {
	return r.cluster.Client(r, append(opts, kgo.MetadataMinAge(100*time.Millisecond), kgo.FetchMaxWait(200*time.Millisecond))...)
}

func (r *rig) create(configs map[string]*string, topics ...string) {
	r.Helper()
	created, err := r.admin.CreateTopics(r.newContext(), 1, int16(len(r.volumes)), configs, topics...)
	r.check(errors.Join(err, created.Error()))
}

func (r *rig) write(topic string, values ...string) {
	r.Helper()
	client := r.connect(kgo.DefaultProduceTopic(topic))
	defer client.Close()
	for _, value := range values {
		r.check(client.ProduceSync(r.newContext(), kgo.StringRecord(value)).FirstErr())
	}
}

// expectPolled fails unless a consumer gets exactly these values, up to the last one.
func (r *rig) expectPolled(client *kgo.Client, want ...string) {
	r.Helper()
	var got []string
	for ctx := r.newContext(); !slices.Contains(got, want[len(want)-1]); {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			r.Fatalf("got %q, want %q: %v", got, want, err)
		}
		fetches.EachRecord(func(record *kgo.Record) { got = append(got, string(record.Value)) })
	}
	if !slices.Equal(got, want) {
		r.Fatalf("got %q, want %q", got, want)
	}
}

func (r *rig) expectCommitted(topic string, want ...string) {
	r.Helper()
	client := r.connect(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer client.Close()
	r.expectPolled(client, want...)
}

func (r *rig) consumeInGroup(topic string, want ...string) {
	r.Helper()
	client := r.connect(kgo.ConsumeTopics(topic), kgo.ConsumerGroup(topic), kgo.DisableAutoCommit())
	defer client.Close()
	r.expectPolled(client, want...)
	r.check(client.CommitUncommittedOffsets(r.newContext()))
}

func (r *rig) consumeInShareGroup(topic string, want ...string) {
	r.Helper()
	client := r.connect(kgo.ConsumeTopics(topic), kgo.ShareGroup(topic))
	defer client.Close()
	r.expectPolled(client, want...)
	client.MarkAcks(kgo.AckAccept)
	r.check(client.FlushAcks(r.newContext()))
}

// setOffset commits an offset without a leader epoch.
func (r *rig) setOffset(topic string, offset int64) {
	r.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, offset, -1)
	r.check(r.admin.CommitAllOffsets(r.newContext(), topic, offsets))
}

// expectOffset judges the first offset that is served, as a consumer would start from it.
func (r *rig) expectOffset(topic string, want int64) {
	r.Helper()
	offsets, err := r.admin.FetchOffsets(r.newContext(), topic)
	r.check(errors.Join(err, offsets.Error()))
	if got := offsets[topic][0].At; got != want {
		r.Fatalf("group %s is at offset %d, want %d", topic, got, want)
	}
}

func (r *rig) awaitState(id, want string) {
	r.Helper()
	testnode.Until(r, timeout, id+" in state "+want, func() error {
		described, err := r.admin.DescribeTransactions(r.Context(), id)
		if err == nil && described[id].State != want {
			err = fmt.Errorf("got %+v", described[id])
		}
		return err
	})
}

// producer is one run of a transactional application.
type producer struct {
	r      *rig
	id     string
	client *kgo.Client
}

func (r *rig) newProducer(topic string, opts ...kgo.Opt) producer {
	opts = append(opts, kgo.DefaultProduceTopic(topic), kgo.TransactionalID(topic))
	return producer{r, topic, r.connect(append(opts, kgo.TransactionTimeout(transactionTimeout))...)}
}

// begin opens a transaction with one record.
func (p producer) begin(value string) error {
	if _, _, err := p.client.ProducerID(p.r.newContext()); err != nil { // BeginTransaction would wait without a deadline
		return err
	}
	if err := p.client.BeginTransaction(); err != nil {
		return err
	}
	return p.client.ProduceSync(p.r.newContext(), kgo.StringRecord(value)).FirstErr()
}

// end returns when the markers are written.
func (p producer) end(commit kgo.TransactionEndTry) {
	p.r.Helper()
	p.r.check(p.client.EndTransaction(p.r.newContext(), commit))
	if commit {
		p.r.awaitState(p.id, "CompleteCommit")
	} else {
		p.r.awaitState(p.id, "CompleteAbort")
	}
}

// commit writes each value in a transaction of its own.
func (p producer) commit(values ...string) {
	p.r.Helper()
	for _, value := range values {
		p.r.check(p.begin(value))
		p.end(kgo.TryCommit)
	}
}
