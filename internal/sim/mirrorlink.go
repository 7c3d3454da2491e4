package sim

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"weir/internal/mirror/source"
)

const basePort = 9000 // plus the node's id

// foreign returns the id under which a node of the other cluster appears in a cluster's lanes and routes.
func foreign(id int32) int32 { return -1000 - id }

// sourceConn is one connection from a broker to a broker of the other cluster.
type sourceConn struct {
	from, to *node
	key      laneKey
	run      int // the remote process, once a request has reached it
	broken   bool
}

// dialSource is the source.Dialer of a broker.
func (n *node) dialSource(_ context.Context, to source.Endpoint) (source.Conn, error) {
	other := n.w.side.other
	host, port, err := net.SplitHostPort(to.Address)
	number, portErr := strconv.Atoi(port)
	if err != nil || portErr != nil || host != other.name {
		return nil, fmt.Errorf("%s is no address of the other cluster", to.Address)
	}
	c := &sourceConn{from: n, to: other.w.node(int32(number - basePort))}
	// Lanes are never deleted, so a closed connection's is used again.
	i := slices.IndexFunc(n.mirroring.conns, func(old *sourceConn) bool { return old.broken })
	if i < 0 {
		i, n.mirroring.conns = len(n.mirroring.conns), append(n.mirroring.conns, nil)
	}
	c.key, n.mirroring.conns[i] = laneKey{foreign(n.id), c.to.id, "mirror-" + strconv.Itoa(i)}, c
	return c, nil
}

// Do implements source.Conn.
func (c *sourceConn) Do(ctx context.Context, req kmsg.Request) (res kmsg.Response, err error) {
	n, asked := c.from, req.GetVersion()
	version := c.MaxVersion(kmsg.Key(req.Key()))
	if c.broken || version < 0 {
		return nil, errCut
	}
	if asked > 0 {
		version = min(version, asked)
	}
	req.SetVersion(version)
	sent := overWire(req)
	req.SetVersion(asked)
	done, run := false, n.run
	if !n.cut && !n.w.side.severed {
		c.to.w.ask(c.key, func(_ *node, reply func(any)) { c.deliver(sent, reply) }, func(got any, failed error) {
			res, _ = got.(kmsg.Response)
			if err, done = failed, true; n.run == run {
				n.w.touch(n)
			}
		})
	}
	n.tasks.Until(func() bool { return done || c.broken || ctx.Err() != nil })
	if res == nil {
		c.Close()
		return nil, cmp.Or(context.Cause(ctx), err, errCut)
	}
	return res, nil
}

// deliver serves a request, and strips its response of what the version lacks.
func (c *sourceConn) deliver(req kmsg.Request, reply func(any)) {
	if c.run != 0 && c.run != c.to.run || !c.to.mirroring.listens {
		reply(nil)
		return
	}
	c.run = c.to.run
	c.to.tasks.Go(func() {
		res := c.to.handle(req)
		if res != nil && req.Key() != int16(kmsg.Fetch) {
			res.SetVersion(req.GetVersion())
			got := req.ResponseKind()
			c.to.w.must(got.ReadFrom(res.AppendTo(nil)))
			res = got
		}
		reply(res)
	})
}

// MaxVersion implements source.Conn.
func (c *sourceConn) MaxVersion(key kmsg.Key) int16 {
	newest := key.Request().MaxVersion()
	if versions := c.to.w.side.versions; versions != nil {
		old, _ := versions.LookupMaxKeyVersion(int16(key))
		return min(old, newest)
	}
	return newest
}

// Close implements source.Conn.
func (c *sourceConn) Close() {
	if !c.broken {
		c.broken = true
		c.to.w.cut(c.key, errCut)
	}
}

// versionsOf returns the API versions of an old release, or nil for the newest.
func versionsOf(release string) *kversion.Versions {
	if release == "" {
		return nil
	}
	return kversion.FromString(release)
}

// disturbLink cuts or slows the connections that this cluster's brokers open to the other, for one of them or all.
func (s *side) disturbLink() {
	w, remote := s.w, s.other.w
	if w.healed {
		return
	}
	w.after(w.between(200, 1200), s.disturbLink)
	if w.check.meta.image.Mirrors().NumActive() == 0 {
		return
	}
	w.count.LinkCuts++
	from, to, d, how := oneOf(w.random(), w.anyNode(), nil), oneOf(w.random(), remote.anyNode(), nil), w.between(20, 900), w.random().IntN(4)
	for _, a := range w.nodes {
		for _, b := range remote.nodes {
			out, back := route{from: foreign(a.id), to: b.id}, route{from: b.id, to: foreign(a.id)}
			switch {
			case from != nil && a != from || to != nil && b != to:
			case how == 0:
				remote.slow[back] = w.between(20, 80)
				w.after(d, func() { delete(remote.slow, back) })
			case how == 1:
				remote.block(back, d)
			default:
				remote.block(out, d)
			}
		}
	}
}
