package applications

import (
	"sync"
	"testing"
	"time"
)

func TestOneNode(t *testing.T) {
	newRig(t, 1).run([]step{
		{"upgrade", (*rig).upgrade},
		{"doctor", (*rig).expectQuietDoctor},
		{"restart", (*rig).restart},
		{"add a disk", (*rig).addDisks},
		{"move replicas between disks", (*rig).moveToSecondDisks},
		{"kill", (*rig).killAll},
		{"power cut", (*rig).cutPowerAfterSync},
		{"add partitions", (*rig).addPartitions},
		{"remove a disk", (*rig).removeSecondDisks},
		{"second power cut", (*rig).cutPowerAfterSync},
		{"kill Streams", (*rig).killStreams},
		{"restore a backup onto overlayfs", (*rig).restoreOntoOverlay},
		{"kill on overlayfs", (*rig).killAll},
		{"kill and remount overlayfs", (*rig).killContainers},
		{"add a broker", (*rig).addBroker},
	})
}

func TestThreeNodes(t *testing.T) {
	newRig(t, 3).run([]step{
		{"upgrade", (*rig).upgrade},
		{"add a disk", (*rig).addDisks},
		{"move replicas between disks", (*rig).moveToSecondDisks},
		{"replace a disk", (*rig).replaceSecondDisk},
		{"remove a disk", (*rig).removeSecondDisks},
		{"preferred election", (*rig).electPreferredLeaders},
		{"evict disconnected consumers from now on", (*rig).enableEviction},
		{"add partitions and do a rolling restart", (*rig).addPartitions},
		{"add a broker", (*rig).addBroker},
		{"move replicas between brokers", (*rig).moveReplicas},
		{"replace a broker", (*rig).replaceBroker},
		{"remove a broker", (*rig).removeBroker},
		{"replace a controller", (*rig).replaceController},
		{"change controller addresses", (*rig).changeControllerAddresses},
		// The doctor comes late, because it looks for records that have waited for minutes.
		{"doctor", (*rig).expectQuietDoctor},
		{"power cut", (*rig).cutPowerAfterSync},
		{"kill the active controller", (*rig).killActiveController},
		{"kill all", (*rig).killAll},
		{"kill Streams", (*rig).killStreams},
		{"second power cut", (*rig).cutPowerAfterSync},
		{"restore a backup onto overlayfs", (*rig).restoreOntoOverlay},
		{"kill on overlayfs", (*rig).killAll},
		{"kill and remount overlayfs", (*rig).killContainers},
	})
}

// step is something that happens to the cluster while the applications run.
type step struct {
	name string
	act  func(*rig)
}

// run judges the output after each step. It ends at a step that does not finish, because the next ones build on it.
func (r *rig) run(steps []step) {
	for i, s := range steps {
		unfinished := false
		r.Run(s.name, func(t *testing.T) {
			unfinished = true
			sub := *r
			sub.T = t
			// A step ends with a checkpoint of Flink. Without this pause, each would begin just after one.
			time.Sleep(time.Duration(i%4) * 3 * time.Second)
			sub.awaitFlinkTransaction()
			t.Log("begins at", time.Now().Format(time.TimeOnly), "with number", r.feed.count())
			s.act(&sub)
			sub.expectNewOutput()
			unfinished = false
		})
		if unfinished {
			return
		}
	}
	r.feed.stop()
	r.expectOutput(r.feed.count())
}

// expectNewOutput includes numbers that are still to be written, one for each partition of the input.
func (r *rig) expectNewOutput() {
	r.Helper()
	r.expectOutput(r.feed.count() + 4)
}

func (r *rig) enableEviction() {
	r.weir("configs", "--alter", "--entity-type", "brokers", "--entity-default",
		"--add-config", "weir.group.disconnect.timeout.ms=5000")
}

// expectQuietDoctor spreads its runs over a minute, which is the longest commit interval: that of Connect's sink.
func (r *rig) expectQuietDoctor() {
	const runs = 20
	var doctors sync.WaitGroup
	for i := range runs {
		doctors.Go(func() {
			if err := r.tryWeir("doctor"); err != nil {
				r.Errorf("run %d of %d: %v", i+1, runs, err)
			}
		})
		time.Sleep(time.Minute / runs) // the applications commit by the real clock
	}
	doctors.Wait()
}
