package broker

import (
	"log/slog"

	"weir/internal/base/escape"
	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/quota"
	"weir/internal/quota/clients"
)

// newQuotas returns this node's quotas. They have no limits until a quotaUpdater sets them.
func (b *Broker) newQuotas() *clients.Quotas {
	mutations := quotaWindow(b.o.Static, "controller.quota.window.num", "controller.quota.window.size.seconds")
	return clients.New(b.clock, clientQuotaWindow(b.o.Static), mutations)
}

func clientQuotaWindow(s *config.Static) quota.Window {
	return quotaWindow(s, "quota.window.num", "quota.window.size.seconds")
}

func quotaWindow(s *config.Static, samplesKey, secondsKey string) quota.Window {
	return quota.Window{Samples: int(s.Int(samplesKey)), SampleMs: 1000 * int64(s.Int(secondsKey))}
}

// quotaUpdater copies the client quotas of the image to the node's runtime.
type quotaUpdater struct {
	quotas *clients.Quotas
	logger *slog.Logger
}

// Apply implements quorum.Subscriber.
func (u quotaUpdater) Apply(img *image.Image, d *image.Delta) {
	if !d.ClientQuotasChanged() {
		return
	}
	c := new(clients.Config)
	for q := range img.ClientQuotas().All() {
		if e := q.Entity; e.IP.Present {
			if !setConnectionRate(&c.Addresses, q) {
				u.logger.Warn("ip quota is not enforced: it needs an IP address and the key connection_creation_rate",
					"ip", escape.Text(e.IP.Name), "key", escape.Text(q.Key))
			}
		} else if !setClientLimit(c, q) {
			u.logger.Warn("client quota is not enforced: unknown key",
				"user", escape.Text(e.User.Name), "client", escape.Text(e.ClientID.Name), "key", escape.Text(q.Key))
		}
	}
	u.quotas.Configure(c)
}

func setConnectionRate(a *quota.Addresses, q image.ClientQuota) bool {
	if q.Key != image.QuotaConnectionCreationRate || q.Entity.User.Present || q.Entity.ClientID.Present {
		return false
	}
	if q.Entity.IP.Default {
		a.SetDefault(q.Value)
		return true
	}
	addr, ok := q.Entity.IP.Addr()
	if ok {
		a.Set(addr, q.Value)
	}
	return ok
}

func setClientLimit(c *clients.Config, q image.ClientQuota) bool {
	for kind := range quota.Kinds {
		if kind.String() != q.Key {
			continue
		}
		if c.Limits[kind] == nil {
			c.Limits[kind] = new(quota.Limits)
		}
		user, id := q.Entity.User, q.Entity.ClientID
		c.Limits[kind].Set(quota.Level{User: quotaMatch(user), ID: quotaMatch(id)}, quota.Client{User: user.Name, ID: id.Name}, q.Value)
		return true
	}
	return false
}

func quotaMatch(n image.QuotaName) quota.Match {
	switch {
	case !n.Present:
		return quota.Absent
	case n.Default:
		return quota.Default
	}
	return quota.Named
}
