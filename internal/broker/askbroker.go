package broker

import (
	"context"
	"net"
	"slices"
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
	addresses := ownAddresses(b.quorum.Images().Image(), to, b.o.Node.InterBroker)
	c := peer.New(peer.Options{
		Node:        to.ID,
		ClientID:    "controller-" + strconv.Itoa(int(b.o.Node.NodeID)) + "-recovery",
		Addresses:   func() []string { return addresses },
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

// ownAddresses lists a broker's plaintext addresses, the preferred listener's first: a dedicated controller may not know which
// one brokers use. An address that another broker advertises too, such as localhost:9092, could reach the wrong log and is left out.
func ownAddresses(img *image.Image, of *image.Broker, preferred string) []string {
	var others, out []string
	for b := range img.Brokers() {
		if b.ID != of.ID && !b.Fenced {
			others = append(others, everyAddress(b)...)
		}
	}
	for _, e := range of.Endpoints {
		switch address := net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))); {
		case e.Protocol != 0 || slices.Contains(others, address):
		case e.Name == preferred:
			out = slices.Insert(out, 0, address)
		default:
			out = append(out, address)
		}
	}
	return out
}
