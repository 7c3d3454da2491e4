package clock

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestReceive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := make(chan int, 1)
		late, stop := After(System{}, time.Second)
		defer stop()
		c <- 5
		if v, err := Receive(t.Context(), System{}, c, nil); v != 5 || err != nil {
			t.Errorf("got %d, %v", v, err)
		}
		if _, err := Receive(t.Context(), System{}, c, late); !errors.Is(err, ErrLate) {
			t.Errorf("after a second: %v", err)
		}
		cause := errors.New("no more")
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(cause)
		if _, err := Receive(ctx, System{}, c, nil); !errors.Is(err, cause) {
			t.Errorf("after the end: %v", err)
		}
	})
}

func TestAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, n := range []int{0, 1, 7} {
			did := make([]int, n)
			began := time.Now()
			All(System{}, n, 3, func(i int) {
				time.Sleep(time.Second) // in the bubble: how many run at a time shows in the time
				did[i]++
			})
			if slices.ContainsFunc(did, func(x int) bool { return x != 1 }) {
				t.Errorf("%d: %v", n, did)
			}
			if took, want := time.Since(began), time.Duration((n+2)/3)*time.Second; took != want {
				t.Errorf("%d took %v, want %v", n, took, want)
			}
		}
	})
}

func TestWithTimeout(t *testing.T) {
	c := NewManual(start)
	ctx, cancel := WithTimeout(t.Context(), c, time.Second)
	c.Advance(999 * time.Millisecond)
	if ctx.Err() != nil {
		t.Error("it ends early")
	}
	c.Advance(time.Millisecond)
	if !errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		t.Errorf("after its time: %v", context.Cause(ctx))
	}
	cancel()
	if _, planned := c.Next(); planned {
		t.Error("a timer is left")
	}
}
