package broker

import (
	"context"
	"time"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/rest"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/node/api"
	"weir/internal/node/broker/registryport"
)

func (b *Broker) bindRegistry() error {
	address, err := b.o.Static.RegistryListener()
	if err != nil {
		return err
	}
	o := registryport.Options{
		Address: *address, Choice: registryport.ReadChoice(b.o.Static, b.o.Node), Listeners: b.security, Hosts: b.advertisedHosts,
		Handler: rest.New(b.registry).Serve, Logger: b.log(loggers.Network), Limits: b.limits, MaxConnections: b.sockets().Registry,
		Changes: b.adminLog(), AccessLog: b.accessLog,
	}
	if dirs := b.dirs.Dirs(); len(dirs) > 0 { // unrelated containers have the same cluster id
		o.Server = "weir (" + dirs[0].ID.String() + ")"
	}
	if b.authorizer != nil {
		o.Authorizer = b.authorizer
	}
	b.registryPort, err = registryport.Bind(o)
	return err
}

// checkRegistryPort needs the listeners that checkSecurity builds. If some are missing, that has failed or was out of scope.
func (b *Broker) checkRegistryPort(Scope) []error {
	listeners := b.security.ClientListeners()
	if len(listeners) < len(b.o.Node.DataListeners()) {
		return nil
	}
	_, err := registryport.Choose(registryport.ReadChoice(b.o.Static, b.o.Node), listeners)
	return []error{err}
}

func (b *Broker) closeRegistryPort(ctx context.Context, _ ending) error {
	if b.registryPort == nil {
		return nil
	}
	return b.registryPort.Close(ctx)
}

// RegistryURL returns where the schema registry listens, or "" if it is off.
func (b *Broker) RegistryURL() string {
	if b.registryPort == nil {
		return ""
	}
	return b.registryPort.URL()
}

func (b *Broker) advertisedHosts(listener string) (hosts []string) {
	for broker := range b.image().Brokers() {
		if e, ok := broker.Endpoint(listener); ok {
			hosts = append(hosts, e.Host)
		}
	}
	return hosts
}

func (b *Broker) registryServer() string {
	if b.registryPort == nil {
		return ""
	}
	return b.registryPort.Server()
}

// registryAuditTime is how long one report may parse stored schemas.
const registryAuditTime = 2 * time.Second

func (b *Broker) reportRegistryHealth(ctx context.Context, c *api.Call) (registry.Health, error) {
	if b.registryPort == nil {
		return registry.Health{}, nil
	}
	status := b.registry.Status()
	health := b.registryPort.Health(status)
	if !status.Loaded {
		return health, nil
	}
	state, err := b.registry.State(ctx)
	if err != nil {
		return health, err
	}
	ctx, cancel := clock.WithTimeout(ctx, b.clock, registryAuditTime)
	defer cancel()
	b.schemaAudit.Audit(ctx, state, b.registryPort.AccessOf(c.Subject()), &health)
	return health, nil
}
