package api

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/metadata/image"
	"weir/internal/protocol/wire"
	"weir/internal/replication/isr"
)

// fakePermit is valid until the broker is cut off, which affects only partition 1.
type fakePermit struct {
	isCutOff atomic.Bool

	mu       sync.Mutex
	rechecks []func()
}

func (l *fakePermit) Covers(id image.PartitionID, _ isr.Assignment) bool {
	return !l.isCutOff.Load() || id.Partition != 1
}

func (l *fakePermit) IsSilent(int32) bool { return l.isCutOff.Load() }

func (l *fakePermit) Notify(recheck func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rechecks = append(l.rechecks, recheck)
}

func (l *fakePermit) renew() {
	l.isCutOff.Store(false)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, recheck := range l.rechecks {
		go recheck()
	}
	l.rechecks = nil
}

func (r *rig) requireLogEnds(want int64, when string) {
	r.Helper()
	for p := range int32(2) {
		if end := r.replica(p).Log().LogEnd(); end != want {
			r.Fatalf("%s, partition %d has %d records, want %d", when, p, end, want)
		}
	}
}

func TestStalledWritesAreStoredOnlyWhenTheyCanBeAcknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const crowd = 200
		r := newRig(t, 2, 1, 2)
		r.permit.isCutOff.Store(true)
		responses := make(chan wire.Response, crowd)
		for i := range int32(crowd) {
			req := produceRequest(1, 0, 1)
			req.TimeoutMillis = i % 2 * 30_000 // half of them name no timeout
			go func() { responses <- r.produce(t.Context(), req) }()
		}
		time.Sleep(minHoldTimeout - time.Second)
		r.requireLogEnds(0, "during the stall")
		r.permit.renew()
		for range crowd {
			for _, row := range r.rows(<-responses) {
				if row.ErrorCode != 0 {
					t.Fatalf("partition %d got error %d", row.Partition, row.ErrorCode)
				}
			}
		}
		r.requireLogEnds(crowd, "after the stall")
	})
}

func TestStalledWriteThatIsGivenUpIsNeverStored(t *testing.T) {
	timeouts := map[string]time.Duration{"by the client": time.Second, "by the broker": time.Hour}
	for name, clientTimeout := range timeouts {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 2, 1, 2)
			r.permit.isCutOff.Store(true)
			ctx, cancel := context.WithTimeout(t.Context(), clientTimeout)
			defer cancel()
			began := time.Now()
			fail, closes := r.produce(ctx, produceRequest(1, 0, 1)).(wire.Fail)
			if took := time.Since(began); !closes || !errors.Is(fail.Err, errStalled) || took > minHoldTimeout {
				t.Errorf("%s: got %v after %v", name, fail.Err, took)
			}
			r.permit.renew()
			synctest.Wait()
			r.requireLogEnds(0, name)
		})
	}
}

func TestStalledWriteIsNotStoredAfterItsOwnTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2, 1, 2)
		r.permit.isCutOff.Store(true)
		req := produceRequest(1, 0, 1)
		req.TimeoutMillis = 5000
		time.AfterFunc(6*time.Second, r.permit.renew)
		fail, closes := r.produce(t.Context(), req).(wire.Fail)
		if !closes || !errors.Is(fail.Err, errStalled) {
			t.Errorf("got %v, want a closed connection", fail.Err)
		}
		r.requireLogEnds(0, "after the stall")
	})
}

func TestStallHoldsNoOtherWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2, 1, 2)
		r.permit.isCutOff.Store(true)
		r.produce(t.Context(), produceRequest(0, 0, 1))
		r.pending(r.produce(t.Context(), produceRequest(-1, 0, 1)))
		r.requireLogEnds(2, "with acks=0 and acks=all")
		if row := r.rows(r.produce(t.Context(), produceRequest(1, 0)))[0]; row.ErrorCode != 0 {
			t.Errorf("a partition that is not stalled got error %d", row.ErrorCode)
		}
	})
}
