package liveness

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/detector"
	"weir/internal/node/metadata/kraft"
)

// remoteQuorum is led by another node.
type remoteQuorum struct{ Quorum }

func (remoteQuorum) Leader() kraft.LeaderAndEpoch   { return kraft.LeaderAndEpoch{ID: 2, Epoch: 1} }
func (remoteQuorum) Active() bool                   { return false }
func (remoteQuorum) LeaderChanged() <-chan struct{} { return nil }

// The controller has its own rights, so it may well read this broker's settings and fence it early.
func TestBrokerThatMayNotReadTheControllersSettingsMayBeFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var wasDenied atomic.Bool
		m := NewMonitor(MonitorOptions{
			NodeID: 1, Timing: detector.DefaultTiming(), Heartbeat: func() {},
			Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler),
			Ask: func(context.Context, detector.Probe, kmsg.Request) (kmsg.Response, error) {
				wasDenied.Store(true)
				denied := kmsg.DescribeConfigsResponseResource{ErrorCode: kerr.ClusterAuthorizationFailed.Code}
				return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{denied}}, nil
			},
		})
		go m.Run(t.Context(), remoteQuorum{})
		time.Sleep(time.Second)
		if !wasDenied.Load() || !m.MayBeFenced() {
			t.Errorf("denied: %t; may be fenced: %t", wasDenied.Load(), m.MayBeFenced())
		}
	})
}
