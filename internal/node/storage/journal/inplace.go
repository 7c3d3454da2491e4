package journal

import (
	"sync"
	"time"
)

// What the journal takes reaches the disk twice. So a log with a large tail prefers to sync its own file, "in place".
// But that takes a sync for each log, where a round takes one for all, and only a disk with syncs to spare can afford
// it.
//
// No setting says how fast a disk is, and a cloud volume changes its speed. So the journal measures it, with an account
// of time. Each sync in place has an allowance. A faster sync adds the difference to the account, and a slower one
// takes it. While the account is in debt, large tails go to the rounds. The debt falls by a 32nd of the time that
// passes, so the trials cost a slow disk no more than that share of its time.
//
// For example, four logs sync in place on a hard disk, and wait 25 ms on average. That is 76 ms beyond their
// allowances, which keeps them in the rounds for about two seconds. On an SSD they take 1 ms, and stay in place.

const (
	// defaultLargeTail is well above the 25 kB or so that a file system writes to record a file's new size.
	defaultLargeTail = 64 << 10

	// allowanceInCrowd is about the time in which a small cloud volume writes a large tail and that record.
	allowanceInCrowd = 6 * time.Millisecond
	// allowanceAlone is longer, because a round for that log alone would take a sync too.
	allowanceAlone = 16 * time.Millisecond

	forgivenShare = 32
	// These limits of an account are counted in allowances. The passing of time raises it only to maxTrial, which is
	// enough to try the disk again.
	maxTrial, maxSavings, maxDebt = 4, 128, 32
)

// Claim is the permission for one sync in place. The zero value is none.
type Claim int32

// The values of Claim.
const (
	NoClaim Claim = iota
	claimAlone
	claimInCrowd
)

func (c Claim) allowance() time.Duration {
	if c == claimAlone {
		return allowanceAlone
	}
	return allowanceInCrowd
}

// inPlace has an account for each kind of claim.
type inPlace struct {
	mu       sync.Mutex
	accounts [claimInCrowd + 1]account
	uncached account // see uncached.go
	last     Log     // of the latest large tail
}

// account is the time that syncs in place have saved, or owe if it is negative.
type account struct {
	balance time.Duration
	at      time.Time
}

// claim reports whether the account allows a sync, and takes one allowance as a deposit. Without that, many logs could
// begin their syncs at once on a small balance.
func (a *account) claim(now time.Time, allowance time.Duration) bool {
	forgiven := min(a.balance+now.Sub(a.at)/forgivenShare, maxTrial*allowance)
	a.balance, a.at = max(a.balance, forgiven), now
	if a.balance <= 0 {
		return false
	}
	a.balance -= allowance
	return true
}

// settle returns the deposit, and adds what a sync has left of its allowance.
func (a *account) settle(took, allowance time.Duration) {
	a.balance = min(max(a.balance+2*allowance-took, -maxDebt*allowance), maxSavings*allowance)
}

// ClaimInPlace decides whether a log with so many unsynced bytes should use SyncApart instead of a round. The caller
// says whether it has other logs for that round. A claim that is never settled only delays later ones.
func (j *Journal) ClaimInPlace(log Log, bytes int64, hasOthers bool) Claim {
	if bytes < j.o.Pace.LargeTail {
		return NoClaim
	}
	isAlone := !hasOthers && j.isIdle()
	p := &j.inPlace
	p.mu.Lock()
	defer p.mu.Unlock()
	claim := claimInCrowd
	if isAlone && p.last == log { // logs that take turns would soon meet in a round
		claim = claimAlone
	}
	p.last = log
	if isGranted := p.accounts[claim].claim(j.o.Clock.Now(), claim.allowance()); !isGranted {
		return NoClaim
	}
	return claim
}

// Settle reports how long the sync of a claim has taken.
func (j *Journal) Settle(claim Claim, took time.Duration) {
	if claim == NoClaim {
		return
	}
	j.inPlace.mu.Lock()
	defer j.inPlace.mu.Unlock()
	j.inPlace.accounts[claim].settle(took, claim.allowance())
}

// isIdle reports whether no round and no log's own sync is running.
func (j *Journal) isIdle() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.started == j.finished && len(j.ownSyncs) == 0
}
