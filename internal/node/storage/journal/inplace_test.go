package journal

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
)

// runWriters lets writers sync large tails for a minute, on a disk that does one sync after another. They all write
// again when the last one is synced. It returns the number of tails, of those in place, and of syncs.
func runWriters(j *Journal, now *clock.Manual, writers int, syncTime time.Duration) (tails, inPlace, syncs int) {
	logs := make([]fakeLog, writers)
	for end := now.Now().Add(time.Minute); now.Now().Before(end); tails += writers {
		var claims []Claim
		for i := range logs {
			if c := j.ClaimInPlace(&logs[i], defaultLargeTail, writers > 1); c != NoClaim {
				claims = append(claims, c)
			}
		}
		for i, c := range claims {
			now.Advance(syncTime)
			j.Settle(c, time.Duration(min(i+1, MaxOwnSyncs))*syncTime)
		}
		inPlace, syncs = inPlace+len(claims), syncs+len(claims)
		if len(claims) < writers {
			now.Advance(syncTime)
			syncs++
		}
	}
	return tails, inPlace, syncs
}

func TestLargeTailsAreWrittenOnceIfTheDiskHasSyncsToSpare(t *testing.T) {
	for _, c := range []struct {
		writers  int
		syncTime time.Duration
	}{
		{1, time.Millisecond}, {1, 8 * time.Millisecond}, {4, 2 * time.Millisecond}, {100, time.Millisecond / 2},
	} {
		now := clock.NewManual(time.Unix(1e9, 0))
		if tails, inPlace, _ := runWriters(openJournal(t, now), now, c.writers, c.syncTime); inPlace < tails*99/100 {
			t.Errorf("%+v: %d of %d tails are synced in place", c, inPlace, tails)
		}
	}
}

func TestSlowDiskKeepsSharingItsSyncs(t *testing.T) {
	for _, writers := range []int{2, 12, 1000} {
		now := clock.NewManual(time.Unix(1e9, 0))
		tails, _, syncs := runWriters(openJournal(t, now), now, writers, 10*time.Millisecond)
		if rounds := tails / writers; syncs > rounds*110/100 {
			t.Errorf("%d writers need %d syncs in place of %d", writers, syncs, rounds)
		}
	}
	now := clock.NewManual(time.Unix(1e9, 0))
	if tails, inPlace, _ := runWriters(openJournal(t, now), now, 1, 40*time.Millisecond); inPlace > tails/10 {
		t.Errorf("a lone writer syncs %d of %d tails in place", inPlace, tails)
	}
}

func TestChoiceFollowsADiskThatChangesItsSpeed(t *testing.T) {
	now := clock.NewManual(time.Unix(1e9, 0))
	j := openJournal(t, now)
	for _, syncTime := range []time.Duration{time.Millisecond, 10 * time.Millisecond, time.Hour, time.Millisecond} {
		tails, inPlace, _ := runWriters(j, now, 4, syncTime)
		if syncTime < time.Hour && (inPlace > tails/2) != (syncTime == time.Millisecond) {
			t.Errorf("with syncs of %v, %d of %d tails are in place", syncTime, inPlace, tails)
		}
	}
}

func TestOnlyALargeTailOnAnIdleDiskIsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, log := openJournal(t, clock.System{}), new(fakeLog)
		want := func(situation string, bytes int64, hasOthers bool, want Claim) {
			t.Helper()
			got := j.ClaimInPlace(log, bytes, hasOthers)
			if got != want {
				t.Errorf("%s: the claim is %d, want %d", situation, got, want)
			}
			j.Settle(got, 0)
		}
		want("a small tail", defaultLargeTail-1, false, NoClaim)
		want("after another log", defaultLargeTail, false, claimInCrowd)
		want("idle", defaultLargeTail, false, claimAlone)
		want("with others", defaultLargeTail, true, claimInCrowd)

		go j.Sync([]Log{&fakeLog{onRead: func() { time.Sleep(time.Second) }}})
		synctest.Wait()
		want("during a round", defaultLargeTail, false, claimInCrowd)
		time.Sleep(2 * time.Second)
		check(t, j.SyncApart(func() error {
			want("during a log's own sync", defaultLargeTail, false, claimInCrowd)
			return nil
		}))
	})
}
