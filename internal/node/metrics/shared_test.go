package metrics

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestConcurrentScrapesShareOneRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls int64
		read := ShareRead(func(ctx context.Context) Offsets {
			calls++
			time.Sleep(time.Second)
			if ctx.Err() != nil {
				return Offsets{FollowerLag: Unknown}
			}
			return Offsets{FollowerLag: calls}
		})
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		var scrapes sync.WaitGroup
		scrapes.Go(func() { read(gone) })
		synctest.Wait()
		for range 20 {
			scrapes.Go(func() {
				if got := read(t.Context()).FollowerLag; got != 1 {
					t.Errorf("got the result %d, want that of the first call", got)
				}
			})
		}
		scrapes.Wait()
		if got := read(t.Context()).FollowerLag; got != 2 {
			t.Errorf("a later scrape got the result %d, want a new one", got)
		}
	})
}
