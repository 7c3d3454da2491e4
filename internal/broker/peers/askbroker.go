package broker

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/base/loggers"
	"weir/internal/metadata/image"
	"weir/internal/network/peer"
)

// askBroker implements quorum.Options.AskBroker. Unclean recovery is rare, so each request has its own connection.
func (b *Broker) askBroker(to *image.Broker, req kmsg.Request, done func(kmsg.Response, error)) {
	timeout := ms(b.o.Static.Long("broker.session.timeout.ms"))
	routes := b.requestRoutes(b.quorum.Images().Image(), to)
	c := peer.New(peer.Options{
		Node:        to.ID,
		ClientID:    "controller-" + strconv.Itoa(int(b.o.Node.NodeID)) + "-recovery",
		Routes:      func() []peer.Route { return routes },
		Failures:    b.peers.brokers.failures,
		DialTimeout: timeout / 4,
		Clock:       b.clock,
		Logger:      b.log(loggers.Peer),
	})
	go func() {
		ctx, cancel := clock.WithTimeout(context.Background(), b.clock, timeout)
		defer cancel()
		defer c.Close()
		done(c.Do(ctx, req))
	}()
}
