package delivery

import (
	"testing"

	"weir/internal/node/coordinator/sharestate"
)

// BenchmarkSharedShareSessions times what a ShareFetch that acknowledges one partition does under the lock of the manager.
func BenchmarkSharedShareSessions(b *testing.B) {
	s, key := &Session{epoch: 1}, sharestate.Key{Group: "group"}
	m := &Manager{sessions: map[sessionKey]*Session{{"group", "member"}: s}, queues: map[sharestate.Key]*queue{key: nil}}
	for b.Loop() {
		if _, err := m.Resume("group", "member", s.epoch); err != nil {
			b.Fatal(err)
		}
		m.lookup(key)
	}
}
