package backup

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/common/base/clock"
)

// failingLink delays the response to one read, and is cut afterwards.
type failingLink struct {
	*laxBucket
	delaysNext atomic.Bool
	served     chan struct{} // closed when the bucket has served that read
}

func (l *failingLink) Get(ctx context.Context, key string, offset, length int64, buf []byte) ([]byte, error) {
	data, err := l.laxBucket.Get(ctx, key, offset, length, buf)
	isDelayed := l.delaysNext.Swap(false)
	if isDelayed {
		l.isCut.Store(true)
		close(l.served)
		clock.Sleep(ctx, clock.System{}, checkEvery)
	}
	return data, err
}

func TestSlowReadOfTheLeaseDoesNotProlongTheFence(t *testing.T) {
	runPatiently(t, "a successor challenges while the response is under way", func(r *rig) {
		first, bucket := r.connect(LeaseTerm + settleTime + time.Second)
		link := &failingLink{laxBucket: bucket, served: make(chan struct{})}
		first.o.Store = link
		second, _ := r.connect(0)
		err := first.WithLock(r.Context(), "first", nil, func(ctx context.Context) error {
			link.delaysNext.Store(true)
			<-link.served
			ended := make(chan error)
			go func() { ended <- first.create(ctx, "k", []byte("first")) }()
			r.ok(second.WithLock(r.Context(), "second", func(string) {}, func(ctx context.Context) error {
				return second.create(ctx, "k", []byte("second"))
			}))
			return <-ended
		})
		if !errors.Is(err, errUnconfirmed) || bucket.creates.Load() != 1 {
			r.Errorf("the first writer got %v after %d requests", err, bucket.creates.Load())
		}
		r.expectObject("k", "second")
	})
}
