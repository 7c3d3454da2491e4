package doctor_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// trouble is caused on real nodes, and then ended by a command that the doctor prints.
type trouble struct {
	name  string // also of its topic and its group
	cause func(p *patient)
	title string            // a part of the finding's title; NAME stands for the name
	fix   string            // a part of the fix's description
	works func(p *patient)  // checks the cluster afterwards; may be nil
	slow  bool              // it runs only in a full run, which has a fourth broker
	watch bool              // the doctor runs without --quick
	first func(p *patient)  // what the fix says to do before its command; may be nil
	then  func(p *patient)  // what the operator does right after the command; may be nil
	props map[string]string // if set, the trouble gets a cluster of its own with these settings
}

var troubles = []trouble{
	{name: "weak", cause: threeReplicas, title: "inherit min.insync.replicas=1: NAME", fix: "these topics only", works: takesWrites},
	{name: "weak-default", cause: threeReplicas, title: "inherit min.insync.replicas=1: NAME", fix: "the cluster's default", works: takesWrites},
	{name: "unclean", slow: true, title: "inherit unclean.leader.election.enable=true", fix: "wait for a replica", cause: func(p *patient) {
		threeReplicas(p)
		p.weir("configs --alter --entity-type brokers --entity-default --add-config unclean.leader.election.enable=true")
	}},
	{name: "tight-raised", slow: true, cause: twoOfTwo, title: "NAME needs all its replicas", fix: "3 replicas", works: takesWrites},
	{name: "tight-lowered", slow: true, cause: twoOfTwo, title: "NAME needs all its replicas", fix: "lower", works: takesWrites},
	{name: "unmet-raised", slow: true, cause: twoOfOne, title: "NAME has min.insync.replicas=2, but only 1 replica", fix: "3 replicas", works: takesWrites},
	{name: "unmet-lowered", slow: true, cause: twoOfOne, title: "NAME has min.insync.replicas=2, but only 1 replica", fix: "lower", works: takesWrites},
	{name: "sizes", slow: true, title: "above socket.request.max.bytes: NAME", fix: "lower", works: takesWrites, cause: func(p *patient) {
		p.createTopic("1:2:3", "max.message.bytes=200000000")
	}},
	{name: "missed", cause: deleteUnread, title: "group NAME has missed deleted records", fix: "oldest record", works: resumesAt(6)},
	{name: "abandoned", slow: true, cause: deleteUnread, title: "group NAME has missed deleted records", fix: "delete the group"},
	{name: "beyond", title: "group NAME has an offset beyond the end", fix: "oldest record", works: resumesAt(0), cause: func(p *patient) {
		p.backlog(500, 0)
	}},
	{name: "aging", title: "retention.ms is about to overtake group NAME", fix: "longer", works: resumesAt(2), cause: func(p *patient) {
		p.backlog(2, 160*time.Hour)
	}},
	{name: "filling", slow: true, title: "retention.bytes is about to overtake group NAME", fix: "longer", works: resumesAt(0), cause: func(p *patient) {
		p.backlog(0, 0, "retention.bytes=100")
	}},
	{name: "tombstones", slow: true, title: "group NAME may miss deletions", fix: "longer", works: resumesAt(2), cause: func(p *patient) {
		p.backlog(2, 48*time.Hour, "cleanup.policy=compact")
	}},
	{name: "seconds-stamped", cause: stampInSeconds, title: "new records of NAME were deleted", fix: "let the broker", works: func(p *patient) {
		r := &kgo.Record{Timestamp: time.UnixMilli(time.Now().Unix())}
		p.check(p.produce(r))
		p.commit(r.Offset)
		resumesAt(r.Offset)(p)
	}},
	{name: "seconds-refused", slow: true, cause: stampInSeconds, title: "new records of NAME were deleted", fix: "refuse", works: takesWrites},
	{name: "future", title: "NAME refuses records because of their timestamps", fix: "let the broker", cause: func(p *patient) {
		threeReplicas(p)
		if p.produce(tomorrow()) == nil {
			p.Fatal("a record of tomorrow is accepted")
		}
	}, works: func(p *patient) { p.check(p.produce(tomorrow())) }},
	{name: "state", slow: true, title: "__consumer_offsets would delete", fix: "proper cleanup", cause: func(p *patient) {
		p.backlog(10, 0)
		p.weir("configs --alter --topic __consumer_offsets --add-config cleanup.policy=delete")
	}},
	{name: "feature", slow: true, title: "share.version is off", fix: "enable", cause: func(p *patient) { p.weir("features disable --feature share.version") }},
	{name: "held", slow: true, watch: true, cause: holdReader, title: "group NAME waits for an open transaction", fix: "abort it", works: func(p *patient) {
		p.until("the group passes the transaction", func() error {
			committed, err := kadm.NewClient(p.client).FetchOffsets(p.Context(), p.name)
			if at, _ := committed.Lookup(p.name, 0); err != nil || at.At < 12 {
				return fmt.Errorf("%+v, %w", at, err)
			}
			return nil
		})
	}},
	{name: "cordoned", slow: true, cause: decommission, title: "broker 4 is cordoned and empty", fix: "lift the cordon"},
	{name: "replaced", slow: true, title: "broker 4 is down", fix: "copy its replicas", works: takesWrites, cause: func(p *patient) {
		p.createTopic("1:2:4")
		p.cluster.Node(4).Kill(p.T)
		p.until("the broker is fenced", func() error { return p.expect("broker 4 is down", true) })
	}},
	{
		name: "unregistered", slow: true, title: "broker 4 is cordoned and empty", fix: "unregister",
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
		name: "flushed", title: "offsets or transactions are not: NAME", fix: "flush all topics", works: resumesAt(2),
		props: map[string]string{"offsets.topic.num.partitions": "1"},
		cause: func(p *patient) {
			p.backlog(2, 0, "flush.messages=1")
			p.weir("configs --alter --topic __consumer_offsets --add-config flush.messages=1000")
		},
	},
	{
		name: "weekly", slow: true, title: "the offsets of group NAME expire soon", fix: "save the offsets",
		props: map[string]string{"offsets.retention.minutes": "1", "offsets.retention.check.interval.ms": "200"},
		cause: func(p *patient) {
			p.backlog(2, 0)
			p.weir("consumer-groups --reset-offsets --group 'other/100%' --topic weekly --to-offset 7 --execute")
		},
		then: func(p *patient) { // saving another group's offsets must not change what is restored
			p.until("the other group's finding", func() error { return p.expect("other/100% expire soon", true) })
			p.shell(p.found.Cures[1].Command)
		},
		works: func(p *patient) {
			p.check(p.expect("the offsets of group weekly have expired", true))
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

func stampInSeconds(p *patient) {
	threeReplicas(p)
	p.check(p.produce(&kgo.Record{Timestamp: time.UnixMilli(time.Now().Unix())}))
}

func holdReader(p *patient) {
	p.backlog(10, 0)
	job := p.cluster.Client(p.T, kgo.TransactionalID("-job 17"), kgo.TransactionTimeout(10*time.Minute))
	p.check(job.BeginTransaction())
	p.check(job.ProduceSync(p.Context(), &kgo.Record{Topic: p.name}).FirstErr())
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
	t.Parallel()
	members := testnode.Nodes(3, testnode.Member{})
	if testnode.Full() {
		members = append(members, testnode.Member{Roles: testnode.BrokerOnly})
	}
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Props: map[string]string{
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
		"log.retention.check.interval.ms": "100", "log.initial.task.delay.ms": "0",
	}})
	c.Start(t)
	dir := testnode.TempDir(t)
	if err := os.Symlink(testnode.Binary(t), filepath.Join(dir, "weir")); err != nil {
		t.Fatal(err)
	}
	for _, x := range troubles {
		if x.slow && !testnode.Full() {
			continue
		}
		t.Run(x.name, func(t *testing.T) {
			p := &patient{T: t, cluster: c, dir: dir, name: x.name, watch: x.watch}
			if x.props != nil {
				p.cluster = testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{}), Props: x.props})
				p.cluster.Start(t)
			}
			p.client = p.cluster.Client(t, kgo.DefaultProduceTopic(x.name), kgo.MetadataMinAge(10*time.Millisecond), kgo.UnknownTopicRetries(-1))
			title := strings.ReplaceAll(x.title, "NAME", x.name)
			x.cause(p)
			p.until("the finding", func() error { return p.expect(title, true) })
			i := slices.IndexFunc(p.found.Cures, func(c fix) bool { return strings.Contains(c.What, x.fix) && c.Command != "" })
			if i < 0 {
				t.Fatalf("no command to %s in %+v", x.fix, p.found)
			}
			if x.first != nil {
				x.first(p)
			}
			p.shell(p.found.Cures[i].Command)
			if x.then != nil {
				x.then(p)
			}
			p.until("the end of the finding", func() error { return p.expect(title, false) })
			if x.works != nil {
				x.works(p)
			}
		})
	}
}

type fix struct{ What, Command string }

type finding struct {
	Title, Why string
	Cures      []fix
}

// patient is the cluster during one trouble.
type patient struct {
	*testing.T
	cluster *testnode.Cluster
	client  *kgo.Client
	dir     string // holds the binary
	name    string
	watch   bool
	found   finding // the last that expect has found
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

// shell runs a line as if it were pasted.
func (p *patient) shell(line string) {
	p.Helper()
	cmd := exec.CommandContext(p.Context(), "sh", "-c", line)
	cmd.Dir, cmd.Env = p.dir, append(os.Environ(), "PATH="+p.dir+":"+os.Getenv("PATH"))
	if out, err := cmd.CombinedOutput(); err != nil {
		p.Fatalf("%s: %v\n%s", line, err, out)
	}
}

func (p *patient) weir(line string) {
	p.Helper()
	tool, args, _ := strings.Cut(line, " ")
	p.shell(fmt.Sprintf("weir %s --bootstrap-server %s %s", tool, p.cluster.Node(1).Addr, args))
}

// expect returns an error unless the doctor has a finding with this in its title, or has examined everything and has none.
func (p *patient) expect(title string, present bool) error {
	out := testnode.Weir(p.T, "", "doctor", fmt.Sprintf("--quick=%t", !p.watch), "--output", "json", "--bootstrap-server", p.cluster.Node(1).Addr)
	var all []finding
	if err := json.Unmarshal([]byte(out.Stdout), &all); err != nil {
		return fmt.Errorf("%w: %+v", err, out)
	}
	i := slices.IndexFunc(all, func(f finding) bool { return strings.Contains(f.Title, title) })
	if i >= 0 != present || out.Stderr != "" {
		return fmt.Errorf("the doctor finds %+v\n%s", all, out.Stderr)
	}
	if present {
		p.found = all[i]
	}
	return nil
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
