package broker

import (
	"fmt"
	"log/slog"
	"strconv"

	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
)

// unenforced warns of the ACLs and quotas in the cluster's metadata: at start, and when their number changes.
type unenforced struct {
	logger *slog.Logger
	acls   int
	quotas int
}

// Apply implements quorum.Subscriber.
func (u *unenforced) Apply(img *image.Image, d *image.Delta) {
	if !d.KeptChanged() {
		return
	}
	acls, quotas := 0, 0
	for v := range img.Kept {
		switch v.Record.(type) {
		case *records.AccessControlEntryRecord:
			acls++
		case *records.ClientQuotaRecord:
			quotas++
		}
	}
	if acls+quotas > 0 && (acls != u.acls || quotas != u.quotas) {
		u.logger.Warn("stored ACLs and client quotas are not enforced by this node", "acls", acls, "quotas", quotas)
	}
	u.acls, u.quotas = acls, quotas
}

// checkStoredPlugins refuses to serve clients while this broker's dynamic configuration names a class that Weir cannot run without.
func (b *Broker) checkStoredPlugins(img *image.Image) error {
	id := strconv.Itoa(int(b.o.Node.NodeID))
	if err := config.CheckPlugins(img.Configs(image.ResourceBroker, id)); err != nil {
		return fmt.Errorf("dynamic configuration of broker %s: %w (start the software that stored it, and run "+
			"kafka-configs --alter --broker %s --delete-config KEY)", id, err, id)
	}
	return nil
}
