package cutover

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"weir/internal/addon/mirror/survey"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
)

// afterFailover returns the old source, and the cluster that has taken over its topic a and added a partition.
func afterFailover() (local, remote *survey.View) {
	local = &survey.View{ClusterID: "old", Topics: []survey.Topic{{Name: "a", ID: idOf("a"), Partitions: make([]survey.Partition, 2)}}}
	ended := &mirror.Topic{State: mirror.Ended, SourceID: idOf("a"), SourceClusterID: "old", Cuts: []mirror.Cut{{Offset: 10, Epoch: 3}}}
	return local, &survey.View{Topics: []survey.Topic{{Name: "a", ID: uuid.UUID{1}, Mirror: ended, Partitions: make([]survey.Partition, 2)}}}
}

func TestReverseDropsNothingOnAGuess(t *testing.T) {
	for want, change := range map[string]func(ours, theirs *survey.Topic){
		"still mirrors it":        func(_, theirs *survey.Topic) { theirs.Mirror.State = mirror.Aborting },
		"this topic's id":         func(ours, _ *survey.Topic) { ours.ID = uuid.UUID{2} },
		"has not recorded":        func(_, theirs *survey.Topic) { theirs.Mirror.SourceID = uuid.UUID{} },
		"3 partitions here":       func(ours, _ *survey.Topic) { ours.Partitions = make([]survey.Partition, 3) },
		"is a mirror of link the": func(ours, _ *survey.Topic) { ours.Mirror = &mirror.Topic{Link: "the", State: mirror.Paused} },
		"took it over last": func(ours, theirs *survey.Topic) {
			ours.Mirror = &mirror.Topic{State: mirror.Ended, SourceID: theirs.ID, Reversals: 1, Cuts: []mirror.Cut{{Offset: 11}}}
		},
	} {
		local, remote := afterFailover()
		change(&local.Topics[0], &remote.Topics[0])
		if plan := PlanReverse(local, remote, "dr", nil); len(plan) != 1 || !strings.Contains(plan[0].Refusal, want) {
			t.Errorf("%+v, want %q", plan, want)
		}
	}
	local, remote := afterFailover()
	if local.ClusterID = "third"; PlanReverse(local, remote, "dr", nil) != nil {
		t.Error("a topic that came from another cluster is in the plan")
	}
}

// The cuts cannot show which cluster took over last: they are equal if nobody wrote in between.
func TestOnlyTheClusterThatWasReplacedLastIsReversed(t *testing.T) {
	local, remote := afterFailover()
	remote.ClusterID = "new"
	for round := range 4 {
		plan := PlanReverse(local, remote, "dr", nil)
		if len(plan) != 1 || plan[0].Refusal != "" {
			t.Fatalf("round %d: %+v", round, plan)
		}
		ended := plan[0].Next.Next(mirror.Ended)
		ended.SourceClusterID, ended.Cuts = remote.ClusterID, ended.Starts
		local.Topics[0].Mirror = &ended
		if again := PlanReverse(local, remote, "dr", nil); len(again) != 1 || !strings.Contains(again[0].Refusal, "took it over last") {
			t.Fatalf("round %d, repeated: %+v", round, again)
		}
		local, remote = remote, local
	}
}

func TestReverse(t *testing.T) {
	inBubble(t, "", func(t *testing.T, m *model) {
		m.state = mirror.Set{}
		local, remote := afterFailover()
		plan := PlanReverse(local, remote, "dr", nil)
		m.adjust = func(_ *mirror.Topic, _ string, p *survey.Partition) { p.Status.Done = false }
		if _, err := m.run(t.Context(), Options{Goal: Reverse, Plan: plan}); err == nil {
			t.Fatal("it finished before the leaders")
		}
		m.adjust = func(_ *mirror.Topic, _ string, p *survey.Partition) { p.Status.Dropped = 4 }
		local.Topics[0].Mirror = m.topic("a")
		report, err := m.run(t.Context(), Options{Goal: Reverse, Plan: PlanReverse(local, remote, "dr", nil)})
		if err != nil || report.Topics[0].Partitions[0].Dropped != 4 || fmt.Sprint(m.topic("a").Starts) != "[{10 0} {0 0}]" {
			t.Fatalf("%v, %+v, %+v", err, report, m.topic("a"))
		}
		if _, err := m.run(t.Context(), Options{Goal: Failover}); err != nil {
			t.Fatal(err)
		}
		if _, err := m.run(t.Context(), Options{Goal: Reverse, Plan: plan}); !errors.Is(err, ErrBlocked) {
			t.Errorf("an old plan: %v", err)
		}
		m.wantHistory("a", "truncating mirroring stopping aborting ended")
	})
}

func TestReverseGivesUpOnAPlanForFewerPartitions(t *testing.T) {
	inBubble(t, "", func(t *testing.T, m *model) {
		m.state = mirror.Set{}
		local, remote := afterFailover()
		local.Topics[0].Partitions = local.Topics[0].Partitions[:1]
		if _, err := m.run(t.Context(), Options{Goal: Reverse, Plan: PlanReverse(local, remote, "dr", nil)}); !errors.Is(err, ErrBlocked) {
			t.Error(err)
		}
	})
}

func TestReverseDropsWithoutACopyOnlyWithConsent(t *testing.T) {
	inBubble(t, "", func(t *testing.T, m *model) {
		m.state = mirror.Set{}
		m.adjust = func(t *mirror.Topic, _ string, p *survey.Partition) {
			if !t.DropWithoutCopy {
				p.Status.Done, p.Status.Stop = false, mirror.Problem{Cause: mirror.Failed, Message: "no space"}
			}
		}
		local, remote := afterFailover()
		o := Options{Goal: Reverse, Plan: PlanReverse(local, remote, "dr", nil)}
		if report, err := m.run(t.Context(), o); !errors.Is(err, ErrBlocked) || !strings.Contains(fmt.Sprint(report.Waits), "no space") {
			t.Fatal(err, report)
		}
		o.DropWithoutCopy = true
		if _, err := m.run(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		m.wantHistory("a", "truncating truncating mirroring")
	})
}
