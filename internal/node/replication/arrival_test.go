package replication

import (
	"testing"
	"time"

	"weir/internal/node/storage/checkpoint"
)

func TestMoveDoesNotRenewTheRetention(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
	r := e.get(t1, 0)
	e.produce(r, "x")
	e.clock.Advance(time.Hour)
	e.noError(e.Move("a", 0, "/b"))
	e.noError(e.move(t.Context(), checkpoint.TopicPartition{Topic: "a"}))
	segments, err := r.Log().Local().Describe()
	e.noError(err)
	if r.Log().Dir() != "/b/a-0" || segments[0].ArrivedMs != start.UnixMilli() {
		t.Errorf("%s has %+v", r.Log().Dir(), segments)
	}
}
