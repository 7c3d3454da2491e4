package network

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
)

// ownDeletionGrace lets a user who deletes itself receive the response.
const ownDeletionGrace = time.Second

var errRevoked = errors.New("its user, password, mechanism or delegation token is no longer valid")

// watchGrant makes the connection close when the credential or the mechanism of its latest login is revoked.
func (c *Conn) watchGrant() {
	c.unwatchGrant()
	for _, grant := range []context.Context{c.session.grant, c.security.MechanismGrants[c.session.mechanism]} {
		if grant != nil {
			c.stopWatches = append(c.stopWatches, context.AfterFunc(grant, c.closeRevoked))
		}
	}
}

func (c *Conn) unwatchGrant() {
	for _, stop := range c.stopWatches {
		stop()
	}
	c.stopWatches = nil
}

// closeRevoked cuts a connection that is idle, waits or sends. The session itself refuses every further request
// of a revoked credential.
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
