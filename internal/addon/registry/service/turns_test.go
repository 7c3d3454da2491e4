package service

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
)

func TestEveryBegunWriteFinishesInACrowd(t *testing.T) {
	const writeTime = 100 * time.Millisecond
	for name, patience := range map[string]time.Duration{"patient": time.Hour, "impatient": time.Second} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := New(Options{Clock: clock.System{}})
				var finished, wasted atomic.Int64
				write := func() {
					request, cancel := context.WithTimeout(t.Context(), patience)
					defer cancel()
					ctx, end, err := s.takeTurn(request, s.writing, operationTimeout)
					if err != nil {
						return
					}
					defer end()
					if clock.WaitAtMost(ctx, s.o.Clock, nil, writeTime) {
						finished.Add(1)
					} else {
						wasted.Add(1)
					}
				}
				var clients sync.WaitGroup
				for range 2000 { // a third of them can be served
					clients.Go(write)
					clock.Sleep(t.Context(), s.o.Clock, writeTime/3)
				}
				clients.Wait()
				if finished.Load() < 2000/3 || wasted.Load() > 0 {
					t.Errorf("%d writes finished, and %d were begun in vain", finished.Load(), wasted.Load())
				}
			})
		})
	}
}

func TestStuckWriteEndsWithItsRequest(t *testing.T) {
	for patience, want := range map[time.Duration]time.Duration{
		time.Second: minWriteTime, 5 * time.Second: 5 * time.Second, time.Hour: operationTimeout,
	} {
		synctest.Test(t, func(t *testing.T) {
			s, start := New(Options{Clock: clock.System{}}), time.Now()
			request, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			ctx, end, err := s.takeTurn(request, s.writing, operationTimeout)
			if err != nil {
				t.Fatal(err)
			}
			defer end()
			<-ctx.Done()
			if got := time.Since(start); got != want || !errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
				t.Errorf("the write ended after %v instead of %v: %v", got, want, context.Cause(ctx))
			}
		})
	}
}

// Options is empty, so a request that passed the queue would panic.
func TestWritesAndForwardsWaitForTheirTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Clock: clock.System{}})
		s.writing, s.forwarding = newTurns(0), newTurns(0)
		request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/subjects/s/versions", nil)
		_, forwardErr := s.Forward(httptest.NewRecorder(), request, nil)
		for _, err := range []error{forwardErr, s.Write(t.Context(), nil)} {
			if err == nil || !strings.Contains(err.Error(), errNoTurn.Error()) {
				t.Errorf("got %v, want %v", err, errNoTurn)
			}
		}
	})
}
