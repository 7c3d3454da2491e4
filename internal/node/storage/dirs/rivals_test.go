package dirs

import (
	"path/filepath"
	"testing"

	"weir/internal/common/protocol/uuid"
)

// A disk has failed before a new log stored its topic id. The topic may have been created again on the other disk.
func TestLogWithoutATopicIDGivesWayOnlyToThatOfThePresentTopic(t *testing.T) {
	stored, other := uuid.UUID{7}, uuid.UUID{8}
	for _, c := range []struct {
		dir      uuid.UUID
		leftover string
	}{{idOfA, "/b/t-0"}, {idOfB, "/a/t-0"}} {
		for _, present := range []uuid.UUID{stored, other} {
			n := newNode(t)
			p := tp("t", 0)
			log, _, err := n.start().Create(p, stored, c.dir, false)
			noError(t, err)
			noError(t, n.set.Close(7), n.disk.MkdirAll(c.leftover, 0o755))
			want := map[uuid.UUID]string{stored: log.Dir(), other: c.leftover}[present]

			s := n.start()
			noError(t, s.Settle(p, present))
			served, _ := s.Log(p)
			if served == nil || served.Dir() != want || len(s.Failures()) > 0 {
				t.Errorf("leftover in %s, topic %s: %s is not served; failures: %v",
					filepath.Dir(c.leftover), present, want, s.Failures())
			}
		}
	}
}
