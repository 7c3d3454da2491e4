package broker

import (
	"context"
	"slices"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/config/inforce"
	"weir/internal/node/api"
)

func (b *Broker) readControllerSettings(ctx context.Context, id int32) (inforce.Node, error) {
	n, err := b.peers.ReadControllerSettings(ctx, id, b.quorum.ControllerAddresses(id))
	if err != nil && ctx.Err() == nil {
		b.logger.Info("cannot read a controller's settings to compare them with the brokers'", "controller", id, "err", err)
	}
	return n, err
}

// collectControllerSettings returns the settings of the dedicated controllers that respond.
func (b *Broker) collectControllerSettings(ctx context.Context, c *api.Call) ([]inforce.Node, error) {
	set, _ := b.metalog.Voters()
	voters := set.Voters()
	nodes := make([]inforce.Node, len(voters))
	clock.All(b.clock, len(voters), len(voters), func(i int) {
		// A fenced broker may have restarted without its broker role.
		if r, combined := b.image().Broker(voters[i].ID); combined && !r.Fenced {
			return
		}
		if n, err := b.readControllerSettings(ctx, voters[i].ID); err == nil && !n.Broker {
			nodes[i] = n
		}
	})
	for i := range nodes {
		nodes[i].Notices = c.VisibleNotices(nodes[i].Notices)
	}
	return slices.DeleteFunc(nodes, func(n inforce.Node) bool { return !n.Controller }), nil
}

// reportTLSNotices is what a dedicated controller tells the brokers, because administrators often cannot reach it.
func (b *Broker) reportTLSNotices(_ context.Context, c *api.Call) ([]notice.Notice, error) {
	return slices.DeleteFunc(c.VisibleNotices(b.notices.Notices()), func(n notice.Notice) bool {
		return n.Kind != notice.CertificateExpiring && n.Kind != notice.TLSReloadFailed
	}), nil
}

func (b *Broker) registeredListeners() inforce.Listeners {
	all := inforce.Listeners{}
	for r := range b.image().Brokers() {
		if r.Fenced {
			continue
		}
		all[r.ID] = map[string]string{}
		for _, e := range r.Endpoints {
			all[r.ID][e.Name] = e.ProtocolName()
		}
	}
	return all
}
