package zookeeper

import (
	"context"
	"errors"
	"fmt"

	"weir/internal/addon/zookeeper/jute"
	"weir/internal/common/base/escape"
)

// handle executes one request and sends its response. An error ends the connection.
func (c *conn) handle(frame []byte) (closed bool, err error) {
	r, err := jute.ParseRequest(frame)
	if err != nil {
		return false, err
	}
	if err := c.refresh(false); err != nil {
		return false, err
	}
	body, code, err := c.execute(r)
	if err != nil {
		return false, err
	}
	zxid := c.snapshot.Zxid()
	switch r.Op {
	case jute.OpAuth, jute.OpSASL, jute.OpSetWatches, jute.OpSetWatches2:
		// These precede watches that are yet to be restored. A later zxid would hide their changes after another reconnect.
		zxid = min(zxid, r.Watches.Zxid)
	default:
	}
	return r.Op == jute.OpClose, c.send(append(jute.AppendHeader(nil, r.Xid, zxid, code), body...))
}

func (c *conn) execute(r jute.Request) (body []byte, code jute.Code, err error) {
	if r.Unsupported {
		c.server.warn("Refused a ZooKeeper request that is not implemented", "client", c.client.Remote, "opcode", int32(r.Op))
		return nil, jute.ErrUnimplemented, nil
	}
	switch r.Op {
	case jute.OpPing, jute.OpClose, jute.OpAuth: // credentials grant nothing, but clients that send them keep working
		return nil, jute.OK, nil
	case jute.OpSASL:
		c.server.warn("Refused SASL on the ZooKeeper listener: remove the Client section from the client's JAAS file",
			"client", c.client.Remote)
		return nil, jute.ErrAuthFailed, nil
	case jute.OpSetWatches, jute.OpSetWatches2:
		// Clients ignore an error code here and would wait forever, so a failure closes the connection.
		return nil, jute.OK, c.watches.restore(r.Watches, c.snapshot, c.writeEvent)
	case jute.OpCreate, jute.OpCreate2, jute.OpSetData, jute.OpDelete, jute.OpCheck, jute.OpMulti:
		return c.executeWrites(r)
	default:
	}
	if !jute.ValidPath(r.Path) {
		return nil, c.refusePath(r.Path), nil
	}
	switch r.Op {
	case jute.OpSync:
		return jute.AppendString(nil, r.Path), jute.OK, c.sync()
	case jute.OpCheckWatches, jute.OpRemoveWatches:
		return nil, c.removeWatches(r), nil
	default:
		body, code = c.read(r)
		return body, code, nil
	}
}

func (c *conn) refusePath(path string) jute.Code {
	c.server.warn("Refused an invalid ZooKeeper path", "client", c.client.Remote, "path", fmt.Sprintf("%.200q", path), "bytes", len(path))
	return jute.ErrBadArguments
}

func (c *conn) read(r jute.Request) ([]byte, jute.Code) {
	stat, exists := c.snapshot.Stat(r.Path)
	if r.Watch && (exists || r.Op == jute.OpExists) {
		w := watch{path: r.Path, children: r.Op == jute.OpGetChildren || r.Op == jute.OpGetChildren2}
		if err := c.watches.add(w, c.snapshot); err != nil {
			c.server.warn("Refused a ZooKeeper watch", "client", c.client.Remote, "path", escape.Text(r.Path), "reason", err)
			return nil, jute.ErrSystem
		}
	}
	if !exists {
		return nil, jute.ErrNoNode
	}
	children := c.snapshot.Children(r.Path)
	if r.Op == jute.OpGetChildren {
		return jute.AppendStrings(nil, children), jute.OK
	}
	data := c.snapshot.Data(r.Path)
	stat.DataLength, stat.NumChildren = int32(len(data)), int32(len(children))
	var body []byte
	switch r.Op {
	case jute.OpGetData:
		body = jute.AppendBytes(nil, data)
	case jute.OpGetChildren2:
		body = jute.AppendStrings(nil, children)
	case jute.OpGetACL:
		body = jute.AppendOpenACL(nil)
	default:
	}
	return jute.AppendStat(body, stat), jute.OK
}

func (c *conn) removeWatches(r jute.Request) jute.Code {
	found := c.watches.find(r.Path, r.WatchType)
	if len(found) == 0 {
		return jute.ErrNoWatcher
	}
	if r.Op == jute.OpRemoveWatches {
		for _, w := range found {
			c.watches.remove(w)
		}
	}
	return jute.OK
}

func (c *conn) sync() error {
	ctx, cancel := context.WithTimeout(c.server.ctx, c.timeout)
	defer cancel()
	if err := c.session.Sync(ctx); err != nil {
		return fmt.Errorf("sync failed: %w", err)
	}
	return c.refresh(true)
}

func (c *conn) executeWrites(r jute.Request) ([]byte, jute.Code, error) {
	results, failure := c.applyWrites(r.Writes)
	var code jute.Code
	if failure != nil && (!errors.As(failure, &code) || code == jute.OK) {
		return nil, jute.OK, fmt.Errorf("the outcome of a write is unknown: %w", failure)
	}
	if err := c.refresh(true); err != nil {
		return nil, jute.OK, err
	}
	switch {
	case failure != nil && r.Op == jute.OpMulti:
		failed := &WriteError{}
		errors.As(failure, &failed)
		return jute.AppendFailedMulti(nil, len(r.Writes), failed.Index, code), jute.OK, nil
	case failure != nil:
		return nil, code, nil
	case r.Op == jute.OpMulti:
		return jute.AppendMulti(nil, r.Writes, results), jute.OK, nil
	}
	return jute.AppendResult(nil, r.Op, results[0]), jute.OK, nil
}

func (c *conn) applyWrites(writes []jute.Write) ([]jute.Result, error) {
	if len(writes) == 0 {
		return nil, nil
	}
	for i, w := range writes {
		path := w.Path
		if w.Sequential {
			path += "0"
		}
		if !jute.ValidPath(path) {
			return nil, &WriteError{Index: i, Err: c.refusePath(w.Path)}
		}
		if w.Restricted {
			c.server.warn("Refused a znode with an ACL, which would not be enforced: use kafka-acls.sh --bootstrap-server",
				"client", c.client.Remote, "path", escape.Text(w.Path))
			return nil, &WriteError{Index: i, Err: jute.ErrInvalidACL}
		}
	}
	ctx, cancel := context.WithTimeout(c.server.ctx, c.timeout)
	defer cancel()
	results, err := c.session.Write(ctx, writes)
	if err != nil {
		return nil, err
	}
	if len(results) != len(writes) {
		return nil, fmt.Errorf("%d results for %d operations", len(results), len(writes))
	}
	for i, w := range writes {
		results[i].Stat.DataLength = int32(len(w.Data))
	}
	return results, nil
}
