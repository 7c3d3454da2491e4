package doctor_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/advice"
	"weir/test/harness/testnode"
)

// trouble is caused on real nodes, and then ended by a command that the doctor prints.
type trouble struct {
	name  string // also of its topic and its group
	cause func(p *patient)
	step  advice.Step
	works func(p *patient)  // checks the cluster afterwards; may be nil
	slow  bool              // it runs only in a full run, which has a fourth broker
	watch bool              // the doctor runs without --quick
	first func(p *patient)  // what the fix says to do before its command; may be nil
	then  func(p *patient)  // what the operator does right after the command; may be nil
	props map[string]string // if set, the trouble gets a cluster of its own with these settings
}

var troubles = []trouble{
	{name: "weak", cause: threeReplicas, step: advice.Step{Finding: "inherit min.insync.replicas=1: weak", Fix: "raise it for these topics only"}, works: takesWrites},
	{name: "weak-default", cause: threeReplicas, step: advice.Step{Finding: "inherit min.insync.replicas=1: weak-default", Fix: "the cluster's default"}, works: takesWrites},
	{
		name: "uncommitted", step: advice.Step{Finding: "commit.enable=false on broker", Fix: "let acks=1 wait"},
		cause: func(p *patient) {
			p.weir("configs --alter --broker 2 --add-config weir.acks.one.commit.enable=false")
		},
	},
	{
		name: "unsynced-broker", step: advice.Step{Finding: "sync.enable=false on broker", Fix: "make the brokers"},
		cause: func(p *patient) { p.weir("configs --alter --broker 2 --add-config weir.sync.enable=false") },
	},
	{
		name: "pair", step: advice.Step{Finding: "two replicas only: pair", Fix: "give each partition"},
		cause: func(p *patient) { p.rig.Topic(p.name, "1:2", "min.insync.replicas=1") }, works: takesWrites,
	},
	{name: "unclean", slow: true, step: advice.Step{Finding: "inherit unclean.leader.election.enable=true", Fix: "wait for a replica"}, cause: func(p *patient) {
		threeReplicas(p)
		p.weir("configs --alter --entity-type brokers --entity-default --add-config unclean.leader.election.enable=true")
	}},
	{name: "tight-raised", slow: true, cause: twoOfTwo, step: advice.Step{Finding: "tight-raised needs all its replicas", Fix: "give each partition"}, works: takesWrites},
	{name: "tight-lowered", slow: true, cause: twoOfTwo, step: advice.Step{Finding: "needs all its replicas", Fix: "lower min.insync"}, works: takesWrites},
	{name: "unmet-raised", slow: true, cause: twoOfOne, step: advice.Step{Finding: "unmet-raised has min.insync.replicas=2, but only 1 replica", Fix: "give each partition"}, works: takesWrites},
	{name: "unmet-lowered", slow: true, cause: twoOfOne, step: advice.Step{Finding: ", but only ", Fix: "lower min.insync"}, works: takesWrites},
	{name: "sizes", slow: true, step: advice.Step{Finding: "above socket.request.max.bytes: sizes", Fix: "lower the topics' limit"}, works: takesWrites, cause: func(p *patient) {
		p.createTopic("1:2:3", "max.message.bytes=200000000")
	}},
	{name: "missed", cause: deleteUnread, step: advice.Step{Finding: "group missed has missed deleted records", Fix: "oldest record", Moves: []string{"missed"}}, works: resumesAt(6)},
	{name: "abandoned", slow: true, cause: deleteUnread, step: advice.Step{Finding: "group abandoned has missed deleted records", Fix: "delete the group", Loses: []string{"abandoned"}}},
	{
		name: "jumped", cause: jumpToTheEnd, works: resumesAt(6),
		step: advice.Step{Finding: "group jumped has skipped records", Fix: "move it back", Moves: []string{"jumped"}},
	},
	{name: "beyond", step: advice.Step{Finding: "group beyond has an offset beyond the end", Fix: "oldest record", Moves: []string{"beyond"}}, works: resumesAt(0), cause: func(p *patient) {
		p.backlog(500, 0)
	}},
	{name: "aging", step: advice.Step{Finding: "retention.ms is about to overtake group aging", Fix: "longer, until"}, works: resumesAt(2), cause: func(p *patient) {
		p.backlog(2, 160*time.Hour)
	}},
	{
		name: "outlasting", slow: true, watch: true, works: takesWrites,
		step: advice.Step{Finding: "outlasting keeps records much longer", Fix: "begin new segments sooner"},
		cause: func(p *patient) {
			p.createTopic("1:2:3", "retention.ms=1200000")
			p.check(p.produce(oldRecord(p.name), &kgo.Record{}))
		},
	},
	{name: "filling", slow: true, step: advice.Step{Finding: "retention.bytes is about to overtake group filling", Fix: "longer, until"}, works: resumesAt(0), cause: func(p *patient) {
		p.backlog(0, 0, "retention.bytes=100")
	}},
	{name: "tombstones", slow: true, step: advice.Step{Finding: "group tombstones may miss deletions", Fix: "longer, until"}, works: resumesAt(2), cause: func(p *patient) {
		p.backlog(2, 48*time.Hour, "cleanup.policy=compact")
	}},
	{name: "future", step: advice.Step{Finding: "future refuses records because of their timestamps", Fix: "let the broker"}, cause: func(p *patient) {
		threeReplicas(p)
		if p.produce(tomorrow()) == nil {
			p.Fatal("a record of tomorrow is accepted")
		}
	}, works: func(p *patient) { p.check(p.produce(tomorrow())) }},
	{name: "state", slow: true, step: advice.Step{Finding: "__consumer_offsets would delete", Fix: "proper cleanup"}, cause: func(p *patient) {
		p.backlog(10, 0)
		p.weir("configs --alter --topic __consumer_offsets --add-config cleanup.policy=delete")
	}},
	{name: "feature", slow: true, step: advice.Step{Finding: "share.version is off", Fix: "enable it"}, cause: func(p *patient) { p.weir("features disable --feature share.version") }},
	{name: "held", slow: true, watch: true, cause: holdReader, step: advice.Step{Finding: "group held waits for an open transaction", Fix: "is gone, abort it", Moves: []string{"held"}}, works: func(p *patient) {
		p.until("the group passes the transaction", func() error {
			committed, err := kadm.NewClient(p.client).FetchOffsets(p.Context(), p.name)
			if at, _ := committed.Lookup(p.name, 0); err != nil || at.At < 12 {
				return fmt.Errorf("%+v, %w", at, err)
			}
			return nil
		})
	}},
	{
		name: "poisoned", slow: true, watch: true, step: advice.Step{
			Finding: "group poisoned makes no progress", Fix: "is the cause, skip it", Moves: []string{"poisoned"},
			Prints: "has skipped 1 record", Stays: true,
		},
		cause: func(p *patient) {
			p.backlog(2, time.Hour)
			p.member().PollRecords(p.Context(), 1)
		},
	},
	{name: "cordoned", slow: true, cause: decommission, step: advice.Step{Finding: "broker 4 is cordoned and empty", Fix: "lift the cordon"}},
	{name: "replaced", slow: true, step: advice.Step{Finding: "broker 4 is down", Fix: "copy its replicas"}, works: takesWrites, cause: func(p *patient) {
		p.createTopic("1:2:4")
		p.cluster.Node(4).Kill(p.T)
	}},
	{
		name: "unregistered", slow: true, step: advice.Step{Finding: "broker 4 is cordoned and empty", Fix: "then unregister it"},
		cause: func(p *patient) { p.cluster.Node(4).Start(p.T); decommission(p) },
		first: func(p *patient) { p.cluster.Node(4).Stop(p.T) },
		works: func(p *patient) {
			p.until("the broker is forgotten", func() error {
				if out := testnode.Weir(p.T, "", "doctor", "--quick", "--bootstrap-server", p.cluster.Node(1).Addr); !strings.Contains(out.Stdout, "3 of 3 brokers") {
					return fmt.Errorf("%+v", out)
				}
				return nil
			})
		},
	},
	{
		name: "flushed", step: advice.Step{Finding: "offsets or transactions are not: flushed", Fix: "flush them too"},
		works: resumesAt(2),
		props: map[string]string{"offsets.topic.num.partitions": "1"},
		cause: func(p *patient) {
			p.backlog(2, 0)
			p.weir("configs --alter --topic __consumer_offsets --add-config weir.sync.enable=false")
		},
	},
	{
		name: "unsynced", step: advice.Step{Finding: "weir.sync.enable=false: unsynced", Fix: "turn syncs on"},
		cause: func(p *patient) { p.rig.Topic(p.name, "1:2:3", "weir.sync.enable=false") }, works: takesWrites,
	},
	{
		name: "weekly", slow: true, step: advice.Step{Finding: "the offsets of group weekly expire soon", Fix: "save the offsets", Moves: []string{"weekly", "other/100%"}},
		props: map[string]string{"offsets.retention.minutes": "1", "offsets.retention.check.interval.ms": "200"},
		cause: func(p *patient) {
			p.backlog(2, 0)
			p.weir("consumer-groups --reset-offsets --group 'other/100%' --topic weekly --to-offset 7 --execute")
		},
		then: func(p *patient) { // saving another group's offsets must not change what is restored
			p.rig.Run(p.rig.Await("other/100% expire soon").Cures[1].Command)
		},
		works: func(p *patient) {
			p.rig.Await("the offsets of group weekly have expired")
			p.weir("consumer-groups --reset-offsets --group weekly --from-file offsets-weekly.csv --execute")
			resumesAt(2)(p)
		},
	},
}

func threeReplicas(p *patient) { p.createTopic("1:2:3") }
func twoOfTwo(p *patient)      { p.createTopic("1:2", "min.insync.replicas=2") }
func twoOfOne(p *patient)      { p.createTopic("1", "min.insync.replicas=2") }
func takesWrites(p *patient)   { p.check(p.produce(&kgo.Record{})) }
func decommission(p *patient)  { p.weir("decommission 4 --execute") }
func tomorrow() *kgo.Record    { return &kgo.Record{Timestamp: time.Now().Add(24 * time.Hour)} }

func deleteUnread(p *patient) {
	p.backlog(2, 0)
	var to kadm.Offsets
	to.AddOffset(p.name, 0, 6, -1)
	deleted, err := kadm.NewClient(p.client).DeleteRecords(p.Context(), to)
	p.check(err)
	p.check(deleted.Error())
}

// jumpToTheEnd lets a member with the Java client's default find its offset deleted.
func jumpToTheEnd(p *patient) {
	deleteUnread(p)
	member := p.member(kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	defer member.Close()
	p.until("the member commits a new record", func() error {
		p.check(p.produce(&kgo.Record{}))
		ctx, cancel := context.WithTimeout(p.Context(), 200*time.Millisecond)
		defer cancel()
		fetches := member.PollFetches(ctx)
		if fetches.NumRecords() == 0 {
			return fmt.Errorf("no records: %w", fetches.Err())
		}
		return member.CommitRecords(p.Context(), fetches.Records()...)
	})
}

func holdReader(p *patient) {
	p.backlog(10, 0)
	job := p.cluster.Client(p.T, kgo.TransactionalID("-job 17"), kgo.TransactionTimeout(10*time.Minute))
	p.check(job.BeginTransaction())
	p.check(job.ProduceSync(p.Context(), oldRecord(p.name)).FirstErr())
	p.check(p.produce(&kgo.Record{}))
	member := p.member(kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	go func() {
		for fetches := member.PollFetches(p.Context()); fetches.Err0() == nil; fetches = member.PollFetches(p.Context()) {
			member.CommitUncommittedOffsets(p.Context())
		}
	}()
}

// resumesAt checks where a member of the group begins.
func resumesAt(offset int64) func(*patient) {
	return func(p *patient) {
		ctx, cancel := context.WithTimeout(p.Context(), testnode.Patience)
		defer cancel()
		fetches := p.member(kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())).PollRecords(ctx, 1)
		if p.check(fetches.Err()); fetches.Records()[0].Offset != offset {
			p.Errorf("the group resumes at %d, not at %d", fetches.Records()[0].Offset, offset)
		}
	}
}

func TestPrintedFixesEndTheirTroubles(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	members := testnode.Nodes(3, testnode.Member{})
	if testnode.Full() {
		members = append(members, testnode.Member{Roles: testnode.BrokerOnly})
	}
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Props: map[string]string{
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1", "offsets.topic.replication.factor": "3",
		"log.retention.check.interval.ms": "100", "log.initial.task.delay.ms": "0",
	}})
	c.Start(t)
	c.Node(1).UseKafkasMinimum(t)
	advice.New(t, c.Nodes...).Topic("bystander", "1:2:3", "min.insync.replicas=2")
	for _, x := range troubles {
		if x.slow && !testnode.Full() {
			continue
		}
		t.Run(x.name, func(t *testing.T) {
			p := &patient{T: t, cluster: c, name: x.name}
			if x.props != nil {
				p.cluster = testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{}), Props: x.props})
				p.cluster.Start(t)
			}
			p.client = p.cluster.Client(t, kgo.DefaultProduceTopic(x.name), kgo.MetadataMinAge(10*time.Millisecond), kgo.UnknownTopicRetries(-1))
			p.rig = advice.New(t, p.cluster.Nodes...)
			p.rig.Watch = x.watch
			x.cause(p)
			p.rig.Await(x.step.Finding)
			p.rig.Remember()
			if x.first != nil {
				x.step.Before = func() { x.first(p) }
			}
			if x.then != nil {
				x.step.After = func() { x.then(p) }
			}
			p.rig.Follow(x.step)
			if x.works != nil {
				x.works(p)
			}
		})
	}
}

// patient is the cluster during one trouble.
type patient struct {
	*testing.T
	cluster *testnode.Cluster
	client  *kgo.Client
	rig     *advice.Rig
	name    string
}

func (p *patient) check(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *patient) until(what string, ready func() error) {
	p.Helper()
	testnode.Until(p.T, 2*testnode.Patience, what, ready)
}

func (p *patient) weir(line string) {
	p.Helper()
	tool, args, _ := strings.Cut(line, " ")
	p.rig.Run(fmt.Sprintf("weir %s $S %s", tool, args))
}

func (p *patient) createTopic(replicas string, settings ...string) {
	p.Helper()
	p.weir(strings.Join(append([]string{"topics --create --topic " + p.name + " --replica-assignment " + replicas}, settings...), " --config "))
}

func (p *patient) produce(records ...*kgo.Record) error {
	ctx, cancel := context.WithTimeout(p.Context(), testnode.Patience)
	defer cancel()
	return p.client.ProduceSync(ctx, records...).FirstErr()
}

// backlog creates the topic with ten records of an age, and the group with an offset.
func (p *patient) backlog(committed int64, age time.Duration, settings ...string) {
	p.Helper()
	p.createTopic("1:2:3", settings...)
	var records []*kgo.Record
	for i := range 10 {
		records = append(records, &kgo.Record{Key: []byte{byte(i)}, Timestamp: time.Now().Add(-age)})
	}
	p.check(p.produce(records...))
	p.commit(committed)
}

func (p *patient) commit(offset int64) {
	p.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(p.name, 0, offset, -1)
	p.until("the commit", func() error { return kadm.NewClient(p.client).CommitAllOffsets(p.Context(), p.name, offsets) })
}

func (p *patient) member(more ...kgo.Opt) *kgo.Client {
	return p.cluster.Client(p.T, append(more, kgo.ConsumerGroup(p.name), kgo.ConsumeTopics(p.name), kgo.DisableAutoCommit())...)
}
