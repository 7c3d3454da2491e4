package peers

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

func TestNoRequestWaitsForAFencedBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		img, logger := image.New(), slog.New(slog.DiscardHandler)
		d := New(Options{
			Node: &config.Node{NodeID: 1}, Image: func() *image.Image { return img }, Clock: clock.System{}, Logger: logger, PeerLogger: logger,
			Dial: func(ctx context.Context, _ string) (net.Conn, error) { <-ctx.Done(); return nil, ctx.Err() },
		})
		node := d.Connect(2, "test")
		defer node.Close()
		for _, fenced := range []bool{false, true, false} {
			b := records.NewRegisterBrokerRecord()
			b.BrokerID, b.Fenced, b.EndPoints = 2, fenced, slices.Grow(b.EndPoints, 1)[:1]
			b.EndPoints[0].Host, b.EndPoints[0].Port = "127.0.0.2", 9092
			delta := image.NewDelta(img)
			if err := delta.Replay(records.Versioned{Record: &b, Version: 3}); err != nil {
				t.Fatal(err)
			}
			img = delta.Apply(image.Provenance{})
			d.Apply(img, delta)
			start := time.Now()
			if _, err := node.Do(t.Context(), kmsg.NewPtrMetadataRequest()); err == nil || (time.Since(start) == 0) != fenced {
				t.Errorf("fenced %v: %v after %v", fenced, err, time.Since(start))
			}
		}
	})
}
