package peers

import (
	"context"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/peer"
)

// AskBroker implements quorum.Options.AskBroker. Unclean recovery is rare, so each request has its own connection.
func (d *Dialer) AskBroker(to *image.Broker, req kmsg.Request, done func(kmsg.Response, error)) {
	c := d.connectForRecovery(to)
	clock.Go(d.o.Clock, func() {
		ctx, cancel := clock.WithTimeout(context.Background(), d.o.Clock, d.sessionTimeout())
		defer cancel()
		defer c.Close()
		done(c.Do(ctx, req))
	})
}

func (d *Dialer) connectForRecovery(to *image.Broker) *peer.Client {
	routes := d.requestRoutes(d.o.Image(), to)
	return d.newClient(peer.Options{
		Node:        to.ID,
		ClientID:    "controller-" + strconv.Itoa(int(d.o.Node.NodeID)) + "-recovery",
		Routes:      func() []peer.Route { return routes },
		Failures:    d.brokers.Failures,
		DialTimeout: d.sessionTimeout() / 4,
	})
}

func (d *Dialer) sessionTimeout() time.Duration {
	return clock.Duration(d.o.Static.Long("broker.session.timeout.ms"), time.Millisecond)
}
