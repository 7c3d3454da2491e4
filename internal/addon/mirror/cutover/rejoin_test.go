package cutover

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/addon/mirror/survey"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
)

func TestRejoinGoesBackToItsOwnCuts(t *testing.T) {
	source, local := afterFailover()
	ended := local.Topics[0].Mirror
	ended.Starts, ended.Reversals, ended.DropWithoutCopy = []mirror.Cut{{Offset: 4}}, 2, true
	source.Topics[0].Mirror = &mirror.Topic{State: mirror.Ended, SourceID: local.Topics[0].ID, Reversals: 1}
	next := PlanRejoin(local.Topics, source)[0].Next
	if next.State != mirror.Truncating || fmt.Sprint(next.Starts) != "[{10 0} {0 0}]" || next.Reversals != 2 || next.DropWithoutCopy {
		t.Errorf("%+v", next)
	}
}

func TestRejoinDropsNothingOnAGuess(t *testing.T) {
	for want, change := range map[string]func(ours, theirs *survey.Topic){
		"is unfinished":     func(ours, _ *survey.Topic) { ours.Mirror.State = mirror.Aborting },
		"no such topic":     func(_, theirs *survey.Topic) { theirs.Name = "b" },
		"created again":     func(_, theirs *survey.Topic) { theirs.ID = uuid.UUID{2} },
		"3 partitions here": func(ours, _ *survey.Topic) { ours.Partitions = make([]survey.Partition, 3) },
		"was reversed": func(ours, theirs *survey.Topic) {
			theirs.Mirror = &mirror.Topic{State: mirror.Mirroring, SourceID: ours.ID, Reversals: 1}
		},
		"use --reverse": func(ours, theirs *survey.Topic) {
			theirs.Mirror = &mirror.Topic{State: mirror.Ended, SourceID: ours.ID, Reversals: 1}
		},
	} {
		source, local := afterFailover()
		change(&local.Topics[0], &source.Topics[0])
		if plan := PlanRejoin(local.Topics, source); len(plan) != 1 || !strings.Contains(plan[0].Refusal, want) {
			t.Errorf("%+v, want %q", plan, want)
		}
	}
}
