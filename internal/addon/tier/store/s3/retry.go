package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"weir/internal/addon/tier/store"
	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
)

// defaultReadAttempt applies only to reads, because a server may be silent for long while it stores an object.
const defaultReadAttempt = 5 * time.Second

const slowDown = "SlowDown"

var errSilent = fmt.Errorf("%w: it does not respond", store.ErrUnreachable)

// request runs a request whose attempts are limited only if the options say so.
func (s *Store) request(ctx context.Context, key string, do func(context.Context) error) error {
	return s.retry(ctx, key, s.o.RequestTimeout, func(ctx context.Context, _ func()) error { return do(ctx) })
}

// retry is repeat with an error that has a cause of package store.
func (s *Store) retry(ctx context.Context, key string, defaultLimit time.Duration, do func(ctx context.Context, progress func()) error) error {
	err := s.repeat(ctx, defaultLimit, do)
	response := minio.ToErrorResponse(err)
	err = s.explain(ctx, key, err)
	switch {
	case response.StatusCode == http.StatusInsufficientStorage, strings.HasSuffix(response.Code, "QuotaExceeded"):
		return store.WithCause(err, store.ErrFull)
	case response.StatusCode == http.StatusInternalServerError,
		response.Code == "SlowDownRead": // MinIO cannot read the object from its disks
		return store.WithCause(err, store.ErrInternal)
	}
	return err
}

// repeat sends a request until its timeout while the server throttles it or stays silent. Other failures get only minio's
// few quick attempts, so that an outage is reported soon.
func (s *Store) repeat(ctx context.Context, defaultLimit time.Duration, do func(ctx context.Context, progress func()) error) error {
	limited, cancel := context.WithTimeout(ctx, s.o.RequestTimeout)
	defer cancel()
	limit := cmp.Or(s.o.AttemptTimeout, defaultLimit)
	var pause backoff.Delay[time.Duration]
	var previous error
	for {
		err := attempt(limited, limit, do)
		switch {
		case err != nil && limited.Err() != nil:
			return cmp.Or(previous, err)
		case errors.Is(err, errSilent):
			limit *= 2 // a server that is merely slow must succeed in the end
		case isThrottled(err):
			clock.Sleep(limited, clock.System{}, pause.Next(100*time.Millisecond, 5*time.Second)) // minio's own pauses add jitter
		default:
			return err
		}
		previous = err
	}
}

// attempt cancels do when it has reported no progress for the limit.
func attempt(ctx context.Context, limit time.Duration, do func(ctx context.Context, progress func()) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := clock.System{}.AfterFunc(limit, func() { cancel(errSilent) })
	defer timer.Stop()
	err := do(ctx, func() { timer.Reset(limit) })
	if err != nil && errors.Is(context.Cause(ctx), errSilent) && !errors.Is(err, store.ErrDenied) {
		return errSilent
	}
	return err
}

func isThrottled(err error) bool {
	response := minio.ToErrorResponse(err)
	return response.StatusCode == http.StatusTooManyRequests || strings.HasPrefix(response.Code, slowDown)
}

type progressReader struct {
	io.Reader
	progress func()
}

func (r progressReader) Read(p []byte) (int, error) {
	r.progress()
	return r.Reader.Read(p)
}
