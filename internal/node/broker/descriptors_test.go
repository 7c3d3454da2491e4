package broker_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/node/broker"
	"weir/internal/node/network"
)

func TestConnectionsAreHeldToTheirShareOfDescriptors(t *testing.T) {
	static, node := settings(t, nodeProperties)
	logged := new(logBuffer)
	b, err := broker.Start(t.Context(), broker.Options{
		Static:      static,
		Node:        node,
		FS:          formatted(t, nodeProperties),
		Clock:       clock.System{},
		Loggers:     loggers.New(slog.NewTextHandler(logged, nil), slog.LevelInfo),
		OpenFiles:   100,
		Connections: 8, // half of them for the controller
	})
	if err != nil {
		t.Fatal(err)
	}
	defer stopNode(t, b)
	if !strings.Contains(logged.String(), `raise ulimit -n" logger=broker connections=4 controller=false`) {
		t.Errorf("no warning of so few connections:\n%s", logged)
	}
	var idle []net.Conn
	for range 4 {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", b.Addresses()[0].Port))
		if err != nil {
			t.Fatal(err)
		}
		idle = append(idle, conn)
	}
	ping := func(timeout time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		c := plain(t, b)
		context.AfterFunc(ctx, c.Close) // the handshake ignores ctx
		return c.Ping(ctx)
	}
	if ping(300*time.Millisecond) == nil {
		t.Error("a connection beyond the share was served")
	}
	for _, conn := range idle {
		if err := conn.Close(); err != nil {
			t.Error(err)
		}
	}
	if err := ping(time.Minute); err != nil {
		t.Errorf("after the idle connections closed: %v", err)
	}
}

func TestAllPortsFitTheSockets(t *testing.T) {
	static, node := settings(t, nodeProperties+"\nweir.metrics.listener=127.0.0.1:0\nweir.zookeeper.listener=127.0.0.1:0\n")
	for _, total := range []int{64, 448, 30720, 1 << 19} {
		s := network.DivideSockets(total, static, node, true)
		if min(s.Clients, s.Controller, s.Metrics, s.ZooKeeper, s.Console) < 1 || s.Clients+s.Controller+s.Metrics+s.ZooKeeper+s.Console > total {
			t.Errorf("%d sockets: %+v", total, s)
		}
	}
}
