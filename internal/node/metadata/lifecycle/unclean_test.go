package lifecycle

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

// altering is a controller that also counts changes of configs.
type altering struct {
	*fake
	changes int
}

func (a *altering) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if req.Key() == kmsg.IncrementalAlterConfigs.Int16() {
		a.changes++
		return req.ResponseKind(), nil
	}
	return a.fake.Do(ctx, req)
}

func TestARunningBrokerWithdrawsOnlyWhatAnotherFileAllowed(t *testing.T) {
	for _, c := range []struct {
		file, stored string
		want         int
	}{
		{"", config.KeyUncleanFromFiles, 1},
		{config.KeyUnclean + "=true", config.KeyUncleanFromFiles, 0},
		{"", config.KeyUnclean, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			static, _, err := config.Load("f", []byte(c.file), nil)
			if err != nil {
				t.Fatal(err)
			}
			controller := &altering{fake: &fake{imgs: newImages(30)}}
			controller.imgs.replay(&records.ConfigRecord{ResourceType: image.ResourceBroker, Name: c.stored, Value: new("true")})
			l := newLifecycle(controller.fake)
			l.o.Controller, l.o.Logger = controller, slog.New(slog.DiscardHandler)
			go l.Run(t.Context())
			<-l.Running()
			if err := l.WithdrawUnclean(t.Context(), static); err != nil || controller.changes != c.want {
				t.Errorf("%+v: %d changes, %v", c, controller.changes, err)
			}
		})
	}
}

func TestAnOperatorsFalseIsNotWithdrawn(t *testing.T) {
	for value, want := range map[string]bool{"true": true, "false": false} {
		if got := UncleanIsFromFiles(map[string]string{config.KeyUncleanFromFiles: "true", config.KeyUnclean: value}); got != want {
			t.Errorf("%s: %t", value, got)
		}
	}
}
