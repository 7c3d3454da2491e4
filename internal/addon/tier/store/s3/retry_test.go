package s3

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"weir/internal/addon/tier/store"
)

func TestUnreadableObjectDiffersFromThrottling(t *testing.T) {
	s := serve(t, staticKeys(), http.NotFound)
	s.o.RequestTimeout = time.Millisecond
	s.o.AttemptTimeout = time.Hour
	for code, isInternal := range map[string]bool{"SlowDownRead": true, "SlowDownWrite": false, slowDown: false} {
		err := s.request(t.Context(), "k", func(context.Context) error {
			return minio.ErrorResponse{StatusCode: http.StatusServiceUnavailable, Code: code}
		})
		if !errors.Is(err, store.ErrUnreachable) || errors.Is(err, store.ErrInternal) != isInternal {
			t.Errorf("%s: got %v", code, err)
		}
	}
}
