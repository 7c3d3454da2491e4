package client

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestSilentSeedIsPassedOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		first, err := firstToAnswer(t.Context(), 4, func(ctx context.Context, i int) error {
			switch i {
			case 0:
				<-ctx.Done()
				return ctx.Err()
			case 1:
				return io.EOF
			case 3:
				t.Error("a seed was probed after another had answered")
			}
			return nil
		})
		if took := time.Since(start); first != 2 || err != nil || took != 2*seedHeadStart {
			t.Errorf("seed %d after %v, %v", first, took, err)
		}
		if _, err := firstToAnswer(t.Context(), 2, func(context.Context, int) error { return io.EOF }); !errors.Is(err, io.EOF) {
			t.Errorf("when none answers: %v", err)
		}
	})
}
