package controller

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
)

// replicaBytes is so large that a broker gets one replica in each batch.
const replicaBytes = 1 << 30

// surveyEnv has three brokers, each with the disks /a and /b. All replicas are in /a.
type surveyEnv struct {
	*balancerEnv
	free      [2]int64 // on every broker
	failure   error    // of every survey
	refusal   error    // of every request for disks
	requested map[balance.Replica]string
	surveys   int
}

func newSurveyEnv(t *testing.T) *surveyEnv {
	e := &surveyEnv{balancerEnv: &balancerEnv{recoveryEnv: newRecoveryEnv(t, "")}}
	e.free, e.requested = ampleSpace, map[balance.Replica]string{}
	e.enable()
	return e
}

// crowd creates a topic whose partitions each have one replica, on broker 1.
func (e *surveyEnv) crowd(topic string) {
	e.do("create " + topic + " assign0=1 assign1=1 assign2=1 assign3=1 assign4=1 assign5=1")
}

// run is that of balancerEnv, with a driver for surveys that knows disks.
func (e *surveyEnv) run(ms int64) {
	for range ms / 1000 {
		e.balancerEnv.run(1000)
		if e.pending != nil {
			e.drive(e.pending)
			e.pending = nil
		}
	}
}

func (e *surveyEnv) drive(s *Survey) {
	e.surveys++
	dirs := map[int32]*kmsg.DescribeLogDirsResponse{}
	for _, b := range s.Brokers {
		dirs[b.ID] = e.describeDirs(b.ID)
	}
	out := s.Plan(dirs)
	for _, r := range out.DirRequests {
		if e.refusal != nil {
			out.Refuse(r, e.refusal)
			continue
		}
		for _, id := range r.Partitions {
			if _, p, _ := findPartition(e.img, id); slices.Contains(p.Replicas, r.Broker) {
				e.t.Errorf("the disk for %s is requested after broker %d has got the replica", id, r.Broker)
			}
			e.requested[balance.Replica{ID: id, Broker: r.Broker}] = r.Request.Dirs[0].Dir
		}
	}
	res := e.core.Planned(e.step(), s, out, e.failure)
	e.apply(res)
	e.warned += strings.Join(res.Warnings, "\n")
}

func (e *surveyEnv) describeDirs(broker int32) *kmsg.DescribeLogDirsResponse {
	res := &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{
		{Dir: "/a", TotalBytes: 1 << 40, UsableBytes: e.free[0]},
		{Dir: "/b", TotalBytes: 1 << 40, UsableBytes: e.free[1]},
	}}
	for t := range e.img.Topics() {
		for i, p := range t.Partitions() {
			if slices.Contains(p.ISR, broker) {
				sizes := []kmsg.DescribeLogDirsResponseDirTopicPartition{{Partition: i, Size: replicaBytes}}
				topic := kmsg.DescribeLogDirsResponseDirTopic{Topic: t.Name, Partitions: sizes}
				res.Dirs[0].Topics = append(res.Dirs[0].Topics, topic)
			}
		}
	}
	return res
}

// listNewReplicas returns those that a topic is gaining.
func (e *surveyEnv) listNewReplicas(topic string) (replicas []balance.Replica) {
	for _, i := range e.moving(topic) {
		id := balance.ID{Topic: topic, Partition: i}
		_, p, _ := findPartition(e.img, id)
		for _, broker := range p.Adding {
			replicas = append(replicas, balance.Replica{ID: id, Broker: broker})
		}
	}
	return replicas
}

func (e *surveyEnv) expectMoving(topic string, want bool) {
	e.t.Helper()
	if got := e.listNewReplicas(topic); len(got) > 0 != want {
		e.t.Fatalf("topic %s gains the replicas %v; warnings: %s", topic, got, e.warned)
	}
}

func (e *surveyEnv) expectRequested(topic, dir string) {
	e.t.Helper()
	e.expectMoving(topic, true)
	for _, r := range e.listNewReplicas(topic) {
		if e.requested[r] != dir {
			e.t.Errorf("%v was started with the disk %q, want %q", r, e.requested[r], dir)
		}
	}
}

func (e *surveyEnv) finishMoves(topic string) {
	for _, r := range e.listNewReplicas(topic) {
		e.do(fmt.Sprintf("isr %s isr=(1,%d)", r.ID, r.Broker))
	}
}

func TestDeadBrokerIsReplacedWhateverTheMinimumISR(t *testing.T) {
	for _, least := range []int{1, 2, 3} {
		e := newSurveyEnv(t)
		e.do(fmt.Sprintf("create t assign0=(1,3)\nmin.insync.replicas=%d", least), "dead brokers=3")
		e.run(testDeadMs + 2*testSettleMs)
		e.expectMove([]int32{2}, []int32{3})
	}
}

func TestBalancingRequestsDisksBeforeItStarts(t *testing.T) {
	e := newSurveyEnv(t)
	e.free[0] = replicaBytes / 2
	e.crowd("t")
	e.run(2 * testSettleMs)
	e.expectRequested("t", "/b")
}

func TestBalancingLeavesOutMovesWhoseDiskIsRefused(t *testing.T) {
	for what, prepare := range map[string]func(*surveyEnv){
		"evening out": func(e *surveyEnv) { e.crowd("t") },
		"replacement": func(e *surveyEnv) { e.do("create t assign0=(1,3)", "dead brokers=3") },
	} {
		t.Run(what, func(t *testing.T) {
			e := newSurveyEnv(t)
			e.free[0], e.refusal = replicaBytes/2, errors.New("the disk has failed")
			prepare(e)
			const warning = "leaves out the replicas whose disk it cannot choose: the disk has failed"
			for end := e.nowMs + testDeadMs + 2*testSettleMs; !strings.Contains(e.warned, warning); e.run(1000) {
				if e.nowMs > end {
					t.Fatalf("no warning in: %s", e.warned)
				}
			}
			e.expectMoving("t", false)
			e.refusal = nil
			e.run(2 * testSettleMs)
			e.expectRequested("t", "/b")
		})
	}
}

// startSecondBatch changes the cluster while the first batch of a plan runs.
func startSecondBatch(t *testing.T, change func(*surveyEnv)) *surveyEnv {
	e := newSurveyEnv(t)
	e.crowd("t")
	e.run(2 * testSettleMs)
	e.expectMoving("t", true)
	change(e)
	e.finishMoves("t")
	e.run(2000)
	return e
}

func TestLaterBatchesAreReviewedAgain(t *testing.T) {
	startSecondBatch(t, func(*surveyEnv) {}).expectMoving("t", true)
	startSecondBatch(t, func(e *surveyEnv) { e.free[0] = 1 }).expectRequested("t", "/b")
	startSecondBatch(t, func(e *surveyEnv) { e.free = [2]int64{1, 1} }).expectMoving("t", false)
	startSecondBatch(t, func(e *surveyEnv) {
		e.free[0], e.refusal = 1, errors.New("the disk has failed")
	}).expectMoving("t", false)
}

func TestBatchThatCannotBeReviewedIsPlannedAgain(t *testing.T) {
	e := startSecondBatch(t, func(e *surveyEnv) { e.failure = errors.New("no response") })
	e.expectMoving("t", false)
	e.failure = nil
	e.run(2 * testSettleMs)
	e.expectMoving("t", true)
}
