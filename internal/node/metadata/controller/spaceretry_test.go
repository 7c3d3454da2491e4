package controller

import (
	"errors"
	"strings"
	"testing"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/image"
)

// testRetryMs is the time from one retry to the next, with that of the traffic sample.
const testRetryMs = (restWindows + 1) * testSettleMs

var ampleSpace, noSpace = [2]int64{100 * replicaBytes, 100 * replicaBytes}, [2]int64{1, 1}

// newFullEnv has made a plan for topic t, which lacked space.
func newFullEnv(t *testing.T) *surveyEnv {
	e := newSurveyEnv(t)
	e.free = noSpace
	e.crowd("t")
	e.run(2 * testSettleMs)
	e.expectMoving("t", false)
	if !strings.Contains(e.warned, "lacks disk space on brokers [2 3]") {
		t.Fatalf("warnings: %s", e.warned)
	}
	return e
}

func (e *surveyEnv) countSurveys(ms int64) int {
	e.surveys = 0
	e.run(ms)
	return e.surveys
}

func (e *surveyEnv) expectNoSurvey() {
	e.t.Helper()
	if n := e.countSurveys(3 * testRetryMs); n > 0 {
		e.t.Errorf("%d surveys, want none", n)
	}
}

func (e *surveyEnv) editRunRecord(change func(balance.RunRecord, map[string]string) []balance.Edit) {
	e.t.Helper()
	var res Result
	b := &balanceStep{d: image.NewDelta(e.img), res: &res}
	runRecord, err := balance.ReadRunRecord(b.defaults())
	if err != nil {
		e.t.Fatal(err)
	}
	b.edit(change(runRecord, b.defaults()))
	e.apply(res)
}

func TestRetryMovesReplicasWhenSpaceIsFreed(t *testing.T) {
	e := newFullEnv(t)
	if n := e.countSurveys(5 * testRetryMs); n < 4 || n > 6 {
		t.Errorf("%d surveys in the time of 5 retries", n)
	}
	e.free, e.warned = ampleSpace, ""
	e.run(testRetryMs)
	e.expectMoving("t", true)
	for range 4 {
		e.finishMoves("t")
		e.run(testSettleMs)
	}
	e.expectNoSurvey()
	if strings.Contains(e.warned, "lacks disk space") {
		t.Errorf("warnings: %s", e.warned)
	}
}

func TestRetryWeighsTrafficAndIsConfirmedByAnotherPlan(t *testing.T) {
	e := newFullEnv(t)
	b := &e.core.soft.balancer
	e.free, b.rounds = ampleSpace, maxBalanceRounds
	for end := e.nowMs + testRetryMs; e.pending == nil; {
		if e.nowMs > end {
			t.Fatal("no retry")
		}
		e.balancerEnv.run(1000)
	}
	if b.traffic == nil || !b.traffic.complete {
		t.Errorf("the survey begins with the sample %v", b.traffic)
	}
	e.drive(e.pending)
	if !b.uneven {
		t.Error("no further plan is due")
	}
}

func TestRetryIsSpacedOutWithoutADelay(t *testing.T) {
	e := newFullEnv(t)
	e.core.o.Balancer.SettleMs, e.core.o.Balancer.StallMs = 0, testSettleMs
	if n := e.countSurveys(5 * testRetryMs); n > 6 {
		t.Errorf("%d surveys in the time of 5 retries", n)
	}
}

func TestRetryWithoutSpaceKeepsTheOperatorsLeaders(t *testing.T) {
	e := newFullEnv(t)
	e.do("create led assign0=(1,2) assign1=(1,2) assign2=(1,3) assign3=(1,3)")
	if e.countSurveys(3*testRetryMs) == 0 {
		t.Fatal("no retry")
	}
	topic, _ := e.img.Topic("led")
	for i, p := range topic.Partitions() {
		if p.Leader != 1 {
			t.Errorf("broker %d leads partition %d", p.Leader, i)
		}
	}
}

func TestRetryOutlastsAReplicaThatIsOutOfSync(t *testing.T) {
	e := newSurveyEnv(t)
	e.free = noSpace
	e.do("create t assign0=(1,2) assign1=(2,1) assign2=(1,2)")
	e.run(2 * testSettleMs)
	e.do("isr t-0 isr=1", "isr t-1 isr=2", "isr t-2 isr=1")
	e.run(2 * testRetryMs)
	e.do("isr t-0 isr=(1,2)", "isr t-1 isr=(2,1)", "isr t-2 isr=(1,2)")
	e.free = ampleSpace
	e.run(testRetryMs)
	e.expectMoving("t", true)
}

func TestRetryFollowsALastingRefusalOfDisks(t *testing.T) {
	e := newSurveyEnv(t)
	e.free[0], e.refusal = replicaBytes/2, errors.New("the disk has failed")
	e.crowd("t")
	e.run((maxBalanceRounds + 3) * testSettleMs)
	e.expectMoving("t", false)
	e.refusal = nil
	e.run(testRetryMs)
	e.expectRequested("t", "/b")
}

func TestRetryTakesANewSampleBesideAStuckReplacement(t *testing.T) {
	e := newSurveyEnv(t)
	e.start(4)
	e.free = noSpace
	e.crowd("t")
	e.do("create lost assign0=4", "dead brokers=4")
	e.run(testDeadMs + 3*testSettleMs)
	old := e.core.soft.balancer.traffic
	e.run(testRetryMs)
	if old == nil || old == e.core.soft.balancer.traffic {
		t.Errorf("the sample is still %v", old)
	}
}

func TestRetryIsNotNeededInAnEvenClusterWithFullDisks(t *testing.T) {
	e := newSurveyEnv(t)
	e.free = noSpace
	e.do("create t assign0=1 assign1=2 assign2=3")
	e.run(2 * testSettleMs)
	e.expectNoSurvey()
}

func TestRetryEndsWhenTheClusterIsEven(t *testing.T) {
	e := newFullEnv(t)
	e.do("delete t")
	e.run(testRetryMs)
	e.expectNoSurvey()
}

func TestRetryDoesNotResumeACancelledCommand(t *testing.T) {
	e := newFullEnv(t)
	e.free = ampleSpace
	e.editRunRecord(func(rec balance.RunRecord, _ map[string]string) []balance.Edit {
		return rec.Claim("weir rebalance", nil)
	})
	e.run(testSettleMs)
	e.editRunRecord(balance.RunRecord.Close)
	e.expectNoSurvey()
}

func TestRetryEndsWhenItsRunIsCancelled(t *testing.T) {
	e := newSurveyEnv(t)
	e.free = [2]int64{3 * replicaBytes / 2, 0}
	e.crowd("t")
	e.run(2 * testSettleMs)
	e.expectMoving("t", true)
	if len(e.core.soft.balancer.spaceRetry.full) == 0 {
		t.Fatal("the plan has not lacked space")
	}
	e.editRunRecord(balance.RunRecord.Close)
	e.expectNoSurvey()
}
