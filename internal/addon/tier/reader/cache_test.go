package reader

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/reader/readertest"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/storage"
)

const latency = 50 * time.Millisecond

// The times in these tests are those of the synctest bubble.

func TestReadAheadHidesTheLatency(t *testing.T) {
	for name, batchesPerSegment := range map[string]int{"one segment": 600, "a piece per segment": 5} {
		t.Run(name, func(t *testing.T) {
			withRig(t, setup{}, func(t *testing.T, r *rig) {
				l := r.newLog()
				for range 600 / batchesPerSegment {
					l.fill(batchesPerSegment).roll()
				}
				l.offload()
				r.delay(latency)
				began := time.Now()
				l.wantAll(0)
				if took, serial := time.Since(began), time.Duration(r.Gets())*latency; took > serial/4 || r.Gets() > 400 {
					t.Errorf("%d reads of the store took %v", r.Gets(), took)
				}
			})
		})
	}
}

func TestOneReadLoadsOnePieceUntilItIsIdle(t *testing.T) {
	withRig(t, setup{}, func(t *testing.T, r *rig) {
		l := r.newLog().fill(100)
		l.offload()
		_, _, err := l.read(request(50))
		check(t, err)
		synctest.Wait()
		s := r.reader.Stats(func(string) bool { return true })
		if s.Loads != 2 || s.CacheBytes == 0 || s.CacheBytes != r.charged.Load() { // the outline and the piece
			t.Errorf("%+v, with %d bytes charged", s, r.charged.Load())
		}
		pause(time.Minute)
		r.reader.mu.Lock()
		defer r.reader.mu.Unlock()
		if c := &r.reader.cache; r.charged.Load() != 0 || len(c.entries)+len(c.askers) > 0 || c.unread != 0 || !c.timerAt.IsZero() {
			t.Errorf("an idle reader has %d bytes and %d entries", r.charged.Load(), len(c.entries))
		}
	})
}

func TestManyReadersShareASmallCache(t *testing.T) {
	const cacheBytes = 20_000
	for name, committed := range map[string]bool{"plain": false, "transactions": true} {
		t.Run(name, func(t *testing.T) {
			withRig(t, setup{config: "remote.log.reader.max.pending.tasks=3", change: func(o *Options) { o.CacheBytes = cacheBytes }}, func(t *testing.T, r *rig) {
				var logs []*testLog
				for range 40 {
					l := r.newLog()
					l.transact(1)
					l.fill(30).end(1, true)
					l.offload()
					logs = append(logs, l)
				}
				r.delay(latency)
				var readers sync.WaitGroup
				for _, l := range logs {
					readers.Go(func() {
						if !committed {
							l.wantAll(0)
						} else if got, err := l.consumeCommitted(0); err != nil || !isRun(got, 1, 31) {
							t.Errorf("%s: %v, %v", l, got, err)
						}
					})
				}
				readers.Wait()
				const outlineBytes = 1400
				if peak, gets := r.peak.Load(), r.Gets()/len(logs); peak > 2*cacheBytes+int64(len(logs))*outlineBytes || gets > 25 {
					t.Errorf("the cache took %d bytes, and each partition %d reads", peak, gets)
				}
			})
		})
	}
}

// A consumer that processes other partitions' records for a long time between its fetches must not always find its piece evicted.
func TestSlowReaderAdvancesBesideBusyOnes(t *testing.T) {
	withRig(t, setup{change: func(o *Options) { o.CacheBytes = 20_000 }}, func(t *testing.T, r *rig) {
		slow := r.newLog().fill(10)
		slow.offload()
		r.delay(latency)
		ctx, stop := context.WithCancel(t.Context())
		var busy sync.WaitGroup
		defer busy.Wait()
		defer stop()
		logs := make([]*testLog, 20)
		for i := range logs {
			logs[i] = r.newLog().fill(40)
			logs[i].offload()
		}
		for _, l := range logs {
			busy.Go(func() {
				for ctx.Err() == nil {
					l.wantAll(0)
				}
			})
		}
		for range 20 {
			got, err := r.reader.Read(slow.Replica, request(0))
			if got.Release(); err == nil {
				return
			}
			pause(10 * time.Second)
		}
		t.Error("the slow reader got nothing")
	})
}

func TestHungStoreOccupiesOnlyTheWorkersUntilTheTimeout(t *testing.T) {
	withRig(t, setup{archive: &archive.Options{Layout: archive.Aiven}}, func(t *testing.T, r *rig) {
		r.configure(map[string]string{"remote.log.reader.threads": "2"})
		logs := []*testLog{r.newLog(), r.newLog(), r.newLog()}
		r.OnGet(readertest.Hang)
		for _, l := range logs {
			l.fill(3).offload()
			got, err := r.reader.Read(l.fill(1).Replica, request(0))
			if !errors.Is(err, wholelog.ErrPending) || got.HighWatermark != 4 {
				t.Errorf("%+v, %v", got, err)
			}
			l.wantAll(3)
		}
		if s := r.reader.Stats(func(string) bool { return true }); s.Running != 2 || s.Queued != 1 {
			t.Errorf("%+v", s)
		}
		if _, err := logs[0].consume(0); !errors.Is(err, wholelog.ErrUnavailable) {
			t.Errorf("after the timeout: %v", err)
		}
		r.OnGet(nil)
		pause(time.Minute)
		logs[2].wantAll(0)
	})
}

func TestFetchQuota(t *testing.T) {
	const bytesPerSecond = 1000
	withRig(t, setup{}, func(t *testing.T, r *rig) {
		l := r.newLog().fill(1000)
		l.offload()
		l.wantAll(999)
		r.configure(map[string]string{"remote.log.manager.fetch.max.bytes.per.second": "1000"})
		began := time.Now()
		l.wantAll(0)
		if rate := 1000 * batchLen / time.Since(began).Seconds(); rate > 1.2*bytesPerSecond || rate < 0.8*bytesPerSecond {
			t.Errorf("%.0f bytes per second", rate)
		}
	})
}

func TestWaitsFollowTheConfiguration(t *testing.T) {
	withRig(t, setup{}, func(t *testing.T, r *rig) {
		r.configure(map[string]string{"remote.fetch.max.wait.ms": "7", "remote.list.offsets.request.timeout.ms": "9"})
		if fetch, lookup := r.reader.MaxWait(), r.reader.LookupTimeout(); fetch != 7*time.Millisecond || lookup != 9*time.Millisecond {
			t.Errorf("%v and %v", fetch, lookup)
		}
	})
}

func TestOneReaderLeavesMostOfTheCacheFree(t *testing.T) {
	const cacheBytes = 200_000
	withRig(t, setup{change: func(o *Options) { o.CacheBytes = cacheBytes }}, func(t *testing.T, r *rig) {
		l := r.newLog().fill(2000)
		l.offload()
		if l.wantAll(0); r.peak.Load() > cacheBytes/2 {
			t.Errorf("the cache took %d bytes", r.peak.Load())
		}
	})
}

func TestPieceThatASearchHasLoadedStaysForItsReader(t *testing.T) {
	withRig(t, setup{change: func(o *Options) { o.CacheBytes = 20_000 }}, func(t *testing.T, r *rig) {
		logs := make([]*testLog, 12)
		for i := range logs {
			logs[i] = r.newLog()
			for range 15 {
				logs[i].transact(1)
				logs[i].fill(3).end(1, false)
			}
			logs[i].offload()
		}
		// One consumer fetches from all partitions in turn.
		next := make([]int64, len(logs))
		for range 200 {
			for i, l := range logs {
				q := storage.BatchQuery{First: next[i], Last: next[i] + 2, UpTo: l.Log().LogEnd(), MaxBytes: 1000, FindAborted: true}
				found, _ := r.reader.readRemote(l.Replica, q) // a failure shows in next
				next[i] += int64(len(found.describe(next[i], nil)))
				found.Release()
			}
			pause(latency)
		}
		if slices.Min(next) != 75 || r.Downloads() > 1.1 {
			t.Errorf("read up to %v; each byte was downloaded %.2f times", next, r.Downloads())
		}
	})
}
