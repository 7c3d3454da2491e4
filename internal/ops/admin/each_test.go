package admin

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestCallEachOverlapsCallsAndKeepsTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var begun sync.WaitGroup
		begun.Add(3)
		got, err := CallEach([]int{3, 2, 1}, func(n int) (int, error) {
			begun.Done()
			begun.Wait()
			time.Sleep(time.Duration(n))
			return -n, nil
		})
		if err != nil || !slices.Equal(got, []int{-3, -2, -1}) {
			t.Errorf("got %v, %v", got, err)
		}
	})
}

func TestCallEachStopsAfterAFailure(t *testing.T) {
	refusal := errors.New("refused")
	var calls atomic.Int32
	_, err := CallEach(make([]int, 10*callsAtOnce), func(int) (int, error) {
		calls.Add(1)
		return 0, refusal
	})
	if !errors.Is(err, refusal) || calls.Load() > callsAtOnce+1 {
		t.Errorf("%v after %d calls", err, calls.Load())
	}
}
