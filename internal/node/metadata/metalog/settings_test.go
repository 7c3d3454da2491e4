package metalog

import (
	"fmt"
	"testing"

	"weir/internal/common/config"
)

func TestIdleFetchReturnsWithinTheFetchTimeout(t *testing.T) {
	for timeout, want := range map[int]int64{400: 100, 2000: 500, 60_000: 500} {
		s, _, err := config.Load("test", fmt.Appendf(nil, "controller.quorum.fetch.timeout.ms=%d\n", timeout), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := timeouts(s).MaxWaitMs; got != want {
			t.Errorf("fetch timeout %d ms: a fetch waits %d ms, want %d", timeout, got, want)
		}
	}
}
