package demo

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"time"

	"weir/internal/ops/console"
	"weir/internal/ops/console/web"
)

// controls are the console's buttons for the nodes.
type controls struct {
	*cluster
	load *load // set before the console starts
}

func listenConsole(o Options, c *controls) (*console.Server, error) {
	logger := slog.New(slog.DiscardHandler) // a log would overwrite the table
	if !o.Screen {
		logger = slog.New(slog.NewTextHandler(o.Out, nil))
	}
	cluster, err := console.ClusterOfTool(strings.Join(c.bootstrap(), ","), "", false, logger)
	if err != nil {
		return nil, err
	}
	options := console.Options{Listen: cmp.Or(o.Console, console.DefaultAddress), FlagPrefix: "console-", Demo: c, Logger: logger}
	s, err := console.Listen(options, cluster)
	if errors.Is(err, syscall.EADDRINUSE) && o.Console == "" {
		options.Listen = "127.0.0.1:0"
		return console.Listen(options, cluster)
	}
	return s, err
}

// Nodes implements web.Demo.
func (c *controls) Nodes() []web.DemoNode {
	var nodes []web.DemoNode
	for _, n := range c.look() {
		nodes = append(nodes, web.DemoNode{
			ID: int32(n.id), PID: n.pid, Frozen: n.state == "frozen", Slow: n.state == "slow", State: n.state,
		})
	}
	return nodes
}

// Control implements web.Demo.
func (c *controls) Control(node int32, action web.DemoAction) error {
	c.load.resetGap()
	switch id := int(node); action {
	case web.Kill:
		return c.kill(id)
	case web.Freeze:
		return c.signal(id, syscall.SIGSTOP, "frozen")
	case web.Slow:
		return c.slowDown(id)
	case web.Thaw, web.Heal:
		return c.resume(id)
	case web.Restart:
		return c.restart(id)
	}
	return fmt.Errorf("%q is not an action of the demo", action)
}

// restart starts a node, after stopping it if it runs. Without a quorum a controlled shutdown cannot finish, so it is cut short.
func (c *cluster) restart(id int) error {
	x, err := c.node(id)
	if err != nil {
		return err
	}
	c.mu.Lock()
	gone := x.gone
	c.mu.Unlock()
	if c.stop(id) == nil { // it fails if the node does not run
		select {
		case <-gone:
		case <-time.After(stopTimeout):
			_ = c.kill(id) // it may have ended by now
		}
	}
	<-gone
	return c.start(id)
}
