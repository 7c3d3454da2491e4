package watchdog

import (
	"context"
	"slices"
	"testing"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/handover"
)

// stallingNode is a cluster whose broker has two data directories.
type stallingNode struct {
	*cluster
	committed int64
	isolated  []uuid.UUID
}

const testTimeout handover.Ticks = 10

func newStallingNode(t *testing.T) *stallingNode {
	n := &stallingNode{cluster: newCluster(t)}
	w := n.actor.Watchdog
	w.o.Log = n
	w.o.Replicas = n
	w.o.DiskTimeout = w.duration(testTimeout)
	for _, d := range w.Health().Dirs {
		w.disks = append(w.disks, &disk{Dir: d.Dir, core: handover.Disk{Timeout: testTimeout}})
		w.dataDirs++
	}
	return n
}

func (n *stallingNode) HighWatermark() int64       { return n.committed }
func (n *stallingNode) SetStalled(uuid.UUID, bool) {}
func (n *stallingNode) Isolate(dirs []uuid.UUID)   { n.isolated = dirs }

// pass runs ticks in which the first disk behaves as the sample says.
func (n *stallingNode) pass(ticks handover.Ticks, sample handover.Sample) {
	w := n.actor.Watchdog
	for range ticks {
		w.disks[0].core.Step(sample)
		h := &Health{now: w.Health().now + 1}
		for _, d := range w.disks {
			h.Dirs = append(h.Dirs, DirHealth{Dir: d.Dir, Fault: d.core.Fault()})
		}
		w.containStalls(h, n.img)
		w.health.Store(h)
	}
}

func TestOnlyAStalledDirectoryIsIsolated(t *testing.T) {
	n := newStallingNode(t)
	for _, step := range []struct {
		disk   string
		ticks  handover.Ticks
		sample handover.Sample
		want   []uuid.UUID
	}{
		{"busy", testTimeout, handover.Sample{Lingering: true, Bytes: 1 << 30}, nil},
		{"stalled", testTimeout / 2, handover.Sample{Lingering: true}, []uuid.UUID{fullDir}},
		{"just recovered", testTimeout, handover.Sample{Probe: handover.Written}, []uuid.UUID{fullDir}},
		{"long recovered", isolateFor, handover.Sample{}, nil},
	} {
		n.pass(step.ticks, step.sample)
		if !slices.Equal(n.isolated, step.want) {
			t.Errorf("with a %s disk, %v are isolated; want %v", step.disk, n.isolated, step.want)
		}
	}
}

func TestUncontainedStallFencesTheBroker(t *testing.T) {
	for name, c := range map[string]struct {
		hung, imageStuck, oldVersion, fence bool
	}{
		"contained":               {hung: true},
		"image is stuck":          {hung: true, imageStuck: true, fence: true},
		"stuck with healthy disk": {imageStuck: true},
		"old metadata version":    {hung: true, oldVersion: true, fence: true},
	} {
		n := newStallingNode(t)
		if c.oldVersion {
			const level = image.MetadataDirectories - 1
			n.replay(&records.FeatureLevelRecord{Name: image.FeatureMetadata, FeatureLevel: level})
		}
		n.img = image.NewDelta(n.img).Apply(image.Provenance{Offset: 9})
		n.committed = 10
		if c.imageStuck {
			n.committed++
		}
		n.pass(2*testTimeout, handover.Sample{Lingering: c.hung})
		s := n.actor.assess(n.actor.Health(), n.img)
		if plan := s.Plan(s.Active); plan.Fence != c.fence || plan.Empty() == c.hung {
			t.Errorf("%s: the plan is %+v, want a fence: %t", name, plan, c.fence)
		}
	}
}

func TestBrokerYieldsUntilTheImageShowsItsSuccessor(t *testing.T) {
	c := newCluster(t)
	c.stepAndExpect(1, true)
	if !c.actor.Yielding() {
		t.Error("requests do not wait for the successor")
	}
	change := records.NewPartitionChangeRecord()
	change.TopicID = onFull.Topic
	change.PartitionID = onFull.Partition
	change.Leader = 2
	c.replay(&change)
	if c.actor.Yielding() {
		t.Error("requests still wait although the successor is known")
	}
}

func TestHandoverInterruptsOnlyRunningRequests(t *testing.T) {
	n := newStallingNode(t)
	started := make(chan context.Context)
	completed := make(chan bool)
	go func() {
		completed <- n.actor.Interruptible(t.Context(), func(ctx context.Context) {
			started <- ctx
			<-t.Context().Done()
		})
	}()
	ctx := <-started
	n.stepAndExpect(1, true)
	if <-completed || ctx.Err() == nil {
		t.Error("the stuck request was not cancelled")
	}
	if !n.actor.Interruptible(t.Context(), func(context.Context) {}) {
		t.Error("a request after the handover was interrupted")
	}
}
