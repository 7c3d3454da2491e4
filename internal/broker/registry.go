package broker

import (
	"context"
	"fmt"
	"net/http"

	"weir/internal/api"
	"weir/internal/base/loggers"
	"weir/internal/coordinator"
	"weir/internal/registry/service"
)

func (b *Broker) openRegistry() {
	logger, clientID := b.log(loggers.Coordinator), fmt.Sprintf("broker-%d-schema-registry", b.o.Node.NodeID)
	topic := api.NewCoordinated(nil, api.RegistryTopic(b.o.Static, service.TopicConfigs()))
	b.registry = service.New(service.Options{
		NodeID: b.o.Node.NodeID, InterBroker: b.o.Node.InterBroker, Images: b.quorum.Images(), Controller: b.quorum,
		Groups: b.groups, Replica: b.replicas.Replica, Config: b.eff, Buffers: b.buffers, Clock: b.clock, Logger: logger,
		CreateTopic: func() { topic.CreateTopic(b.clock, b.quorum.Images(), b.quorum, logger) },
		Connect:     func(node int32) coordinator.Node { return b.connectCoordinator(node, clientID) },
		RoundTrip:   func(r *http.Request) (*http.Response, error) { return b.registryPort.RoundTrip(r) },
	})
}

func (b *Broker) runRegistry(ctx context.Context) error {
	return b.runOnceCaughtUp(ctx, b.registry.Run)
}

func (b *Broker) reportRegistryURL(_ context.Context, c *api.Call) (any, error) {
	if b.registry == nil {
		return "", nil
	}
	return b.registry.AdvertisedURL(b.RegistryURL(), c.Conn.Listener())
}
