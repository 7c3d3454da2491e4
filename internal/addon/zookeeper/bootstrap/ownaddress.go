package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"weir/internal/common/config"
)

// completeAddress gives an address to a member whose own server.N line says 0.0.0.0: the one from which it reaches the other
// members. The machine's name would not do, since often only the machine itself can resolve it.
func (b Bootstrap) completeAddress(ctx context.Context, members []config.Voter, node *config.Node) error {
	self := slices.IndexFunc(members, func(m config.Voter) bool { return m.ID == node.NodeID })
	if self < 0 || node.ControllerAddresses[0].Host != "" {
		return nil
	}
	own, others := &node.ControllerAddresses[0], slices.Delete(slices.Clone(members), self, self+1)
	err := b.retry(ctx, "this member's server.N line names no host: waiting for a route to another member", func() (err error) {
		own.Host, err = chooseHost(others, func(to config.HostPort) (netip.Addr, error) { return sourceAddress(ctx, to) })
		return err
	})
	if err != nil {
		return err
	}
	node.QuorumBootstrap[self].Host = own.Host
	b.Logger.Info("this member's server.N line names no host, so other nodes are given this address; "+
		"if they cannot reach it or it changes, set advertised.listeners", "address", own.String())
	return nil
}

// chooseHost returns a loopback name only if all other members are on this machine.
func chooseHost(others []config.Voter, source func(to config.HostPort) (netip.Addr, error)) (string, error) {
	var unknown error
	for _, m := range others {
		switch from, err := source(m.HostPort); {
		case err != nil:
			unknown = errors.Join(unknown, fmt.Errorf("server.%d: %w", m.ID-config.EnsembleBaseID, err))
		case !from.IsLoopback():
			return from.String(), nil
		}
	}
	if unknown != nil {
		return "", temporary{unknown}
	}
	return "localhost", nil
}

// sourceAddress returns this machine's address on the route to a host. Connecting a UDP socket sends nothing.
func sourceAddress(ctx context.Context, to config.HostPort) (netip.Addr, error) {
	dialer := net.Dialer{Timeout: memberTimeout}
	conn, err := dialer.DialContext(ctx, "udp", to.String())
	if err != nil {
		return netip.Addr{}, err
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap().WithZone(""), nil
}
