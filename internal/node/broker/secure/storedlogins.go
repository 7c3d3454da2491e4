package secure

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network"
)

// Stored login settings apply to new connections at once, and at a start before clients are accepted. Listeners between
// nodes use only the file, since a node logs in there before it has read the stored values.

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

func (sec *Security) betweenNodes(listener string) bool {
	return listener == sec.o.Node.InterBroker || slices.Contains(sec.o.Node.ControllerListeners, listener)
}

// ApplyStored runs once the broker has caught up, before it accepts clients. Serving with the file's settings instead of
// stored ones could admit a client that was locked out, so that needs the operator's consent.
func (sec *Security) ApplyStored(clients network.Service) error {
	if !sec.o.Static.Bool(config.KeyDynamicSecurity) {
		sec.o.Logger.Warn("stored TLS and SASL configs are ignored", "reason", config.KeyDynamicSecurity+"=false")
	}
	sec.logins.mu.Lock()
	defer sec.logins.mu.Unlock()
	c := sec.o.Config()
	sec.relisten(c, clients)
	sec.logins.final = true
	if err := sec.takeStored(c); err != nil {
		return withRepairHint(err)
	}
	for _, l := range sec.servedListeners(c) {
		open := sec.open.get(l.Name)
		_, inFile := findListener(sec.o.Node.Listeners, l.Name)
		// An added listener that could not be opened stays closed, as it does while the node runs.
		if sec.betweenNodes(l.Name) || open.Name == "" && !inFile {
			continue
		}
		if err := sec.updateLogin(c, l, clients); err != nil {
			return withRepairHint(fmt.Errorf("dynamic configuration of %w", err))
		}
	}
	return nil
}

// updateLogin gives a listener for clients the login settings of a configuration, if it has others.
func (sec *Security) updateLogin(c *config.Effective, l config.Listener, clients network.Service) error {
	open := sec.open.get(l.Name)
	if open.Name != "" && maps.Equal(loginSettings(c, l), open.login) {
		return nil
	}
	bound := cmp.Or(open.Listener, l) // its address may be about to change
	security, err := sec.buildSecurity(c, bound, toServe)
	if err != nil {
		return err
	}
	if open.Name == "" {
		return fmt.Errorf("listener %s cannot be opened; the log has the cause", l)
	}
	return clients.SetSecurity(l.Name, security)
}

// takeStored checks the stored listeners, and loads their stored TLS settings.
func (sec *Security) takeStored(c *config.Effective) error {
	if err := sec.checkStoredListeners(c); err != nil {
		return err
	}
	sec.updateTLS(c)
	return sec.checkStoredTLS()
}

// CheckStored loads the stored keys and login settings that ApplyStored would use. It follows CheckListeners.
func (sec *Security) CheckStored(img *image.Image) []error {
	own := img.Configs(image.ResourceBroker, strconv.Itoa(int(sec.o.Node.NodeID)))
	stored := config.NewEffective(sec.o.Static, img.Configs(image.ResourceBroker, ""), own)
	if err := sec.takeStored(stored); err != nil {
		return []error{withRepairHint(err)}
	}
	var errs []error
	for _, l := range sec.servedListeners(stored) {
		open := sec.open.get(l.Name)
		if open.Name == "" || sec.betweenNodes(l.Name) || open.Protocol == l.Protocol && maps.Equal(loginSettings(stored, l), open.login) {
			continue
		}
		if _, err := sec.buildSecurity(stored, l, toCheck); err != nil {
			errs = append(errs, withRepairHint(fmt.Errorf("dynamic configuration of %w", err)))
		}
	}
	return errs
}

func withRepairHint(err error) error {
	return fmt.Errorf("%w (to start with the TLS and SASL settings of the file alone, add --override %s=false; "+
		"then remove the stored value with kafka-configs --alter --broker ID --delete-config KEY)", err, config.KeyDynamicSecurity)
}

const onlyFromFile = "a listener between nodes takes its login settings only from the configuration file"

// updateLogins applies changed login settings, and warns of those that cannot apply. Validate has refused them, unless
// they were sent to a controller. The caller holds logins.mu.
func (sec *Security) updateLogins(c *config.Effective, clients network.Service, warn func(key, value, why string)) {
	for _, l := range sec.servedListeners(c) {
		open, why := sec.open.get(l.Name), onlyFromFile
		if open.Name == "" || !sec.betweenNodes(l.Name) && (!sec.logins.final || clients == nil) {
			continue
		}
		if !sec.betweenNodes(l.Name) {
			err := sec.updateLogin(c, l, clients)
			if err == nil {
				continue
			}
			why = err.Error()
		}
		settings := loginSettings(c, l)
		for _, key := range changedKeys(settings, open.login) {
			warn("listener.name."+strings.ToLower(l.Name)+"."+key, settings[key], why)
		}
	}
}

// explainMisnamed returns why no listener reads a key that looks like a login setting of l, or "" if that is not so.
func explainMisnamed(key string, l config.Listener) string {
	rest, isOwn := strings.CutPrefix(strings.ToLower(key), "listener.name."+strings.ToLower(l.Name)+".")
	switch {
	case !l.SASL():
		return ""
	case rest == "sasl.jaas.config":
		return "write listener.name.NAME.MECHANISM.sasl.jaas.config, in lower case"
	case isOwn && strings.Contains(rest, "sasl.") && key != strings.ToLower(key):
		return "write it in lower case"
	}
	return ""
}

// refuseMisnamedLogins refuses new values of such keys. The operator would believe that a login is gone.
func (sec *Security) refuseMisnamedLogins(stored, values map[string]string) error {
	for _, key := range changedKeys(stored, values) {
		_, isSet := values[key]
		for _, open := range sec.open.all() {
			if advice := explainMisnamed(key, open.Listener); advice != "" && isSet {
				return refuseReconfiguration(key + " would have no effect; " + advice)
			}
		}
	}
	return nil
}

// refuseIgnoredLogins refuses a change to the login settings of a listener between nodes. The operator would believe
// that a login is gone. A stored value that is ignored already can still be removed.
func (sec *Security) refuseIgnoredLogins(next *config.Effective) error {
	for _, open := range sec.open.all() {
		if !sec.betweenNodes(open.Name) {
			continue
		}
		stored, wanted := loginSettings(sec.o.Config(), open.Listener), loginSettings(next, open.Listener)
		for _, key := range changedKeys(stored, wanted) {
			if wanted[key] != open.login[key] {
				const format = "%s would have no effect on listener %s, because %s"
				return refuseReconfiguration(fmt.Sprintf(format, key, open.Name, onlyFromFile))
			}
		}
	}
	return nil
}

// Validate refuses dynamic values with which a secured listener of this broker would not work, now or after a restart.
func (sec *Security) Validate(values map[string]string, perBroker bool) error {
	img := sec.logins.credentials.images.Image()
	defaults := img.Configs(image.ResourceBroker, "")
	own := img.Configs(image.ResourceBroker, strconv.Itoa(int(sec.o.Node.NodeID)))
	stored := own
	if perBroker {
		own = values
	} else {
		stored, defaults = defaults, values
	}
	next := config.NewEffective(sec.o.Static, defaults, own)
	if err := sec.validateProtocols(next); err != nil {
		return err
	}
	if err := sec.validateTLS(next); err != nil {
		return err
	}
	if err := next.CheckSecurityPlugins(); err != nil {
		return refuseReconfiguration(err.Error())
	}
	if err := cmp.Or(sec.refuseMisnamedLogins(stored, values), sec.refuseIgnoredLogins(next)); err != nil {
		return err
	}
	listening, err := sec.clientListeners(next)
	if err != nil {
		return nil //nolint:nilerr // ValidateOwn has refused a change that causes this
	}
	for _, l := range listening {
		settings := loginSettings(next, l)
		old, _ := findListener(sec.servedListeners(sec.o.Config()), l.Name)
		if sec.betweenNodes(l.Name) || old.Protocol == l.Protocol && maps.Equal(settings, loginSettings(sec.o.Config(), l)) {
			continue
		}
		if err := sec.addLogin(new(network.Security), next, l, toCheck); err != nil {
			if slices.ContainsFunc(slices.Collect(maps.Values(own)), func(v string) bool { return strings.Contains(v, "${") }) {
				// The cause could quote what a config provider has read on this machine.
				sec.o.Logger.Warn("refusing a dynamic configuration", "err", err)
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
