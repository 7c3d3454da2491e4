package config

import (
	"net"
	"net/netip"
	"slices"
	"strings"
)

// IsLoopback reports whether a host is localhost or a loopback address. It does not resolve names.
func IsLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// LocalOnly reports whether a host leads to a different place on each machine: a loopback address, or that of all interfaces.
func LocalOnly(host string) bool {
	ip, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return strings.EqualFold(host, "localhost") || err == nil && (ip.IsLoopback() || ip.IsUnspecified())
}

// completeControllerAddresses keeps a controller that listens on all interfaces from telling other nodes to connect to 0.0.0.0.
// It takes the host under which the voters know it. An empty host remains if there is none, and stands for the machine's name.
func (n *Node) completeControllerAddresses() {
	for i := range n.ControllerAddresses {
		l := &n.ControllerAddresses[i]
		if ip, err := netip.ParseAddr(strings.Trim(l.Host, "[]")); l.Host != "" && (err != nil || !ip.IsUnspecified()) {
			continue
		}
		l.Host = ""
		own := slices.IndexFunc(n.QuorumVoters, func(v Voter) bool { return v.ID == n.NodeID && v.Port == l.Port && !LocalOnly(v.Host) })
		if own >= 0 {
			l.Host = n.QuorumVoters[own].Host
		}
	}
}
