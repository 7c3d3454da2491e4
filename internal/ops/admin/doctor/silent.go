package doctor

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"weir/internal/common/base/clock"
	"weir/internal/node/network/peer"
	"weir/internal/ops/admin"
)

// probeFenced tells a silent broker from one whose process has exited, which refuses connections.
// It dials by itself, because a client knows only unfenced brokers.
func (r *reader) probeFenced(ctx context.Context) error {
	var wg sync.WaitGroup
	for i := range r.Brokers {
		b := &r.Brokers[i]
		if b.State != admin.Down || b.Address == "" {
			continue
		}
		wg.Go(func() {
			c := peer.New(peer.Options{
				Node:        b.ID,
				Cluster:     r.ID,
				ClientID:    "weir-doctor",
				Addresses:   func() []string { return []string{b.Address} },
				Security:    peer.Probing(r.protocol()),
				DialTimeout: probeTimeout,
				Clock:       clock.System{},
				Logger:      slog.New(slog.DiscardHandler),
			})
			defer c.Close()
			err := c.Connect(ctx)
			b.Responds = err == nil
			b.Unreachable = peer.KindOf(err) == peer.Timeout || peer.KindOf(err) == peer.Unreachable
		})
	}
	wg.Wait()
	return ctx.Err()
}

// protocol returns the id of the client's security protocol.
func (r *reader) protocol() int16 {
	return map[string]int16{
		"SSL":            peer.ProtocolSSL,
		"SASL_PLAINTEXT": peer.ProtocolSASLPlaintext,
		"SASL_SSL":       peer.ProtocolSASLSSL,
	}[strings.ToUpper(r.Props["security.protocol"])]
}

func (c *Cluster) hasReplicas(broker int32) (found bool) {
	c.EachPartition(func(_ Topic, p Partition) { found = found || slices.Contains(p.Replicas, broker) })
	return found
}

// silenceFix replaces the advice to start a node whose process may still exist.
func silenceFix(id int32) Cure {
	return Cure{What: fmt.Sprintf("check the host and network of node %d; resume or restart its process if it is frozen or gone", id)}
}

func silentBrokers(c *Cluster) []Finding {
	var out []Finding
	for _, b := range c.Brokers {
		if b.Unreachable {
			out = append(out, Finding{
				Severity: Risk,
				Nodes:    []int32{b.ID},
				Title:    fmt.Sprintf("broker %d is fenced and silent", b.ID),
				Why: fmt.Sprintf("%q neither responds nor refuses connections: "+
					"the process is frozen or still starting, or its host is off or cut from the network", b.Address),
				Cures: []Cure{{What: "check the host and its network; the broker rejoins by itself once it responds"}},
			})
		}
	}
	return out
}
