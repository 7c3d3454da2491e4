package zookeeper

import (
	"log/slog"
	"net"
	"testing"

	zkserver "weir/internal/addon/zookeeper"
	"weir/internal/addon/zookeeper/discover"
	"weir/internal/addon/zookeeper/view"
	"weir/internal/addon/zookeeper/znodes"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// A broker that starts a new cluster may turn unclean elections on.
func TestHiddenTopicsDoNotMakeAClusterLookNew(t *testing.T) {
	t.Parallel()
	for _, hides := range []bool{false, true} {
		logger := slog.New(slog.DiscardHandler)
		voters := []znodes.Voter{{ID: 9, Endpoints: []image.Endpoint{{Name: "C", Host: "::1", Port: 9093}}}}
		backend := view.New(view.Options{
			ClusterID: uuid.UUID{0: 9}.String(), Clock: clock.System{}, Logger: logger,
			Voters:     func(*image.Image) []znodes.Voter { return voters },
			CaughtUp:   func(int64, int32) bool { return true },
			HasLeader:  func() bool { return true },
			HidesNames: func(*image.Image) bool { return hides },
		})
		delta := image.NewDelta(znodes.NewTree("", "").Image())
		backend.Apply(delta.Apply(image.Provenance{Offset: 1, Epoch: 1}), delta)
		socket, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := zkserver.Serve(socket, zkserver.Options{Backend: backend, Log: logger})
		found, err := discover.Read(t.Context(), discover.Connect{Servers: []string{socket.Addr().String()}})
		server.Close()
		if err != nil || found.Unused == hides {
			t.Errorf("hidden topics %t: got %+v, %v", hides, found, err)
		}
	}
}
