package broker

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/network"
)

// As in Kafka, a running listener keeps its login settings. Stored ones apply when it is added, and at the next start before
// clients are accepted. Listeners between nodes use only the file, since a node logs in there before it has read the stored values.

// loginSettings returns those of a listener's settings that decide who logs in, and for how long.
func loginSettings(c *config.Effective, l config.Listener) map[string]string {
	settings := c.ForListener(l.Name)
	maps.DeleteFunc(settings, func(key, _ string) bool {
		if l.SASL() {
			return !strings.Contains(key, "sasl.") && !strings.HasSuffix(key, keyReauth)
		}
		return !l.TLS() || key != keyMappingRules
	})
	return settings
}

// changedKeys returns the keys whose values differ, sorted.
func changedKeys(a, b map[string]string) []string {
	var keys []string
	for _, key := range slices.Concat(slices.Collect(maps.Keys(a)), slices.Collect(maps.Keys(b))) {
		if a[key] != b[key] {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

func (b *Broker) betweenNodes(listener string) bool {
	return listener == b.o.Node.InterBroker || slices.Contains(b.o.Node.ControllerListeners, listener)
}

// applyStoredSecurity runs once the broker has caught up, before it accepts clients. Serving with the file's settings instead of
// stored ones could admit a client that was locked out, so that needs the operator's consent.
func (b *Broker) applyStoredSecurity() error {
	if !b.o.Static.Bool(config.KeyDynamicSecurity) {
		b.logger.Warn("stored TLS and SASL configs are ignored", "reason", config.KeyDynamicSecurity+"=false")
	}
	if err := b.checkStoredTLS(); err != nil {
		return withRepairHint(err)
	}
	b.logins.mu.Lock()
	defer b.logins.mu.Unlock()
	b.logins.final = true
	c := b.eff()
	for _, name := range b.clients.Listeners() {
		l, _ := findListener(b.servedListeners(c), name)
		if b.betweenNodes(name) || maps.Equal(loginSettings(c, l), b.logins.inUse[name]) {
			continue
		}
		security, err := b.listenerSecurity(c, l)
		if err == nil {
			err = b.clients.SetSecurity(name, security)
		}
		if err != nil {
			return withRepairHint(fmt.Errorf("dynamic configuration of %w", err))
		}
	}
	return nil
}

func withRepairHint(err error) error {
	return fmt.Errorf("%w (to start with the TLS and SASL settings of the file alone, add --override %s=false; "+
		"then remove the stored value with kafka-configs --alter --broker ID --delete-config KEY)", err, config.KeyDynamicSecurity)
}

// warnOfLoginChanges logs the login settings that differ from those in use. The caller holds logins.mu.
func (d dynamic) warnOfLoginChanges(c *config.Effective) {
	open := slices.Clone(d.b.o.Node.ControllerListeners)
	if d.b.clients != nil {
		open = append(open, d.b.clients.Listeners()...)
	}
	for _, name := range open {
		why := "the listener keeps its login settings until the broker restarts"
		if d.b.betweenNodes(name) {
			why = "a listener between nodes takes its login settings only from the configuration file"
		} else if !d.b.logins.final {
			continue
		}
		l, _ := findListener(d.b.servedListeners(c), name)
		settings := loginSettings(c, l)
		for _, key := range changedKeys(settings, d.b.logins.inUse[name]) {
			full := "listener.name." + strings.ToLower(name) + "." + key
			d.warnOnce(full, settings[key], why)
		}
	}
}

// validateSecurity refuses dynamic values with which a secured listener of this broker would not work, now or after a restart.
func (b *Broker) validateSecurity(values map[string]string, perBroker bool) error {
	img := b.quorum.Images().Image()
	defaults, own := img.Configs(image.ResourceBroker, ""), values
	if !perBroker {
		defaults, own = values, img.Configs(image.ResourceBroker, strconv.Itoa(int(b.o.Node.NodeID)))
	}
	next := config.NewEffective(b.o.Static, defaults, own)
	if err := b.validateTLS(next); err != nil {
		return err
	}
	if err := next.CheckSecurityPlugins(); err != nil {
		return refuseReconfiguration(err.Error())
	}
	listening, err := next.Listening()
	if err != nil {
		return nil //nolint:nilerr // ValidateOwn has refused a change that causes this
	}
	for _, l := range listening.DataListeners() {
		settings := loginSettings(next, l)
		_, exists := findListener(b.servedListeners(b.eff()), l.Name)
		if b.betweenNodes(l.Name) || exists && maps.Equal(settings, loginSettings(b.eff(), l)) {
			continue
		}
		if err := b.addLogin(new(network.Security), next, l); err != nil {
			if slices.ContainsFunc(slices.Collect(maps.Values(own)), func(v string) bool { return strings.Contains(v, "${") }) {
				// The cause could quote what a config provider has read on this machine.
				b.logger.Warn("refusing a dynamic configuration", "err", err)
				err = fmt.Errorf("listener %s: its login settings do not work; the broker's log has the cause", l.Name)
			}
			return refuseReconfiguration(err.Error())
		}
	}
	return nil
}

// refuseReconfiguration wraps the cause as Kafka does.
func refuseReconfiguration(cause string) error {
	return &config.Invalid{Request: true, Message: "Invalid value org.apache.kafka.common.config.ConfigException: " + cause +
		" for configuration Invalid dynamic configuration"}
}
