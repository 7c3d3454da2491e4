package secure

import (
	"errors"
	"fmt"
	"strconv"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// CheckStoredPlugins refuses to serve clients while this broker's dynamic configuration names a class that Weir cannot run without,
// or has a secret that its config provider cannot supply.
func (sec *Security) CheckStoredPlugins(img *image.Image) error {
	id := strconv.Itoa(int(sec.o.Node.NodeID))
	if err := config.CheckPlugins(img.Configs(image.ResourceBroker, id)); err != nil {
		return fmt.Errorf("dynamic configuration of broker %s: %w (start the software that stored it, and run "+
			"kafka-configs --alter --broker %s --delete-config KEY)", id, err, id)
	}
	own := config.NewEffective(sec.o.Static, nil, img.Configs(image.ResourceBroker, id))
	if err := errors.Join(own.CheckReferences(), own.CheckSecurityPlugins()); err != nil && sec.o.Static.Bool(config.KeyDynamicSecurity) {
		return withRepairHint(fmt.Errorf("dynamic configuration of broker %s: %w", id, err))
	}
	return nil
}
