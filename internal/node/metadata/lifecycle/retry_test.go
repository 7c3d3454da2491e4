package lifecycle

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/image"
)

func TestBrokerOutlastsAControllerThatStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{imgs: newImages(image.MetadataLatest), register: kerr.UnknownServerError.Code}
		l := newLifecycle(f)
		defer run(t, l)()
		synctest.Wait()
		f.set(func() { f.register = 0 })
		<-time.After(time.Second)
		if regs, beats := f.count(); regs != 2 || beats == 0 {
			t.Errorf("%d registrations and %d heartbeats, want a second registration that succeeds", regs, beats)
		}
	})
}

func TestControllerOutlastsAControllerThatStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		attempts := 0
		var log strings.Builder
		err := RegisterController(ctx, ControllerOptions{
			NodeID: 1, Images: newImages(image.MetadataLatest), Clock: clock.System{}, Logger: slog.New(slog.NewTextHandler(&log, nil)),
			Controller: doFunc(func(kmsg.Request) (kmsg.Response, error) {
				if attempts++; attempts == 1 {
					return &kmsg.ControllerRegistrationResponse{ErrorCode: kerr.UnknownServerError.Code}, nil
				}
				return &kmsg.ControllerRegistrationResponse{}, nil
			}),
		})
		if err != nil || attempts != 2 {
			t.Errorf("%d attempts, want 2: %v", attempts, err)
		}
		if !strings.Contains(log.String(), "UNKNOWN_SERVER_ERROR") {
			t.Errorf("the log does not name the refusal:\n%s", log.String())
		}
	})
}
