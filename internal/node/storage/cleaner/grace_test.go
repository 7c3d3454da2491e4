package cleaner

import (
	"testing"
	"time"

	"weir/internal/node/storage/checkpoint"
)

// slowCheckpoints lets time pass in the middle of a run.
type slowCheckpoints struct {
	Checkpoints
	wait func()
}

func (s slowCheckpoints) SaveRecoveryPoint(p checkpoint.TopicPartition, upTo int64) error {
	s.wait()
	return s.Checkpoints.SaveRecoveryPoint(p, upTo)
}

func TestTombstoneStaysForTheWholeRetentionAfterASlowRun(t *testing.T) {
	e := newEnv(t, nil)
	delay := time.Minute
	e.cleaner.o.Checkpoints = slowCheckpoints{e.cleaner.o.Checkpoints, func() { e.clock.Advance(delay) }}
	e.puts("a=1", "a", "c=1")
	e.roll()
	e.clean()
	delay = 0
	for _, step := range []struct {
		after time.Duration
		want  string
	}{
		{0, "1-1(horizon+10000)[1:a=null] 2-2[2:c=1] 3-3[3:x=1]"},
		{9 * time.Second, "1-1(horizon+10000)[1:a=null] 2-2[2:c=1] 4-4[4:x=1]"},
		{time.Second, "2-2[2:c=1] 5-5[5:x=1]"},
	} {
		e.clock.Advance(step.after)
		e.puts("x=1")
		e.roll()
		e.clean()
		e.expect(step.want)
	}
}
