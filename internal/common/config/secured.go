package config

import (
	"slices"
	"strings"
)

// tlsPlugin is a key that can put Java code in charge of TLS, with the values that name what Java has built in.
type tlsPlugin struct {
	key     string
	builtIn []string
}

func tlsPlugins() []tlsPlugin {
	return []tlsPlugin{
		{"ssl.engine.factory.class", []string{"org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"}},
		{"ssl.provider", []string{"SunJSSE"}},
		{"ssl.keymanager.algorithm", []string{"SunX509", "NewSunX509", "PKIX"}},
		{"ssl.trustmanager.algorithm", []string{"PKIX", "SunPKIX", "SunX509", "X509", "X.509"}},
	}
}

// tlsPluginRefusal returns why TLS cannot work as the value asks, or "".
func tlsPluginRefusal(key, value string) string {
	value = strings.TrimSpace(value)
	for _, p := range tlsPlugins() {
		if p.key == key && value != "" && !slices.ContainsFunc(p.builtIn, func(name string) bool { return strings.EqualFold(name, value) }) {
			return "Weir runs no Java classes, so its checks of certificates would not apply; remove the setting to use Weir's own TLS"
		}
	}
	return ""
}

// listenerKey returns the name under which a key is set for a listener: with its prefix, or else without.
func (s *Static) listenerKey(listener, key string) string {
	prefixed := listenerPrefix + strings.ToLower(listener) + "." + key
	if _, ok := s.settings[prefixed]; ok {
		return prefixed
	}
	return key
}

// nodeSecurityPlugins refuses the plugins that a secured listener would use. Package login checks the SASL classes.
func (s *Static) nodeSecurityPlugins(n *Node) error {
	if s.offline || len(n.ControllerListeners) == 0 {
		return nil
	}
	for _, l := range append(slices.Clone(n.Listeners), Listener{Name: n.ControllerListeners[0], Protocol: n.ControllerProtocol}) {
		if key := s.listenerKey(l.Name, "security.providers"); (l.TLS() || l.SASL()) && Trim(s.settings[key].value) != "" {
			return s.errorAt(key, "Weir runs no Java classes, so listener "+l.Name+" would not use these providers; remove the setting")
		}
		for _, p := range tlsPlugins() {
			key := s.listenerKey(l.Name, p.key)
			if why := tlsPluginRefusal(p.key, s.settings[key].value); why != "" && l.TLS() {
				return s.errorAt(key, why)
			}
		}
	}
	return nil
}

// nodeMechanisms checks that the listeners between nodes accept the mechanism that nodes log in with.
func (s *Static) nodeMechanisms(n *Node) error {
	check := func(listener, key, between string) error {
		if l := find(n.Listeners, listener); l == nil || !l.SASL() {
			return nil
		}
		enabled := s.List("sasl.enabled.mechanisms")
		if set, ok := s.settings[s.listenerKey(listener, "sasl.enabled.mechanisms")]; ok {
			enabled = splitList(set.value)
		}
		if slices.Contains(enabled, s.String(key)) {
			return nil
		}
		return s.errorAt(key, key+" must be included in sasl.enabled.mechanisms when SASL is used for "+between+
			" communication; listener "+listener+" does not enable "+oneLine(s.String(key)))
	}
	if n.Broker {
		if err := check(n.InterBroker, "sasl.mechanism.inter.broker.protocol", "inter-broker"); err != nil {
			return err
		}
	}
	// A dedicated controller may be the only one, and then logs in nowhere.
	if s.offline || !n.Controller || !n.Broker && len(n.QuorumVoters) < 2 {
		return nil
	}
	return check(n.ControllerListeners[0], "sasl.mechanism.controller.protocol", "controller")
}
