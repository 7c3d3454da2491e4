package network

import (
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// sendSlowly writes a frame to a new connection at 10 kB/s, until it is complete or the connection ends.
func (r *budgetRig) sendSlowly(frame []byte) net.Conn {
	const bytesPerSecond = 10_000
	nc := r.send(frame[:bytesPerSecond])
	go func() {
		for part := range slices.Chunk(frame[bytesPerSecond:], bytesPerSecond) {
			select {
			case <-r.t.Context().Done():
				return
			case <-time.After(time.Second):
			}
			if _, err := nc.Write(part); err != nil {
				return // shows as a missing response
			}
		}
	}()
	return nc
}

func TestSlowLinkCarriesALargeRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBudgetRig(t, 10<<20, echo)
		wantAnswers(t, r.sendSlowly(request(produceKey, 3, 7, 1<<20)), 7)
	})
}

func TestSlowFramesYieldMemoryToWaitingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBudgetRig(t, 10<<20, echo)
		for range 2 {
			r.sendSlowly(request(produceKey, 3, 0, 7<<20))
		}
		r.wantResponse(20*time.Second, produceKey, 7<<20)
		if closed := r.stats.SlowClosed.Load(); closed != 1 {
			t.Errorf("%d connections were closed, want 1", closed)
		}
	})
}
