package container

import (
	"errors"
	"slices"
	"strings"

	"weir/internal/common/base/lazy"
	"weir/internal/common/config"
)

// Bitnami's start script turns these variables into logins and key stores.
var (
	loginVariable = lazy.Regexp(`^KAFKA_(CLIENT|BROKER|INTER_BROKER|CONTROLLER)_(USER|PASSWORD)S?(_FILE)?$`)
	tlsVariable   = lazy.Regexp(`^KAFKA_(CERTIFICATE_PASSWORD(_FILE)?|TLS_(TYPE|TRUSTSTORE_FILE))$`)
	// clientAuthVariable may have a listener's name in its middle.
	clientAuthVariable = lazy.Regexp(`^KAFKA_TLS_(?:(\w+)_)?CLIENT_AUTH$`)
	// userListVariable matches the logins that, unlike a single one, cannot be meant for a client.
	userListVariable = lazy.Regexp(`^KAFKA_CLIENT_(USERS|PASSWORDS)(_FILE)?$`)
)

// CheckSecurity refuses each of Bitnami's variables that asks for security which the node would not get.
// A node that gets its role in another spelling may carry leftover passwords, or those of a client. In Bitnami's image
// too, these secure nothing unless a listener asks for them.
func CheckSecurity(in config.Input, report *config.Report) error {
	v, static, node := Read(in.Environ), report.Static, report.Node
	isBitnami := HasBitnami(in.Environ) && !maySetRole(in)
	var problems []error
	refuse := func(fix string, names ...string) {
		reason := "this variable of Bitnami's image asks for security, but is not read; " + fix +
			" (see docs/operate/security.md)"
		for _, name := range names {
			problems = append(problems, &config.Error{File: name, Reason: reason})
		}
	}
	const loginFix = "remove it, and put the users into sasl.jaas.config of a SASL listener"
	if isBitnami {
		refuse(loginFix, v.matching(loginVariable())...)
		refuse("remove it, and set ssl.keystore.* and ssl.truststore.*", v.matching(tlsVariable())...)
		if v["KAFKA_TLS_CLIENT_AUTH"] == "" {
			problems = append(problems, requireClientAuthChoice(static, node))
		}
		const allowPlaintext = "ALLOW_PLAINTEXT_LISTENER"
		if isNo(v[allowPlaintext]) && slices.ContainsFunc(node.DataListeners(), isPlaintext) {
			refuse("remove it, or secure the listeners", allowPlaintext)
		}
	} else if !maySet(in, "listeners", "advertised.listeners", "listener.security.protocol.map") {
		refuse(loginFix, v.matching(userListVariable())...)
	}
	for _, name := range v.matching(clientAuthVariable()) {
		listener := clientAuthVariable().FindStringSubmatch(name)[1]
		lacksTLS := isBitnami && v[name] != "none" && !slices.ContainsFunc(node.Listeners, config.Listener.TLS)
		if lacksTLS || lacksClientAuth(static, node, listener, v[name]) {
			refuse("remove it, and set "+clientAuthKey(listener)+" for a TLS listener", name)
		}
	}
	const zooKeeperProtocol = "KAFKA_ZOOKEEPER_PROTOCOL"
	if static.JoinsByZooKeeper() && isWeaker("PLAINTEXT", v[zooKeeperProtocol]) {
		refuse("remove it, because Weir's ZooKeeper listener has no TLS or authentication", zooKeeperProtocol)
	}
	return errors.Join(problems...)
}

func isNo(value string) bool {
	return slices.Contains([]string{"no", "false", "0"}, strings.ToLower(strings.TrimSpace(value)))
}

func isPlaintext(l config.Listener) bool { return !l.TLS() && !l.SASL() }

// isWeaker reports whether the security protocol got lacks the TLS or the login of want.
func isWeaker(got, want string) bool {
	return slices.ContainsFunc([]string{"SSL", "SASL"}, func(part string) bool {
		return strings.Contains(strings.ToUpper(want), part) && !strings.Contains(got, part)
	})
}

// lacksClientAuth checks the named listener. Without a name, it checks those that follow plain ssl.client.auth.
func lacksClientAuth(static *config.Static, node *config.Node, listener, want string) bool {
	want = strings.ToLower(strings.TrimSpace(want))
	return want != "none" && slices.ContainsFunc(node.Listeners, func(l config.Listener) bool {
		_, hasOwn := static.Raw(clientAuthKey(l.Name))
		applies := l.Name == listener || listener == "" && !l.SASL() && !hasOwn
		got := clientAuth(static, l)
		return l.TLS() && applies && got != want && got != "required"
	})
}

func clientAuthKey(listener string) string {
	if listener == "" {
		return "ssl.client.auth"
	}
	return "listener.name." + strings.ToLower(listener) + ".ssl.client.auth"
}

// clientAuth returns a listener's ssl.client.auth, or "" if that is not set. SASL_SSL reads only the listener's key.
func clientAuth(static *config.Static, l config.Listener) string {
	value, isSet := static.Raw(clientAuthKey(l.Name))
	if !isSet && !l.SASL() {
		value, _ = static.Raw("ssl.client.auth")
	}
	return strings.ToLower(config.Trim(value))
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
