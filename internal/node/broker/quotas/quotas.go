// Package quotas turns the client quotas of the image into the limits that package clients enforces.
package quotas

import (
	"log/slog"

	"weir/internal/common/base/escape"
	"weir/internal/node/metadata/image"
	"weir/internal/node/quota"
	"weir/internal/node/quota/clients"
)

// Updater copies the client quotas of the image to the node's runtime.
type Updater struct {
	Quotas *clients.Quotas
	Logger *slog.Logger
}

// Apply implements quorum.Subscriber.
func (u Updater) Apply(img *image.Image, d *image.Delta) {
	if !d.ClientQuotasChanged() {
		return
	}
	c := new(clients.Config)
	for q := range img.ClientQuotas().All() {
		if e := q.Entity; e.IP.Present {
			if !setConnectionRate(&c.Addresses, q) {
				u.Logger.Warn("ip quota is not enforced: it needs an IP address and the key connection_creation_rate",
					"ip", escape.Text(e.IP.Name), "key", escape.Text(q.Key))
			}
		} else if !setClientLimit(c, q) {
			u.Logger.Warn("client quota is not enforced: unknown key",
				"user", escape.Text(e.User.Name), "client", escape.Text(e.ClientID.Name), "key", escape.Text(q.Key))
		}
	}
	u.Quotas.Configure(c)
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
