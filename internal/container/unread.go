package container

import (
	"slices"
	"strings"

	"weir/internal/base/lazy"
	"weir/internal/config"
)

var (
	clientAuthSetting = lazy.Regexp(`^KAFKA_CFG_(?:LISTENER_NAME_(\w+)_)?SSL_CLIENT_AUTH$`)
	// A listener admits more clients without these keys. Without a password or a key store, it admits fewer.
	tlsRestriction   = lazy.Regexp(`\bssl\.(enabled\.protocols|cipher\.suites)$`)
	loginRestriction = lazy.Regexp(`\bsasl\.(oauthbearer\.(expected\.\w+|jwks\.endpoint\.url)|server\.callback\..*)$`)
)

// missesProtection reports whether the node is less secure than an unread KAFKA_CFG_* variable asks.
func missesProtection(static *config.Static, node *config.Node, name, value string) bool {
	if match := clientAuthSetting().FindStringSubmatch(name); match != nil {
		return lacksClientAuth(static, node, match[1], value)
	}
	key := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(name, bitnamiPrefix), "_", "."))
	inForce, isSet := static.Raw(key)
	switch {
	case inForce == value:
		return false
	case key == "authorizer.class.name":
		return !static.Authorizer()
	case key == "allow.everyone.if.no.acl.found":
		return static.Authorizer() && isNo(value) && isSet && !isNo(inForce)
	case key == "zookeeper.ssl.client.enable", key == "zookeeper.set.acl":
		return static.JoinsByZooKeeper() && !isNo(value)
	case key == "security.inter.broker.protocol":
		return lacksProtocol(node, node.InterBroker, value)
	case key == "listeners", key == "advertised.listeners", key == "listener.security.protocol.map":
		return slices.ContainsFunc(strings.Split(value, ","), func(entry string) bool {
			listener, rest, _ := strings.Cut(strings.ToUpper(strings.TrimSpace(entry)), ":")
			if strings.HasPrefix(rest, "//") { // only the name tells the protocol
				return lacksProtocol(node, listener, listener)
			}
			// Many maps list entries such as SSL:SSL without using them.
			return listener != rest && lacksProtocol(node, listener, rest)
		})
	case tlsRestriction().MatchString(key):
		return !isSet && slices.ContainsFunc(node.Listeners, config.Listener.TLS)
	case loginRestriction().MatchString(key):
		return !isSet && slices.ContainsFunc(node.Listeners, config.Listener.SASL)
	}
	return false
}

// lacksProtocol reports whether the named listener is weaker than want. If there is none, any other may stand in.
func lacksProtocol(node *config.Node, listener, want string) bool {
	if len(node.ControllerListeners) > 0 && node.ControllerListeners[0] == listener {
		return isWeaker(node.ControllerProtocol, want)
	}
	lacks := node.Broker
	for _, l := range node.DataListeners() {
		if l.Name == listener {
			return isWeaker(l.Protocol, want)
		}
		lacks = lacks && isWeaker(l.Protocol, want)
	}
	return lacks
}
