package poll

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestUntil(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for wait, late := range map[time.Duration]time.Duration{time.Second: time.Second / 10, time.Hour: time.Second} {
			end := time.Now().Add(wait)
			err := Until(t.Context(), time.Second, func() (bool, error) { return time.Now().After(end), nil })
			if err != nil || time.Since(end) < 0 || time.Since(end) > late {
				t.Errorf("a change after %v was seen %v late: %v", wait, time.Since(end), err)
			}
		}
		cause := errors.New("cause")
		err := Until(t.Context(), time.Second, func() (bool, error) { return false, cause })
		if !errors.Is(err, cause) {
			t.Errorf("after a failed step: %v", err)
		}
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Minute, cause)
		defer cancel()
		if err := Until(ctx, time.Second, func() (bool, error) { return false, nil }); !errors.Is(err, cause) {
			t.Errorf("after the timeout: %v", err)
		}
	})
}
