package network

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"weir/internal/base/clock"
	"weir/internal/base/escape"
)

// ownDeletionGrace lets a user who deletes itself receive the response.
const ownDeletionGrace = time.Second

var errRevoked = errors.New("its user was deleted, or its delegation token has ended")

// watchGrant makes the connection close when the credential of its latest login is revoked.
func (c *Conn) watchGrant() {
	c.unwatchGrant()
	if grant := c.session.grant; grant != nil {
		c.stopWatch = context.AfterFunc(grant, c.closeRevoked)
	}
}

func (c *Conn) unwatchGrant() {
	if c.stopWatch != nil {
		c.stopWatch()
		c.stopWatch = nil
	}
}

// closeRevoked cuts a connection that is idle, waits or sends. The session itself refuses every further request.
func (c *Conn) closeRevoked() {
	if c.altersUsers.Load() {
		clock.Sleep(c.life, c.srv.o.Clock, ownDeletionGrace)
	}
	if c.life.Err() == nil {
		c.reportRevoked()
	}
	c.sever(errRevoked)
}

func (c *Conn) reportRevoked() {
	c.srv.loginLog.log(slog.LevelInfo, "Connection closed: its login was revoked",
		"listener", c.listener, "peer", c.RemoteAddr(), "principal", escape.Name(c.Principal().String()))
}
