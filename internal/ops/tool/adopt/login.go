package adopt

import (
	"cmp"
	"slices"
	"strings"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// Unlike Kafka's, a dedicated controller asks the brokers for their log ends, so a file that Kafka ran on may lack a login.

const (
	titleNoLogin = "this controller cannot log in at the brokers, which balancing and fast failover need, as do Kafka's brokers after a power cut"
	loginAdvice  = `that listener's ssl.* and sasl.* settings, as in docs/reference/authentication.md, "Between nodes"`

	keyPeerMechanism = "sasl.mechanism.inter.broker.protocol"
)

// checkLoginAtRegistered compares a dedicated controller's file with the listeners that brokers have registered.
func (r *Report) checkLoginAtRegistered(n Node, img *image.Image) {
	checked := map[string]bool{}
	for b := range img.Brokers() {
		var listeners []string
		for _, e := range b.Endpoints {
			listeners = append(listeners, e.Name+":"+e.ProtocolName())
		}
		if key := strings.Join(listeners, ","); !checked[key] {
			checked[key] = true
			r.checkLogin(n, listeners, "")
		}
	}
}

// checkLoginAtExported compares a dedicated controller's file with the inter-broker listener of the exporting broker.
func (r *Report) checkLoginAtExported(n Node, settings map[string]string) {
	name := strings.ToUpper(cmp.Or(settings["inter.broker.listener.name"], settings["security.inter.broker.protocol"], "PLAINTEXT"))
	listener := config.Listener{Name: name, Protocol: name}
	for entry := range strings.SplitSeq(strings.ToUpper(settings["listener.security.protocol.map"]), ",") {
		if key, protocol, _ := strings.Cut(entry, ":"); strings.TrimSpace(key) == name {
			listener.Protocol = strings.TrimSpace(protocol)
		}
	}
	mechanism := ""
	if listener.SASL() {
		mechanism = cmp.Or(settings[keyPeerMechanism], "GSSAPI")
	}
	r.checkLogin(n, []string{name + ":" + listener.Protocol}, mechanism)
}

// checkLogin takes a broker's listeners as NAME:PROTOCOL, and its SASL mechanism if that is known.
func (r *Report) checkLogin(n Node, listeners []string, mechanism string) {
	switch {
	case n.Config.Broker, slices.ContainsFunc(listeners, func(l string) bool { return strings.HasSuffix(l, ":PLAINTEXT") }):
	case !slices.Contains(listeners, n.Config.InterBroker+":"+n.Config.InterBrokerProtocol):
		r.add(Risk, titleNoLogin, "brokers listen on %s. Give this file their inter.broker.listener.name, its entry in listener.security.protocol.map, and %s",
			config.OneLine(strings.Join(listeners, ", ")), loginAdvice)
	case mechanism != "" && mechanism != n.Static.String(keyPeerMechanism):
		r.add(Risk, titleNoLogin, "the brokers have %s", propertyLine(keyPeerMechanism, mechanism))
	case n.LoadBrokerLogin != nil:
		if err := n.LoadBrokerLogin(); err != nil {
			r.add(Risk, titleNoLogin, "%v. Give this file %s", err, loginAdvice)
		}
	}
}
