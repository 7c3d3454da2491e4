package container

import (
	"errors"
	"slices"
	"strings"

	"weir/internal/base/lazy"
	"weir/internal/config"
)

// Bitnami's start script turns these variables into logins and key stores.
var (
	loginVariable = lazy.Regexp(`^KAFKA_(CLIENT|BROKER|INTER_BROKER|CONTROLLER)_(USER|PASSWORD)S?(_FILE)?$`)
	tlsVariable   = lazy.Regexp(`^KAFKA_(CERTIFICATE_PASSWORD(_FILE)?|TLS_(TYPE|TRUSTSTORE_FILE))$`)
	// clientAuthVariable may have a listener's name in its middle.
	clientAuthVariable     = lazy.Regexp(`^KAFKA_TLS_(?:(\w+)_)?CLIENT_AUTH$`)
	zooKeeperLoginVariable = lazy.Regexp(`^KAFKA_ZOOKEEPER_(USER|PASSWORD(_FILE)?|PROTOCOL)$`)
)

var (
	bitnamiVariable = lazy.Regexp(`^` + bitnamiPrefix)
	// securityRequest matches NAME=value if that turns on TLS, a login or access control.
	securityRequest = lazy.Regexp(`(?is)^\w+_(AUTHORIZER_CLASS_NAME=|SSL_CLIENT_AUTH=\s*requ|NO_ACL_FOUND=\s*false|` +
		`LISTENERS=.*(SSL|SASL)\w*://|(PROTOCOL_MAP=.*:|INTER_BROKER_PROTOCOL=)\s*(SSL|SASL))`)
	// defaultMapping matches the entries that many protocol maps list without using them.
	defaultMapping = lazy.Regexp(`\b(SSL:SSL|SASL_SSL:SASL_SSL|SASL_PLAINTEXT:SASL_PLAINTEXT)\b`)
)

// CheckSecurity refuses each of Bitnami's variables that asks for security which the node would not get.
// translated says that v comes from TranslateBitnami. Other nodes may have secured themselves with Kafka's own keys,
// and still carry such variables.
func (v Variables) CheckSecurity(static *config.Static, node *config.Node, translated bool) error {
	var problems []error
	refuse := func(name, fix string) {
		reason := "this variable of Bitnami's image asks for security, but is not read; " + fix +
			" (see docs/operate/security.md)"
		problems = append(problems, &config.Error{File: name, Reason: reason})
	}
	for _, name := range v.matching(loginVariable()) {
		if translated || lacksLogin(node, name) {
			refuse(name, "remove it, and put the users into sasl.jaas.config of a SASL listener")
		}
	}
	for _, name := range v.matching(tlsVariable()) {
		if translated || node.Broker && !slices.ContainsFunc(node.Listeners, config.Listener.TLS) {
			refuse(name, "remove it, and set ssl.keystore.* and ssl.truststore.* for a TLS listener")
		}
	}
	for _, name := range v.matching(clientAuthVariable()) {
		listener := clientAuthVariable().FindStringSubmatch(name)[1]
		if v[name] != "none" && lacksClientAuth(static, node, listener, v[name]) {
			refuse(name, "remove it, and set ssl.client.auth for a TLS listener")
		}
	}
	for _, name := range v.matching(zooKeeperLoginVariable()) {
		if static.JoinsByZooKeeper() && v[name] != "PLAINTEXT" {
			refuse(name, "remove it, because Weir's ZooKeeper listener has no TLS or authentication")
		}
	}
	for _, name := range v.matching(bitnamiVariable()) {
		if securityRequest().MatchString(name+"="+defaultMapping().ReplaceAllString(v[name], "")) &&
			!v.isInForce(static, name) {
			refuse(name, "rename it to "+plainName(name)+", or remove it")
		}
	}
	if translated && v["KAFKA_TLS_CLIENT_AUTH"] == "" {
		problems = append(problems, requireClientAuthChoice(static, node))
	}
	return errors.Join(problems...)
}

// isInForce reports whether another source gives the value of an unread KAFKA_CFG_* variable.
func (v Variables) isInForce(static *config.Static, name string) bool {
	key := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(name, bitnamiPrefix), "_", "."))
	value, _ := static.Raw(key)
	return value == v[name] || v[plainName(name)] == v[name] || key == "authorizer.class.name" && value != ""
}

func lacksLogin(node *config.Node, variable string) bool {
	if strings.HasPrefix(variable, "KAFKA_CONTROLLER_") {
		return !strings.HasPrefix(node.ControllerProtocol, "SASL")
	}
	return node.Broker && !slices.ContainsFunc(node.DataListeners(), config.Listener.SASL)
}

// lacksClientAuth checks the named listener, or all TLS listeners if the name is empty.
func lacksClientAuth(static *config.Static, node *config.Node, listener, want string) bool {
	found := false
	for _, l := range node.Listeners {
		if !l.TLS() || listener != "" && l.Name != listener {
			continue
		}
		found = true
		got := clientAuth(static, l)
		if got != want && got != "required" {
			return true
		}
	}
	return node.Broker && !found
}

// clientAuth returns a listener's ssl.client.auth as written, or "" if that is not set.
func clientAuth(static *config.Static, l config.Listener) string {
	value, isSet := static.Raw("listener.name." + strings.ToLower(l.Name) + ".ssl.client.auth")
	if !isSet {
		value, _ = static.Raw("ssl.client.auth")
	}
	return config.Trim(value)
}

// requireClientAuthChoice keeps an SSL listener from admitting everyone because the two images' defaults differ.
func requireClientAuthChoice(static *config.Static, node *config.Node) error {
	for _, l := range node.Listeners {
		if l.Protocol == "SSL" && clientAuth(static, l) == "" {
			return &config.Error{Reason: "Bitnami's image requires client certificates by default, but the listener " +
				l.Name + " would not; set KAFKA_CFG_SSL_CLIENT_AUTH to required or none"}
		}
	}
	return nil
}
