package broker

import (
	"context"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/service"
	"weir/internal/addon/tier"
	"weir/internal/common/base/clockguard"
	"weir/internal/common/base/limit"
	"weir/internal/common/base/meaning"
	"weir/internal/common/base/notice"
	"weir/internal/common/config"
	"weir/internal/common/config/inforce"
	"weir/internal/common/protocol/logend"
	"weir/internal/common/protocol/reach"
	"weir/internal/common/protocol/software"
	"weir/internal/common/security/acl"
	"weir/internal/common/security/sasl"
	"weir/internal/node/api"
	"weir/internal/node/broker/authorizer"
	"weir/internal/node/broker/observe"
	"weir/internal/node/broker/peers"
	"weir/internal/node/measure/capacity"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/footprint"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/metadata/slowness"
	"weir/internal/node/network"
	"weir/internal/node/storage/salvage"
)

// reports is the table of what a broker's parts report to the tools, in the order of the response. A new report is one entry.
func (b *Broker) reports() []api.Report {
	return []api.Report{
		report(mirror.LinksKey, "The mirror links that this broker runs.", b.mirroring.links.LinkStatus),
		{
			Key: mirror.StatusKey.Name(), Doc: "How the partitions that this broker leads are mirrored.",
			Topics: func(*api.Call) func(*image.Topic) any {
				return func(t *image.Topic) any { return b.mirroring.MirrorStatus(t.ID) }
			},
		},
		obstacleReport(b.collectObstacles),
		b.connectionReport(true),
		callReport(salvage.ReportKey, "Records that this broker truncated as a follower, and where their copies are.",
			func(context.Context, *api.Call) (salvage.Report, error) { return b.replicas.Truncations() }),
		callReport(salvage.DamageKey, "Damage that this broker has found in its logs.",
			func(context.Context, *api.Call) (salvage.DamageReport, error) { return b.replicas.Damage() }),
		report(clockguard.ReportKey, "This broker's wall clock, and whether it deletes by it.", b.clockGuard.Verdict),
		report(limit.ReportKey, "The limits that clients have filled on this broker.", b.limits.Pressures),
		callReport(notice.ReportKey, "What has recently held up clients or removed data on this broker.",
			func(_ context.Context, c *api.Call) ([]notice.Notice, error) {
				return c.VisibleNotices(b.notices.Notices()), nil
			}),
		callReport(footprint.ReportKey, "The memory that topics take, and who created them.",
			func(_ context.Context, c *api.Call) (footprint.Report, error) {
				return c.HideCreators(b.state.partitions.Report(b.image(), b.listVoters())), nil
			}),
		report(tier.StoreKey, "The store of this broker's tiered storage.", func() string { return b.tiering.store }),
		usageReport(b.tiering.usage),
		report(software.ReportKey, "The client libraries that are connected to this broker.", b.countLibraries),
		callReport(inforce.ControllersKey, "The dedicated controllers' settings that concern brokers too.",
			b.collectControllerSettings),
		{Key: config.RegistryURLReport, Doc: "The URL of this broker's schema registry.", Broker: b.reportRegistryURL},
		report(config.RegistryServerReport, "The Server header of this broker's schema registry.", b.registryServer),
		report(service.DeletedKey, "Whether this broker serves the schemas of a deleted topic.", func() bool {
			return b.registry != nil && b.registry.WasDeleted()
		}),
		callReport(registry.HealthKey, "What impairs this broker's schema registry.", b.reportRegistryHealth),
		report(inforce.ListenersKey, "The listeners that the unfenced brokers have registered.", b.registeredListeners),
		report(sasl.OAuthKey, "This broker's OAuth logins, and who ignores ACLs for groups.", b.describeOAuth),
		b.loginsReport(),
		report(drain.ReportKey, "The drained brokers, and the nodes that would ignore a drain.", func() drain.Report {
			return drain.Describe(b.image(), b.listVoters())
		}),
		report(slowness.ReportKey, "How long this broker waits for each follower.", b.watchdog.Slowness),
		{
			Key: meaning.ReportTraffic, Doc: "The clients that cause this broker's load.",
			Broker: func(_ context.Context, c *api.Call) (any, error) { return c.DescribeTraffic(b.traffic) },
		},
		{
			Key: meaning.ReportTopicUse, Doc: "Who has last written and read the topic on this broker.",
			Topics: func(c *api.Call) func(*image.Topic) any { return c.DescribeTopicUse(b.traffic) },
		},
		callReport(capacity.ReportKey, "When this broker's disks will be full, and which topics fill them.",
			func(_ context.Context, c *api.Call) (capacity.Report, error) {
				return c.HideTopics(b.replicas.ForecastDisks()), nil
			}),
		{
			Key: meaning.ReportProducers, Doc: "The topic's open transactions and producer ids on this broker.",
			Topics: func(c *api.Call) func(*image.Topic) any {
				return c.ReportProducers(b.image(), b.replicas, b.o.Node.NodeID)
			},
		},
		{
			Key: meaning.ReportCleanupSuspended, Doc: "Whether an invalid setting has stopped the topic's cleanup.",
			Topics: func(*api.Call) func(*image.Topic) any {
				resolve := observe.NewTopicResolver(b.image(), b.eff())
				return func(t *image.Topic) any { return resolve(t.Name).CleanupSuspended }
			},
		},
	}
}

func (b *Broker) loginsReport() api.Report {
	return callReport(acl.LoginsKey, "As whom this node and the dedicated controllers act at other nodes.",
		func(ctx context.Context, _ *api.Call) (acl.NodeLogins, error) {
			return b.peers.ReportLogins(ctx, b.listVoters(), b.quorum.ControllerAddresses), nil
		})
}

func (b *Broker) describeOAuth() sasl.OAuthStatus {
	status := authorizer.DescribeGroupACLs(b.image(), b.listVoters())
	status.Listeners = b.security.OAuthListeners()
	return status
}

func (b *Broker) countLibraries() software.Connections {
	if server, ok := b.clients.(*network.Server); ok { // a simulated node has no sockets
		return server.CountLibraries()
	}
	return nil
}

// controllerReports is what controller listeners serve.
func (b *Broker) controllerReports() []api.Report {
	table := []api.Report{
		obstacleReport(b.peers.FindObstacles), usageReport(func() []tier.Usage { return nil }),
		b.connectionReport(false),
	}
	if !b.o.Node.Broker {
		const doc = "What is wrong with this controller's TLS files."
		return append(table, b.loginsReport(), callReport(notice.ReportKey, doc, b.reportTLSNotices))
	}
	for _, r := range b.reports() {
		if r.Key == salvage.ReportKey.Name() || r.Key == salvage.DamageKey.Name() {
			table = append(table, r)
		}
	}
	return table
}

// connectionReport must not relay on a controller listener, where the relayed requests arrive.
func (b *Broker) connectionReport(relay bool) api.Report {
	return api.Report{
		Key: reach.Key, Doc: "Whether this node can open new connections to other nodes.",
		Broker: func(ctx context.Context, _ *api.Call) (any, error) {
			q := peers.Quorum{Voters: b.listVoters(), Addresses: b.quorum.ControllerAddresses}
			if b.kraftVersion() > 0 { // only a dynamic quorum searches for its voters
				q.Bootstrap = b.transport.Bootstrap()
			}
			return b.peers.TryConnections(ctx, q, relay), nil
		},
	}
}

func obstacleReport(find func(context.Context) []logend.Obstacle) api.Report {
	return api.Report{
		Key: logend.ObstaclesKey, Doc: "Why controllers cannot ask brokers for their log ends.",
		Broker: func(ctx context.Context, _ *api.Call) (any, error) { return find(ctx), nil },
	}
}

func usageReport(usage func() []tier.Usage) api.Report {
	const doc = "How the partitions that this broker leads use remote storage."
	return api.Report{Key: tier.UsageKey.Name(), Doc: doc, Topics: func(*api.Call) func(*image.Topic) any {
		byTopic := map[string][]tier.Usage{}
		for _, u := range usage() {
			byTopic[u.Topic] = append(byTopic[u.Topic], u)
		}
		return func(t *image.Topic) any { return byTopic[t.Name] }
	}}
}

func report[T any](key meaning.Report[T], doc string, read func() T) api.Report {
	return callReport(key, doc, func(context.Context, *api.Call) (T, error) { return read(), nil })
}

// callReport is report for a value that depends on the caller, or that may be unavailable.
func callReport[T any](key meaning.Report[T], doc string, read func(context.Context, *api.Call) (T, error)) api.Report {
	untyped := func(ctx context.Context, c *api.Call) (any, error) { return read(ctx, c) }
	return api.Report{Key: key.Name(), Doc: doc, Broker: untyped}
}
