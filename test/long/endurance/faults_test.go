package endurance

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sys/unix"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

// injector applies faults. One goroutine steps all lanes, so no step waits for the cluster: it returns an error, and is repeated.
type injector struct {
	t           *testing.T
	main, other *site
	store       string                 // a symbolic link to the store's directory
	placement   []kadm.PartitionDetail // as it is between rounds
	log         *log.Logger

	down    map[*testnode.Node]bool // nodes that may have ended
	cuts    map[[2]int32]int        // by how many faults a link is cut
	flipped map[string]bool         // the folders that have had a bit flipped
	counts  map[kind]int
	overlap int // the most faults at one time
}

// step is a part of a fault's end.
type step func() error

// injectors begin a fault and return the steps that end it. After an error nothing has happened, and they are called again.
var injectors = map[kind]func(*injector, fault) ([]step, error){
	killBroker: func(x *injector, f fault) ([]step, error) { return x.kill(x.main.Node(f.node)), nil },
	killOther:  func(x *injector, _ fault) ([]step, error) { return x.kill(x.other.Node(1)), nil },
	killMajority: func(x *injector, f fault) ([]step, error) {
		return x.kill(x.main.Node(f.node), x.main.Node(f.peer)), nil
	},
	killActive:      atActiveController(func(x *injector, f fault) ([]step, error) { return x.kill(x.main.Node(f.node)), nil }),
	stopBroker:      (*injector).stop,
	stopController:  (*injector).stop,
	pauseBroker:     (*injector).pause,
	pauseController: (*injector).pause,
	isolateBroker:   (*injector).isolate,
	isolateActive:   atActiveController((*injector).isolate),
	cutLink:         func(x *injector, f fault) ([]step, error) { return []step{x.cut(f.node, f.peer)}, nil },
	failDisk:        (*injector).failDisk,
	fillDisk:        withDiskRules("write * ENOSPC", "free * ENOSPC"),
	hangDisk:        withDiskRules("write * hang", "sync * hang"),
	slowDisk:        withDiskRules("sync * 300ms", "write *.log 20ms"),
	wipeBroker:      (*injector).wipe,
	flipBit:         (*injector).flip,
	loseStore:       (*injector).loseStore,
	reassign:        (*injector).reassign,
	elect:           (*injector).elect,
}

// progress is how far a lane has come.
type progress struct {
	rest  lane
	steps []step // nil before the first fault of rest has begun
	due   time.Time
}

// run returns when every fault has ended and every node is ready.
func (x *injector) run(lanes []lane) {
	var running []*progress
	for _, l := range lanes {
		running = append(running, &progress{rest: l, due: time.Now().Add(l[0].delay)})
	}
	for len(running) > 0 {
		active := 0
		for _, p := range running {
			if x.advance(p); p.steps != nil {
				active++
			}
		}
		x.overlap = max(x.overlap, active)
		running = slices.DeleteFunc(running, func(p *progress) bool { return len(p.rest) == 0 })
		if x.checkNodes(); x.t.Failed() {
			x.t.FailNow()
		}
		sleep(x.t.Context(), 100*time.Millisecond)
	}
}

func (x *injector) advance(p *progress) {
	if time.Now().Before(p.due) {
		return
	}
	f := p.rest[0]
	var err error
	if p.steps == nil {
		if p.steps, err = injectors[f.kind](x, f); err == nil {
			x.log.Printf("begun: %s (node %d, peer %d) for %v", f.kind, f.node, f.peer, f.lasts)
			x.counts[f.kind]++
			p.due = time.Now().Add(f.lasts)
		}
	} else if err = p.steps[0](); err == nil {
		if p.steps = p.steps[1:]; len(p.steps) == 0 {
			x.log.Printf("ended: %s (node %d, peer %d)", f.kind, f.node, f.peer)
			if p.rest, p.steps = p.rest[1:], nil; len(p.rest) > 0 {
				p.due = time.Now().Add(p.rest[0].delay)
			}
		}
	}
	if err != nil && time.Since(p.due) > 2*patience { // other lanes can hold it up for a while
		x.t.Fatalf("%s (node %d): stuck for %v: %v", f.kind, f.node, 2*patience, err)
	}
}

// checkNodes fails the test if a node has ended without a fault that explains it.
func (x *injector) checkNodes() {
	for _, s := range []*site{x.main, x.other} {
		for _, n := range s.Nodes {
			if !n.Running() && !x.down[n] {
				x.t.Fatalf("node %d of %s has ended with exit code %d", n.ID, s.name, n.ExitCode())
			}
		}
	}
}

func atActiveController(inject func(*injector, fault) ([]step, error)) func(*injector, fault) ([]step, error) {
	return func(x *injector, f fault) ([]step, error) {
		for _, n := range x.main.Controllers() {
			metrics, err := get(n, "/metrics", time.Second)
			if err != nil {
				return nil, err
			}
			if bytes.Contains(metrics, []byte("\nkafka_controller_kafkacontroller_activecontrollercount 1\n")) {
				f.node = n.ID
				x.log.Printf("the active controller is node %d", f.node)
				return inject(x, f)
			}
		}
		return nil, errors.New("no controller is active")
	}
}

func always(do func()) step { return func() error { do(); return nil } }

// restart returns the steps that start nodes once they have ended, and wait until they are ready.
func (x *injector) restart(before func(*testnode.Node), nodes ...*testnode.Node) (steps []step) {
	for _, n := range nodes {
		x.down[n] = true
		steps = slices.Insert(steps, 0, func() error {
			if n.Running() {
				return errors.New("the node has not ended")
			}
			before(n)
			n.Launch(x.t)
			delete(x.down, n)
			return nil
		})
		steps = append(steps, func() error {
			_, err := get(n, "/readyz", time.Second)
			return err
		})
	}
	return steps
}

func (x *injector) kill(nodes ...*testnode.Node) []step {
	for _, n := range nodes {
		n.Kill(x.t)
	}
	return x.restart(func(*testnode.Node) {}, nodes...)
}

func (x *injector) stop(f fault) ([]step, error) {
	x.main.Node(f.node).Signal(x.t, syscall.SIGTERM)
	return x.restart(func(n *testnode.Node) {
		if code := n.ExitCode(); code != 0 {
			x.t.Fatalf("node %d has stopped with exit code %d", n.ID, code)
		}
	}, x.main.Node(f.node)), nil
}

func (x *injector) wipe(f fault) ([]step, error) {
	x.main.Node(f.node).Kill(x.t)
	return x.restart(func(n *testnode.Node) { n.Wipe(x.t) }, x.main.Node(f.node)), nil
}

// failDisk ends a broker, because it has only one log directory.
func (x *injector) failDisk(f fault) ([]step, error) {
	x.main.Node(f.node).Faults(x.t, "write *.log EIO")
	return x.restart(func(n *testnode.Node) { n.Faults(x.t) }, x.main.Node(f.node)), nil
}

func withDiskRules(rules ...string) func(*injector, fault) ([]step, error) {
	return func(x *injector, f fault) ([]step, error) {
		n := x.main.Node(f.node)
		n.Faults(x.t, rules...)
		return []step{always(func() { n.Faults(x.t) })}, nil
	}
}

func (x *injector) pause(f fault) ([]step, error) {
	n := x.main.Node(f.node)
	n.Pause(x.t)
	return []step{always(func() { n.Signal(x.t, syscall.SIGCONT) })}, nil
}

func (x *injector) cut(a, b int32) (heal step) {
	link := [2]int32{min(a, b), max(a, b)}
	x.cuts[link]++
	x.main.Wires.Cut(a, b)
	return always(func() {
		if x.cuts[link]--; x.cuts[link] == 0 {
			x.main.Wires.Heal(a, b)
		}
	})
}

// isolate cuts a node off from the others, and in half of the cases from the clients too.
func (x *injector) isolate(f fault) ([]step, error) {
	var heals []step
	for id := range int32(brokers + controllers + 1) {
		if id != f.node && (id != testnode.Clients || f.seed%2 == 0) {
			heals = append(heals, x.cut(f.node, id))
		}
	}
	return []step{func() (err error) {
		for _, heal := range heals {
			err = errors.Join(err, heal())
		}
		return err
	}}, nil
}

// loseStore points the store's link at something that is no directory. A broker could create a link that is only removed.
func (x *injector) loseStore(fault) ([]step, error) {
	dir, err := os.Readlink(x.store)
	check(x.t, err)
	point := func(target string) {
		check(x.t, os.Symlink(target, x.store+".new"))
		check(x.t, os.Rename(x.store+".new", x.store))
	}
	point(os.DevNull)
	return []step{always(func() { point(dir) })}, nil
}

// flip changes a bit in a stored batch. The fault lasts until the broker has replaced that batch.
func (x *injector) flip(f fault) ([]step, error) {
	r := rand.New(rand.NewPCG(f.seed, 0))
	var files []string
	for _, s := range []*site{x.main, x.other} {
		found, err := filepath.Glob(filepath.Join(x.main.Node(f.node).LogDirs[0], s.name+"-*-[0-9]", "*.log"))
		check(x.t, err)
		files = append(files, found...)
	}
	// A broker fetches a whole log again at most once an hour, and the repair of a compacted one can need that.
	files = slices.DeleteFunc(files, func(name string) bool { return x.flipped[filepath.Dir(name)] && strings.Contains(name, tableTopic) })
	r.Shuffle(len(files), func(i, j int) { files[i], files[j] = files[j], files[i] })
	for _, name := range files {
		damaged, at, err := damageBatch(name, r)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		check(x.t, err)
		x.flipped[filepath.Dir(name)] = true
		x.log.Printf("damaged the batch at byte %d of %s", at, name)
		return []step{func() error {
			now, err := readAndEvict(name)
			if bytes.HasPrefix(now[min(at, len(now)):], damaged) {
				return fmt.Errorf("the batch at byte %d of %s is still damaged", at, name)
			}
			if errors.Is(err, fs.ErrNotExist) { // compacted, moved or set aside
				return nil
			}
			return err
		}}, nil
	}
	return nil, errors.New("the broker has no batch that is old enough")
}

// damageBatch flips a bit among the records of a batch in the older half of a segment. It returns fs.ErrNotExist if that half is
// empty or the file is new, since a broker serves its latest appends unchecked.
func damageBatch(name string, r *rand.Rand) (damaged []byte, at int, err error) {
	file, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return nil, 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	var content bytes.Buffer
	if _, err := content.ReadFrom(file); err != nil {
		return nil, 0, err
	}
	var starts []int
	for pos := 0; pos < content.Len()/2; {
		b, _, err := batch.Next(content.Bytes()[pos:])
		if err != nil { // an append is under way
			break
		}
		starts, pos = append(starts, pos), pos+b.Len()
	}
	if len(starts) < 10 {
		return nil, 0, fs.ErrNotExist
	}
	at = starts[r.IntN(len(starts))]
	b, _, err := batch.Next(content.Bytes()[at:])
	if err != nil {
		return nil, 0, err
	}
	if len(b.RecordBytes()) == 0 { // the cleaner has emptied it
		return nil, 0, fs.ErrNotExist
	}
	i := batch.HeaderLen + r.IntN(len(b.RecordBytes()))
	b[i] ^= 1 << r.IntN(8)
	_, err = file.WriteAt(b[i:i+1], int64(at+i))
	return b, at, errors.Join(err, evict(file))
}

// evict leaves a file's content only on the disk, where real damage happens.
func evict(file *os.File) error {
	return errors.Join(file.Sync(), unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED))
}

// readAndEvict reads a file without leaving its pages in the cache, where the broker would take them for its own.
func readAndEvict(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(file)
	return content, errors.Join(err, evict(file), file.Close())
}

const movedPartitions = 6

// reassign moves some partitions to random brokers. They stay there until restorePlacement.
func (x *injector) reassign(f fault) ([]step, error) {
	return x.administer(x.planMoves(f, func(r *rand.Rand, _ []int32) (replicas []int32) {
		for _, i := range r.Perm(brokers)[:3] {
			replicas = append(replicas, int32(i+1))
		}
		return replicas
	})), nil
}

// elect gives some partitions another preferred leader, and then holds an election.
func (x *injector) elect(f fault) ([]step, error) {
	reorder := x.planMoves(f, func(_ *rand.Rand, replicas []int32) []int32 { return slices.Concat(replicas[1:], replicas[:1]) })
	return x.administer(func(ctx context.Context) error {
		if err := reorder(ctx); err != nil {
			return err
		}
		_, err := x.main.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil) // other faults make it fail for some partitions
		return err
	}), nil
}

func (x *injector) planMoves(f fault, choose func(*rand.Rand, []int32) []int32) (request func(context.Context) error) {
	r := rand.New(rand.NewPCG(f.seed, 0))
	var moves kadm.AlterPartitionAssignmentsReq
	for _, i := range r.Perm(len(x.placement))[:movedPartitions] {
		moves.Assign(x.placement[i].Topic, x.placement[i].Partition, choose(r, x.placement[i].Replicas))
	}
	x.log.Printf("moving %v", moves)
	return func(ctx context.Context) error {
		results, err := x.main.admin.AlterPartitionAssignments(ctx, moves)
		return errors.Join(err, results.Error())
	}
}

// administer retries a request in the background, since it may need the end of other faults. Its step waits for the result.
func (x *injector) administer(request func(context.Context) error) []step {
	result := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(x.t.Context(), patience)
		defer cancel()
		result <- retry(ctx, request)
	}()
	return []step{func() error {
		select {
		case err := <-result:
			check(x.t, err)
			return nil
		default:
			return errors.New("the request has not succeeded")
		}
	}}
}

// restorePlacement returns nil when every partition has its first replicas and leader again, and a full ISR. That gives the survivor
// the same work whenever it is measured.
func (x *injector) restorePlacement(ctx context.Context) error {
	x.checkNodes()
	now, err := x.main.listPartitions(ctx)
	if err != nil || len(now) != len(x.placement) {
		return errors.Join(err, fmt.Errorf("%d of %d partitions are listed", len(now), len(x.placement)))
	}
	var moves kadm.AlterPartitionAssignmentsReq
	var elections kadm.TopicsSet
	var pending []error
	for i, p := range now {
		switch want := x.placement[i].Replicas; {
		case !slices.Equal(p.Replicas, want):
			moves.Assign(p.Topic, p.Partition, want)
		case len(p.ISR) < len(want) || len(p.OfflineReplicas) > 0:
		case p.Leader != want[0]:
			elections.Add(p.Topic, p.Partition)
		default:
			continue
		}
		pending = append(pending, fmt.Errorf("%+v", p))
	}
	if len(moves) > 0 {
		results, err := x.main.admin.AlterPartitionAssignments(ctx, moves)
		pending = append(pending, err, results.Error())
	}
	if len(elections) > 0 {
		_, err := x.main.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, elections) // the next listing shows its results
		pending = append(pending, err)
	}
	return errors.Join(pending...)
}
