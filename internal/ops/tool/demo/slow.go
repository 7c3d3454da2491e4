package demo

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"weir/internal/common/base/clock"
)

// A slow node runs for a third of the time. A pause of 0.9 s would get it fenced instead.
const (
	slowPause = 200 * time.Millisecond
	slowRun   = 100 * time.Millisecond
)

// slowDown starves a node of processor time, until it gets another signal or ends.
func (c *cluster) slowDown(id int) error {
	x, err := c.node(id)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if x.process == nil {
		return fmt.Errorf("node %d does not run", id)
	}
	if x.state != "running" {
		return fmt.Errorf("node %d is %s", id, x.state)
	}
	ctx, cancel := context.WithCancel(context.Background())
	x.state, x.endSlowdown = "slow", cancel
	go c.starve(ctx, x)
	return nil
}

// toggleSlow slows a node down, or lets a slow one run at full speed. It returns what it has done.
func (c *cluster) toggleSlow(id int) (did string, err error) {
	x, err := c.node(id)
	if err != nil {
		return "", err
	}
	c.mu.Lock()
	isSlow := x.state == "slow"
	c.mu.Unlock()
	if isSlow {
		return "returned to full speed", c.resume(id)
	}
	return fmt.Sprintf("slowed down; run weir doctor in 10 s, and type w %d to undo this", id), c.slowDown(id)
}

func (c *cluster) starve(ctx context.Context, x *node) {
	for ctx.Err() == nil {
		c.signalWhileSlow(ctx, x, syscall.SIGSTOP)
		clock.Sleep(ctx, clock.System{}, slowPause)
		c.signalWhileSlow(ctx, x, syscall.SIGCONT)
		clock.Sleep(ctx, clock.System{}, slowRun)
	}
}

// signalWhileSlow holds the lock, so that no signal of a slowdown follows the one that ends it.
func (c *cluster) signalWhileSlow(ctx context.Context, x *node, s syscall.Signal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() == nil {
		_ = x.process.Signal(s) // fails only if the process has ended, which ends the slowdown too
	}
}

// endSlowdownLocked may leave the process paused.
func (x *node) endSlowdownLocked() {
	if x.endSlowdown != nil {
		x.endSlowdown()
		x.endSlowdown = nil
	}
}
