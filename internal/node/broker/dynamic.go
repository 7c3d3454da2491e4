package broker

import (
	"slices"
	"strconv"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/quorum"
	"weir/internal/node/storage/dirs"
)

// dynamic follows the dynamic configuration of brokers, for what is not a
// property of topics: package replication has taken it already when Apply runs.
// Keys that only the file sets, and those that Weir does not honour, are not
// here; see package config.
type dynamic struct {
	b    *Broker
	told map[string]string // keys without effect that the log was told of, and their values
}

// Apply takes changed TLS settings, listeners, limits of connections and cordoned directories, lets
// the cleaner look at its keys, and warns of what was changed without effect.
func (d dynamic) Apply(img *image.Image, delta *image.Delta) {
	node := strconv.Itoa(int(d.b.o.Node.NodeID))
	changed := delta.ChangedConfigs()
	d.b.warnOfSyncsOff(img, changed, node)
	if !slices.ContainsFunc(changed, func(r image.Resource) bool {
		return r.Type == image.ResourceBroker && (r.Name == "" || r.Name == node)
	}) {
		return
	}
	eff := d.b.eff()
	d.b.security.Reconfigure(eff, d.b.clients, d.warnOnce)
	if d.b.clients != nil {
		d.b.clients.UpdateLimits(eff, d.b.logger)
	}
	d.b.maxSkew.set(quorum.MaxClockSkewMs(eff))
	d.b.configureAccessLog()
	d.b.dirs.SetCordoned(dirs.CordonedOf(eff))
	if d.b.cleaner != nil {
		d.b.cleaner.Wake()
	}
	if d.b.lifecycle != nil {
		d.b.lifecycle.Wake() // heartbeats tell the controller what is cordoned
	}
	d.warn(img.Configs(image.ResourceBroker, ""))
	d.warn(img.Configs(image.ResourceBroker, node))
}

func (d dynamic) warn(values map[string]string) {
	for name, value := range values {
		d.warnOnce(name, value, config.NotTaken(name))
	}
}

func (d dynamic) warnOnce(name, value, why string) {
	if told, ok := d.told[name]; why == "" || ok && told == value {
		return
	}
	d.told[name] = value
	d.b.logger.Warn("a dynamic configuration has no effect", "key", name, "reason", why)
}
