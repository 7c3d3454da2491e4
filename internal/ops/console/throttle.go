package console

import (
	"crypto/sha256"
	"maps"
	"sync"
	"time"

	"weir/internal/common/base/backoff"
)

// A failed sign-in holds one of maxSignIns slots for failureDelay. That bounds the rate of guesses over all names,
// and with it the size of the throttle's table.
const (
	maxSignIns    = 4
	failureDelay  = 500 * time.Millisecond
	freeAttempts  = 5
	maxBackoff    = time.Minute
	attemptMemory = 15 * time.Minute
)

// attemptKey stands for a client address and a user name. With both, nobody can lock a user out from another address,
// nor all users behind one proxy.
type attemptKey [sha256.Size]byte

func newAttemptKey(address, user string) attemptKey {
	return sha256.Sum256([]byte(address + " " + user))
}

type attempts struct {
	count int
	delay backoff.Delay[time.Duration]
	last  time.Time
}

// throttle makes repeated attempts wait, twice as long each time.
type throttle struct {
	mu    sync.Mutex
	byKey map[attemptKey]attempts
}

func newThrottle() *throttle { return &throttle{byKey: map[attemptKey]attempts{}} }

// begin counts an attempt before its result is known, so that parallel ones count too. If it is too early,
// it returns how long to wait.
func (t *throttle) begin(key attemptKey, now time.Time) (wait time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.byKey, func(_ attemptKey, a attempts) bool { return now.Sub(a.last) > attemptMemory })
	a := t.byKey[key]
	if wait := a.delay.Last() - now.Sub(a.last); a.count >= freeAttempts && wait > 0 {
		return wait
	}
	if a.count, a.last = a.count+1, now; a.count >= freeAttempts {
		a.delay.Next(2*time.Second, maxBackoff)
	}
	t.byKey[key] = a
	return 0
}

func (t *throttle) succeed(key attemptKey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.byKey, key)
}
