package powercut

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/node/storage/journal"
	"weir/test/harness/load"
	"weir/test/harness/loopfs"
	"weir/test/harness/testnode"
)

// TestCutsUnderLoad cuts the power 30 times on each file system: in every way, after every event.
func TestCutsUnderLoad(t *testing.T) {
	events := []struct {
		name string
		run  func(*loadedRig) *testnode.Node // returns the node that it has affected
	}{
		{"plain writes", (*loadedRig).pickNode},
		{"a truncation", (*loadedRig).truncate},
		{"a compaction", (*loadedRig).awaitCompaction},
		{"a move between disks", (*loadedRig).moveLogs},
		{"a recreated topic", (*loadedRig).recreateTopic},
	}
	outages := []struct {
		all   bool
		again func(*loadedRig, *testnode.Node) // cuts the power of a node's next start
	}{
		{false, nil}, {true, nil}, {false, (*loadedRig).interruptReplay}, {true, (*loadedRig).interruptSync},
	}
	for _, kind := range []loopfs.Kind{loopfs.Ext4, loopfs.XFS} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			r := newLoadedRig(t, kind)
			for r.round = range len(events) * len(outages) { // the counts are coprime, so every pair occurs
				event, outage := events[r.round%len(events)], outages[r.round%len(outages)]
				victim := event.run(r)
				nodes := []*testnode.Node{victim}
				if outage.all {
					nodes = r.cluster.Nodes
				}
				taken := r.cutUnderLoad(nodes)
				if outage.again != nil {
					outage.again(r, victim)
				}
				r.restart(nodes)
				r.verify()
				t.Logf("%d cuts; the last took %d acknowledged bytes from the segments of %d nodes, after %s",
					r.cuts, taken, len(nodes), event.name)
			}
			r.finish()
		})
	}
}

// TestCutWithoutJournalLosesRecords shows that it is the journal that saves the records in TestCutsUnderLoad.
func TestCutWithoutJournalLosesRecords(t *testing.T) {
	for _, kind := range []loopfs.Kind{loopfs.Ext4, loopfs.XFS} {
		t.Run(string(kind), func(t *testing.T) {
			r := newRigOn(t, 1, kind)
			n := r.cluster.Nodes[0]
			r.start()
			r.create(nil, "t")
			r.write("t", "old")
			r.writeBack()
			r.write("t", "lost 1", "lost 2")
			r.cutAllPower()
			for _, path := range r.findFiles(n, journal.FilePrefix+"*") {
				r.check(os.Remove(path))
			}
			r.start()
			r.expectDoubt(true)
			r.expectCommitted("t", "old", "next")
		})
	}
}

// findFiles returns the paths that match a pattern in any of a node's log directories.
func (r *rig) findFiles(n *testnode.Node, pattern string) (paths []string) {
	for _, dir := range n.LogDirs {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		r.check(err)
		paths = append(paths, found...)
	}
	return paths
}

// watchLog returns a function that reports whether a node has logged a text since this call.
func (r *rig) watchLog(n *testnode.Node, text string) func() error {
	from := len(n.LogText(r))
	return func() error {
		if !strings.Contains(n.LogText(r)[from:], text) {
			return fmt.Errorf("node %d has not logged %q", n.ID, text)
		}
		return nil
	}
}

const (
	loadPartitions = 3
	replayedLine   = "replayed the journal"
)

// loadedRig is three nodes with two disks each, under loads that go on through all faults. In the topics with one
// replica, every node has a partition whose loss no other node can make up for.
type loadedRig struct {
	*rig
	disks       map[*testnode.Node][]*loopfs.Disk
	loads       map[string]*load.Load
	round, cuts int
	emptied     int // cuts that took acknowledged bytes from the segments
}

func newLoadedRig(t *testing.T, kind loopfs.Kind) *loadedRig {
	testnode.NeedsNamespaces(t)
	cluster := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{LogDirs: 2}), Faulty: true,
		Props: map[string]string{
			"log.cleaner.backoff.ms":                   "500",
			"transaction.state.log.num.partitions":     "1",
			"transaction.state.log.replication.factor": "3",
			"transaction.state.log.min.isr":            "2",
		},
	})
	r := &loadedRig{
		rig:   &rig{T: t, kind: kind, cluster: cluster},
		disks: map[*testnode.Node][]*loopfs.Disk{}, loads: map[string]*load.Load{},
	}
	for _, n := range cluster.Nodes {
		for i, dir := range n.LogDirs {
			disk := loopfs.Mount(t, kind, dir+"-volume", 1<<30)
			n.LogDirs[i] = filepath.Join(disk.Path, "data")
			r.runProgram("mv", dir, n.LogDirs[i])
			disk.WriteBack(t)
			r.disks[n] = append(r.disks[n], disk)
		}
		n.SetProp(t, "log.dirs", strings.Join(n.LogDirs, ","))
	}
	r.start()

	leaderAck := load.Writer{Plain: true, MayFail: true, Options: []kgo.Opt{kgo.RequiredAcks(kgo.LeaderAck())}}
	transactional := load.Writer{TransactionalID: "transactions", AbortEvery: 3, MayFail: true}
	r.startLoad(load.Config{Topic: "single", Writers: []load.Writer{{}, leaderAck}}, 1, nil)
	r.startLoad(load.Config{Topic: "replicated", Writers: []load.Writer{{}, leaderAck}}, 3, nil)
	r.startLoad(load.Config{Topic: "transactions", Writers: []load.Writer{transactional}}, 3, nil)
	r.startLoad(load.Config{Topic: "compacted", Compacted: true, Batch: 4}, 1, map[string]*string{
		"cleanup.policy": new("compact"), "min.cleanable.dirty.ratio": new("0.001"), "segment.ms": new("2000"),
	})
	r.startLoad(load.Config{Topic: "recreated"}, 1, nil)
	r.verify()
	return r
}

func (r *loadedRig) startLoad(c load.Config, replicas int16, configs map[string]*string) {
	if configs == nil {
		configs = map[string]*string{}
	}
	configs["min.insync.replicas"] = new(strconv.Itoa(int(min(replicas, 2))))
	created, err := r.admin.CreateTopics(r.newContext(), loadPartitions, replicas, configs, c.Topic)
	r.check(errors.Join(err, created.Error()))
	c.Client = r.connect(kgo.MaxBufferedRecords(100), kgo.StopProducerOnDataLossDetected(), kgo.UnknownTopicRetries(-1),
		kgo.AlwaysRetryEOF(), kgo.RetryBackoffFn(func(int) time.Duration { return 200 * time.Millisecond })).Opts()
	c.Partitions, c.Interval, c.Patience, c.RetryReads = loadPartitions, 60*time.Millisecond, timeout, true
	r.loads[c.Topic] = load.Start(r, c)
}

func (r *loadedRig) awaitProgress() {
	for _, l := range r.loads {
		l.AwaitProgress(r, timeout)
	}
}

func (r *loadedRig) verify() {
	testnode.Until(r, timeout, "all replicas in sync", func() error {
		topics, err := r.admin.ListTopicsWithInternal(r.Context())
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
				err = fmt.Errorf("got %+v", p)
			}
		})
		return err
	})
	r.awaitProgress()
	for _, l := range r.loads {
		l.Verify(r)
	}
}

// finish checks that the replays had work to do, and that each did all of it.
func (r *loadedRig) finish() {
	var records, replays int
	for _, l := range r.loads {
		l.Stop(r)
		l.Verify(r)
		records += l.NumAcked()
	}
	for _, n := range r.cluster.Nodes {
		text := n.LogText(r)
		replays += strings.Count(text, replayedLine)
		for line := range strings.Lines(text) {
			isExpected := strings.Contains(line, replayedLine) || strings.Contains(line, syscall.EIO.Error()) // the cut
			if strings.Contains(line, "the journal") && !isExpected {
				r.Errorf("node %d has logged %s", n.ID, line)
			}
		}
	}
	r.Logf("%d cuts, %d replays, %d acknowledged records", r.cuts, replays, records)
	if rounds := r.round + 1; r.emptied < rounds/2 || replays < rounds {
		r.Fatalf("only %d of %d rounds have needed the journal; did another program call sync?", r.emptied, rounds)
	}
}

// cutUnderLoad returns a lower bound for the acknowledged bytes that only the journals now hold.
func (r *loadedRig) cutUnderLoad(nodes []*testnode.Node) (taken int64) {
	r.awaitProgress()
	sizes := map[string]int64{}
	for _, n := range nodes {
		for _, path := range r.findFiles(n, "single-?/*.log") {
			sizes[path] = r.measure(path)
		}
	}
	r.loads["single"].AwaitProgress(r, timeout) // acknowledges what was measured
	r.cut(nodes...)
	for path, size := range sizes {
		taken += max(0, size-r.measure(path))
	}
	if taken > 0 {
		r.emptied++
	}
	return taken
}

// measure returns 0 for a missing file.
func (r *loadedRig) measure(path string) int64 {
	info, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		return 0
	}
	r.check(err)
	return info.Size()
}

// cut leaves the nodes down. See cutAllPower for why they are paused only on ext4.
func (r *loadedRig) cut(nodes ...*testnode.Node) {
	r.cuts++
	if r.kind == loopfs.Ext4 {
		for _, n := range nodes {
			n.Pause(r)
		}
	}
	for _, n := range nodes {
		for _, disk := range r.disks[n] {
			disk.LosePower(r)
		}
	}
	for _, n := range nodes {
		if err := syscall.Kill(n.PID(), syscall.SIGKILL); !errors.Is(err, syscall.ESRCH) {
			r.check(err)
		}
	}
	for _, n := range nodes {
		<-n.Gone()
		for _, disk := range r.disks[n] {
			disk.Remount(r)
		}
	}
}

func (r *loadedRig) restart(nodes []*testnode.Node) {
	for _, n := range nodes {
		n.Launch(r)
	}
	for _, n := range nodes {
		n.WaitReady(r)
	}
}

// interruptReplay cuts the power when a replay has written to some of the segments, and those writes are on disk.
func (r *loadedRig) interruptReplay(n *testnode.Node) {
	n.Faults(r, "write *.log 300ms", "sync *.log hang")
	launched := time.Now()
	n.Launch(r)
	testnode.Until(r, timeout, "a replay", func() error {
		for _, path := range r.findFiles(n, "*/*.log") {
			info, err := os.Stat(path)
			if err != nil || info.ModTime().After(launched) {
				return err
			}
		}
		return errors.New("no segment has changed")
	})
	for _, disk := range r.disks[n] {
		disk.WriteBack(r)
	}
	r.cut(n)
	n.Faults(r)
}

// interruptSync cuts the power when a replay has reached the page cache, and no segment has been synced.
func (r *loadedRig) interruptSync(n *testnode.Node) {
	n.Faults(r, "sync *.log hang")
	replayed := r.watchLog(n, replayedLine)
	n.Launch(r)
	testnode.Until(r, timeout, "the end of a replay", replayed)
	r.cut(n)
	n.Faults(r)
}

func (r *loadedRig) pickNode() *testnode.Node { return r.cluster.Nodes[r.round%len(r.cluster.Nodes)] }

// truncate lets a leader journal records that its followers lack, and then deposes it.
func (r *loadedRig) truncate() *testnode.Node {
	const attempts = 5 // the followers' last fetches may have taken everything
	for range attempts {
		leader := r.cluster.Node(r.findLeader())
		followers := slices.Delete(slices.Clone(r.cluster.Nodes), int(leader.ID-1), int(leader.ID))
		truncated := r.watchLog(leader, "truncated to the leader's log")
		for _, n := range followers {
			n.Pause(r)
		}
		time.Sleep(time.Second) // while the writers fill their pipelines
		leader.Pause(r)
		for _, n := range followers {
			n.Signal(r, syscall.SIGCONT)
		}
		admin := followers[0].Admin(r)
		testnode.Until(r, timeout, "another leader", func() error {
			return askForOtherLeader(r.Context(), admin, leader.ID)
		})
		leader.Signal(r, syscall.SIGCONT)
		r.verify()
		if truncated() == nil {
			return leader
		}
	}
	r.Fatal("no leader has truncated its log")
	return nil
}

func askForOtherLeader(ctx context.Context, admin *kadm.Client, old int32) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // the client may ask the paused node
	defer cancel()
	topics, err := admin.ListTopics(ctx, "replicated")
	if p := topics["replicated"].Partitions[0]; err == nil && (p.Leader == old || p.Leader <= 0) {
		return fmt.Errorf("got %+v", p)
	}
	return err
}

func (r *loadedRig) findLeader() int32 {
	topics, err := r.cluster.Nodes[0].Admin(r).ListTopics(r.newContext(), "replicated")
	r.check(errors.Join(err, topics.Error()))
	return topics["replicated"].Partitions[0].Leader
}

func (r *loadedRig) awaitCompaction() *testnode.Node {
	n := r.pickNode()
	testnode.Until(r, timeout, "a compaction", r.watchLog(n, "compacted a log"))
	return n
}

// moveLogs moves logs to a node's other disk. In odd rounds they also return, to a journal that knows their names.
func (r *loadedRig) moveLogs() *testnode.Node {
	n := r.pickNode()
	for range 1 + r.round%2 {
		var req kadm.AlterReplicaLogDirsReq
		var targets []string
		for _, path := range append(r.findFiles(n, "single-?"), r.findFiles(n, "replicated-?")...) {
			to := n.LogDirs[1-slices.Index(n.LogDirs, filepath.Dir(path))]
			topic, number, _ := strings.Cut(filepath.Base(path), "-")
			req.Add(to, kadm.TopicsSet{topic: {int32(number[0] - '0'): {}}})
			targets = append(targets, filepath.Join(to, filepath.Base(path)))
		}
		moved, err := r.admin.AlterBrokerReplicaLogDirs(r.newContext(), n.ID, req)
		r.check(err)
		moved.Each(func(m kadm.AlterReplicaLogDirsResponse) { r.check(m.Err) })
		for _, path := range targets {
			testnode.Until(r, timeout, "a move", func() error {
				_, err := os.Stat(path)
				return err
			})
		}
		r.awaitProgress()
	}
	return n
}

// recreateTopic gives the new records another size, by which the load tells them from the old ones.
func (r *loadedRig) recreateTopic() *testnode.Node {
	r.loads["recreated"].Stop(r)
	r.remove("recreated")
	r.startLoad(load.Config{Topic: "recreated", Size: 100 + r.round}, 1, nil)
	return r.pickNode()
}
