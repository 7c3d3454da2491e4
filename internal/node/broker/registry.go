package broker

import (
	"context"
	"fmt"
	"net/http"

	"weir/internal/addon/registry/checker"
	"weir/internal/addon/registry/service"
	"weir/internal/common/base/loggers"
	"weir/internal/node/api"
	"weir/internal/node/coordinator"
)

func (b *Broker) openRegistry() { b.registry = b.newRegistry() }

func (b *Broker) newRegistry() *service.Service {
	logger, clientID := b.log(loggers.Coordinator), fmt.Sprintf("broker-%d-schema-registry", b.o.Node.NodeID)
	topic := api.NewCoordinated(nil, api.RegistryTopic(b.o.Static, service.TopicConfigs()))
	return service.New(service.Options{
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

// openSchemaChecker gives a broker without a registry a reader of its topic, which runs once a topic needs it.
func (b *Broker) openSchemaChecker() {
	o := checker.Options{
		Registry: b.registry, Count: b.traffic.CountOffence, Clock: b.clock,
		Logger: b.log(loggers.Coordinator),
	}
	if b.registry == nil {
		reader := b.newRegistry()
		o.Registry, o.Follow = reader, reader.Follow
	}
	b.schemaChecker = checker.New(o)
}

func (b *Broker) runSchemaChecker(ctx context.Context) error {
	return b.runOnceCaughtUp(ctx, b.schemaChecker.Run)
}

func (b *Broker) reportRegistryURL(_ context.Context, c *api.Call) (any, error) {
	if b.registry == nil {
		return "", nil
	}
	return b.registry.AdvertisedURL(b.RegistryURL(), c.Conn.Listener())
}
