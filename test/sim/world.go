package sim

import (
	"container/heap"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/rng"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/segment"
)

// timeline is the time and the outcome of a run, which its clusters share.
type timeline struct {
	clock   *clock.Manual
	queue   events
	seq     uint64
	conns   int // opened so far
	worlds  []*World
	idle    []*task // coroutines that nobody uses
	clients tasks   // that are not on a node
	err     error   // the first thing that must not happen
}

// World is one cluster, its network and its clients.
type World struct {
	*timeline
	seed    uint64
	set     Settings
	dice    *rng.Source
	logger  *slog.Logger
	buffers *segment.Buffers
	frame   wire.Gather

	nodes   []*node // node i has id i+1
	dirty   []bool  // by index of node
	lanes   map[laneKey]*lane
	blocked map[route]bool
	severed map[route]bool // like blocked, but the end of an earlier fault does not open them
	slow    map[route]time.Duration

	slots                   []slot // workers
	members                 int    // of consumer and share groups, so far
	producerID              int64  // that was given out last
	inputs                  []part
	output, offsets, states image.PartitionID // that workers use
	stalled                 int32             // the node whose coordinator stalls, while other faults pause; 0: none
	deposing                bool              // the next coordinator that writes for a request stalls
	blackoutDue             bool              // see planBlackout
	visitor                 *visitor

	// Of a storage run.
	ledgers     []*ledger
	writers     []*writer
	victim      *node // of the last hazard
	absentUntil time.Time
	clockError  time.Duration // of badClock, now
	badClock    *node         // whose clock is or was wrong

	// Of a tiered run.
	bucket  *bucket
	copies  *copies
	retired []*ledger // of deleted topics

	side *side // of a run with two clusters

	backupJob *backupJob // nil without Settings.Backups

	producers []*producer
	consumers []*consumer
	admin     *admin
	healed    bool // no faults now
	isEnding  bool // producers make no new batches
	check     *checker
	count     Counters

	damagedStarts string // which of a single node's files with log starts may be damaged

	hasShortDefaults bool // see protectTopics
	files            nodeFiles
	hasOnlyDrains    bool // nothing else may shrink an ISR now

	flooding *flood // while the faults last; may be nil
}

// event is something that happens at a time; events of one time in the order in which
// they were planned.
type event struct {
	at  time.Duration // since begin
	seq uint64
	run func()
}

type events []*event

func (q events) Len() int { return len(q) }
func (q events) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].seq < q[j].seq
}
func (q events) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *events) Push(x any)   { *q = append(*q, x.(*event)) }
func (q *events) Pop() any {
	old := *q
	e := old[len(old)-1]
	old[len(old)-1] = nil
	*q = old[:len(old)-1]
	return e
}

// begin is when every run begins.
var begin = clock.Skew(time.UnixMilli(1_800_000_000_000), 0)

// after plans f.
func (w *World) after(d time.Duration, f func()) { w.at(w.clock.Now().Add(max(d, 0)), f) }

func (w *World) at(t time.Time, f func()) {
	w.seq++
	heap.Push(&w.queue, &event{at: t.Sub(begin), seq: w.seq, run: f})
}

// between is a random duration of low to high milliseconds.
func (w *World) between(low, high int) time.Duration {
	return time.Duration(low)*time.Millisecond + time.Duration(w.dice.IntN((high-low)*1000+1))*time.Microsecond
}

// errEndedEarly ends a run that has met a documented limit of the product.
var errEndedEarly = errors.New("nothing is promised any more")

// fail notes the first violation.
func (w *World) fail(format string, args ...any) {
	if w.side != nil {
		format = w.side.name + ": " + format
	}
	if w.err == nil {
		w.err = fmt.Errorf("at %s: %s", w.clock.Now().Sub(begin), fmt.Sprintf(format, args...))
	}
}

// must fails the run if the simulation's own machinery has failed.
func (w *World) must(err error) {
	if err != nil {
		w.fail("simulation: %v", err)
	}
}

// run lets time pass until end, or until something is wrong.
func (w *World) run(end time.Time, done func() bool) {
	for len(w.queue) > 0 && w.err == nil {
		if w.queue[0].at > end.Sub(begin) || done != nil && done() {
			break
		}
		e := heap.Pop(&w.queue).(*event)
		if d := e.at - w.clock.Now().Sub(begin); d > 0 {
			w.clock.Advance(d)
		}
		e.run()
		w.settle()
	}
	if d := end.Sub(w.clock.Now()); d > 0 && w.err == nil && done == nil {
		w.clock.Advance(d)
	}
}

// await runs until done. If that takes too long, the run fails with the complaint. It reports whether all is well.
func (w *World) await(done func() bool, complaint string) bool {
	w.run(w.clock.Now().Add(recoveryTimeout), done)
	if w.err == nil && !done() {
		w.fail("%s after %v without faults: %s", complaint, recoveryTimeout, w.illness())
	}
	return w.err == nil
}

// poll waits for a condition that is too expensive to test after every event, and reports whether it came about.
func (w *World) poll(limit time.Duration, done func() bool) bool {
	deadline := w.clock.Now().Add(limit)
	for !done() {
		if w.err != nil || !w.clock.Now().Before(deadline) {
			return false
		}
		w.pass(20 * time.Millisecond)
	}
	return true
}

// settle polls every node that something happened to.
func (w *World) settle() {
	for again := true; again && w.err == nil; {
		again = false
		for _, each := range w.worlds {
			again = each.step() || again
		}
	}
}

// step polls the cluster's nodes and clients once, and reports whether any had work.
func (w *World) step() (some bool) {
	for i, n := range w.nodes {
		if w.dirty[i] {
			w.dirty[i] = false
			some = true
			n.poll()
		}
	}
	if w.backupJob != nil {
		some = w.backupJob.host.tasks.step() || some
	}
	return w.clients.step() || some
}

// Run makes a world out of seed and lets it live. The error says what was wrong.
func Run(seed uint64, logger *slog.Logger) (c Counters, err error) {
	w, err := newWorld(seed, logger)
	if err != nil {
		return c, err
	}
	set := w.set // as drawn; an operator may change some
	defer w.end()
	defer func() {
		if p := recover(); p != nil {
			c, err = w.count, fmt.Errorf("seed %d (%s): at %s: %v\n%s", seed, set, w.clock.Now().Sub(begin), p, debug.Stack())
		}
	}()
	w.live()
	if w.err != nil && w.err != errEndedEarly {
		return w.count, fmt.Errorf("seed %d (%s): %w", seed, set, w.err)
	}
	return w.count, nil
}

// end lets go of all coroutines.
func (w *World) end() {
	w.clients.kill()
	if w.backupJob != nil {
		w.backupJob.kill()
	}
	for _, each := range w.worlds {
		for _, n := range each.nodes {
			n.cut = true
			n.tasks.kill()
		}
	}
	for _, t := range w.idle {
		t.stop()
	}
}

func newWorld(seed uint64, logger *slog.Logger) (*World, error) {
	t := &timeline{clock: clock.NewManual(begin)}
	if seed >= FirstMirrorSeed {
		return t.addSides(seed, logger)
	}
	set, source := draw(seed)
	return t.addWorld(seed, set, source, logger, nil)
}

func (t *timeline) addWorld(seed uint64, set Settings, source *rng.Source, logger *slog.Logger, s *side) (*World, error) {
	w := &World{
		timeline: t, side: s, seed: seed, set: set, dice: source, buffers: segment.NewBuffers(),
		lanes: map[laneKey]*lane{}, blocked: map[route]bool{}, severed: map[route]bool{},
		slow: map[route]time.Duration{},
	}
	if s != nil {
		s.w = w
	}
	w.clients.idle, t.worlds = &w.idle, append(t.worlds, w)
	w.logger = slog.New(timed{logger.Handler(), w.clock})
	w.check = newChecker(w)
	if set.Tiered {
		w.openBucket()
	}
	if set.Backups {
		w.backupJob = newBackupJob(w)
	}
	for id := int32(1); id <= int32(w.set.Nodes); id++ {
		n, err := newNode(w, id)
		if err != nil {
			return nil, err
		}
		w.nodes = append(w.nodes, n)
		w.dirty = append(w.dirty, false)
	}
	return w, nil
}

// live is the story: nodes start, topics are made, clients and faults come, faults end,
// and all must be well.
func (w *World) live() {
	if w.side != nil {
		w.side.runMirrored()
		return
	}
	w.healed = w.set.Detection.scripted() || w.set.Standing
	w.boot()
	if !w.set.Storage {
		w.startClients()
	}
	ready, faulty := func() bool { return w.admin.ready }, w.set
	if w.run(begin.Add(3*time.Second), ready); !ready() {
		// With tiny fetches, lost and stalled messages can keep a node behind the metadata log for as long as they last.
		w.set.LossPercent, w.set.StallPercent = 0, 0
		w.run(begin.Add(5*time.Second), ready)
		w.set = faulty
	}
	if w.err != nil || !w.admin.ready {
		w.fail("no topics after 5 s")
		return
	}
	if w.set.Backups {
		w.backupJob.start()
	}
	w.floodAmidFaults()
	if w.set.Storage {
		w.dropSettings()
		w.runStorage()
		w.awaitDefaults()
		return
	}
	if w.set.Detection.scripted() {
		w.runDetectionScript()
		return
	}
	if w.set.Standing {
		w.endure()
	}
	w.startFaults()
	w.run(w.clock.Now().Add(w.set.Length), nil)
	w.heal()
	if w.set.Distant > 0 {
		w.flood()
	}
	w.awaitRecovery()
	w.outlastDrains()
	w.awaitFullISRs()
	w.floodCalmly()
	if w.set.Balance {
		w.replaceBroker()
	}
	w.loseSite()
	w.loseMachine()
	w.awaitClients()
	w.isEnding = true
	w.finish()
	w.finishBackups()
	if w.err != nil {
		return
	}
	switch w.set.Ending {
	case endDeletion:
		w.deleteWhileIdle()
	case endNewVoter:
		w.replaceVoter()
	case endFork:
		w.forkHistory()
	}
}

// boot starts the nodes, and the admin who creates the topics.
func (w *World) boot() {
	founders := w.nodes
	if w.set.Files != "" {
		founders, w.files.keepers = w.nodes[:voters], []int32{1 + int32(w.random().IntN(voters))}
	}
	for _, n := range founders {
		w.after(w.between(0, 30), n.start)
	}
	w.admin = &admin{w: w}
	w.after(20*time.Millisecond, w.admin.step)
}

// heal ends all faults.
func (w *World) heal() {
	w.healed = true
	clear(w.blocked)
	clear(w.severed)
	clear(w.slow)
	for _, n := range w.nodes {
		n.errfs.Set()
		n.pausedUntil = time.Time{}
		if !n.up && !n.starting {
			n.start()
		}
		w.touch(n)
	}
	w.settle()
	w.endFloodAmidFaults()
	w.awaitFreedDisks()
}

func (w *World) touch(n *node) {
	if n.id != backupHost { // which every step polls
		w.dirty[n.id-1] = true
	}
}

// node returns the node with an id.
func (w *World) node(id int32) *node { return w.nodes[id-1] }

// newest is the image that reaches furthest of those of running nodes; nil: none runs.
func (w *World) newest() *node {
	var best *node
	for _, n := range w.nodes {
		if n.up && (best == nil || n.q.Images().Image().Provenance.Offset > best.q.Images().Image().Provenance.Offset) {
			best = n
		}
	}
	return best
}
