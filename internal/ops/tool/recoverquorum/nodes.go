package recoverquorum

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"
)

const dialTimeout = 2 * time.Second

// listener is an address of another node.
type listener struct {
	node    string
	address string
}

// otherListeners lists the addresses of the other voters, controllers and brokers that the configuration and the metadata name.
func (r *recovery) otherListeners() []listener {
	var out []listener
	add := func(id int32, host string, port uint16) {
		if id != r.Node.NodeID && host != "" {
			out = append(out, listener{fmt.Sprintf("node %d", id), net.JoinHostPort(host, strconv.Itoa(int(port)))})
		}
	}
	for _, v := range r.Node.QuorumVoters {
		add(v.ID, v.Host, uint16(v.Port))
	}
	for _, v := range r.source.Voters.Voters() {
		for _, e := range v.Endpoints {
			add(v.ID, e.Host, e.Port)
		}
	}
	for c := range r.source.Image.Controllers() {
		for _, e := range c.Endpoints {
			add(c.ID, e.Host, e.Port)
		}
	}
	for b := range r.source.Image.Brokers() {
		for _, e := range b.Endpoints {
			add(b.ID, e.Host, e.Port)
		}
	}
	for _, a := range r.Node.QuorumBootstrap { // after a change of addresses, the metadata may have only the old ones
		out = append(out, listener{"a bootstrap server", a.String()})
	}
	slices.SortStableFunc(out, func(a, b listener) int { return cmp.Compare(a.address, b.address) })
	return slices.CompactFunc(out, func(a, b listener) bool { return a.address == b.address })
}

// findRunningNodes returns the listeners that accept a connection. It sends no request: a node that is starting, frozen or behind TLS
// would not respond, and is running all the same.
func (r *recovery) findRunningNodes(ctx context.Context) []listener {
	all := r.otherListeners()
	open := make([]bool, len(all))
	var dials sync.WaitGroup
	for i, l := range all {
		dials.Go(func() {
			dialer := net.Dialer{Timeout: dialTimeout}
			if conn, err := dialer.DialContext(ctx, "tcp", l.address); err == nil {
				open[i] = true
				_ = conn.Close() // nothing was written
			}
		})
	}
	dials.Wait()
	var running []listener
	for i, l := range all {
		if open[i] {
			running = append(running, l)
		}
	}
	return running
}
