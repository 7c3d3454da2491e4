package zklistener

import (
	"log/slog"
	"net"
	"slices"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network"
)

// ReadOnly returns why ZooKeeper clients may not write, or "". A registration does not say whether an SSL listener
// requires certificates, so every protocol but PLAINTEXT counts as authenticated.
func ReadOnly(writes *bool, node *config.Node, eff *config.Effective, img *image.Image) string {
	switch {
	case writes != nil && *writes:
		return ""
	case writes != nil:
		return config.KeyZooKeeperWrites + " is false; use --bootstrap-server"
	}
	listeners := append(slices.Clone(node.Listeners), config.Listener{Protocol: node.ControllerProtocol})
	if now, err := eff.Listening(); err == nil { // invalid dynamic listeners are not opened
		listeners = append(listeners, now.Listeners...)
	}
	secured := slices.ContainsFunc(listeners, func(l config.Listener) bool { return l.TLS() || l.SASL() })
	for broker := range img.Brokers() {
		secured = secured || slices.ContainsFunc(broker.Endpoints, isSecured)
	}
	for controller := range img.Controllers() {
		secured = secured || slices.ContainsFunc(controller.Endpoints, isSecured)
	}
	if !secured {
		return ""
	}
	return "the cluster has listeners with SSL or SASL, and ZooKeeper clients do not authenticate; use --bootstrap-server, or set " +
		config.KeyZooKeeperWrites + "=true"
}

func isSecured(e image.Endpoint) bool { return e.Protocol != int16(network.Plaintext) }

// HidesNames reports whether a node without an authorizer shows only the cluster's addresses. One broker whose
// listeners are all secured is enough, because a retired broker stays registered with its old ones.
func HidesNames(writes *bool, img *image.Image) bool {
	if writes != nil && *writes {
		return false
	}
	isOpen := func(e image.Endpoint) bool { return !isSecured(e) }
	for broker := range img.Brokers() {
		if !slices.ContainsFunc(broker.Endpoints, isOpen) {
			return true
		}
	}
	return false
}

// LogAddress logs where the listener is, and warns if other machines can reach it.
func LogAddress(logger *slog.Logger, address net.Addr) {
	logger.Info("listening for ZooKeeper clients", "address", address.String())
	if a, ok := address.(*net.TCPAddr); !ok || !a.IP.IsLoopback() {
		logger.Warn("this listener accepts connections from other machines without authentication; bind it to a loopback address, "+
			"or limit User:ANONYMOUS with ACLs", "listener", config.KeyZooKeeperListener, "address", address.String())
	}
}
