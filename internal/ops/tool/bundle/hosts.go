package bundle

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"weir/internal/ops/cli"
)

// Network is what the checks of hosts need.
type Network struct {
	LookUp         func(ctx context.Context, host string) ([]netip.Addr, error)
	LocalAddresses func() ([]net.Addr, error)
	DialTLS        func(ctx context.Context, address string, conf *tls.Config) (net.Conn, error)
}

// SystemNetwork returns the Network of this machine.
func SystemNetwork() Network {
	return Network{
		LookUp: func(ctx context.Context, host string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		},
		LocalAddresses: net.InterfaceAddrs,
		DialTLS: func(ctx context.Context, address string, conf *tls.Config) (net.Conn, error) {
			return (&tls.Dialer{Config: conf}).DialContext(ctx, "tcp", address)
		},
	}
}

// checkKnown catches a mistyped host before it is written into certificates and the quorum.
func (n Network) checkKnown(ctx context.Context, hosts []string) error {
	owners := map[netip.Addr]string{}
	for _, host := range hosts {
		addresses, err := n.LookUp(ctx, host)
		if err != nil {
			return failf("check the spelling; if only the nodes know this name, add --no-host-check",
				"cannot find the address of %s: %v", host, err)
		}
		for _, address := range addresses {
			address = address.Unmap()
			if other := owners[address]; other != "" && other != host {
				return failf("each node needs its own address; if this is intended, add --no-host-check",
					"%s and %s have the same address, %s", other, host, address)
			}
			owners[address] = host
		}
	}
	return nil
}

// checkLocal refuses a bundle that belongs to another machine.
func (n Network) checkLocal(ctx context.Context, host string) error {
	const hint = "copy this machine's own bundle here; if it is behind NAT, add --no-host-check"
	addresses, err := n.LookUp(ctx, host)
	if err != nil {
		return failf(hint, "this bundle is for %s, whose address cannot be found: %v", host, err)
	}
	local, err := n.LocalAddresses()
	if err != nil {
		return err
	}
	for _, address := range addresses {
		isAddress := func(a net.Addr) bool {
			network, ok := a.(*net.IPNet)
			return ok && network.IP.Equal(address.AsSlice())
		}
		if address.IsLoopback() || slices.ContainsFunc(local, isAddress) {
			return nil
		}
	}
	return failf(hint, "this bundle is for %s, but this machine lacks its address, %s", host, addresses[0].Unmap())
}

// isAnyServing reports whether a broker completes a handshake. It does so only once its cluster has had a leader.
func (n Network) isAnyServing(ctx context.Context, brokers []string, conf *tls.Config) bool {
	const patience = 5 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	results := make(chan bool, len(brokers))
	for _, address := range brokers {
		go func() {
			conn, err := n.DialTLS(ctx, address, conf)
			if err == nil {
				conn.Close()
			}
			results <- err == nil
		}()
	}
	for range brokers {
		isServing := <-results
		if isServing {
			return true
		}
	}
	return false
}

func failf(hint, format string, args ...any) error {
	return &cli.Failure{Text: fmt.Sprintf(format, args...), Hint: hint, Code: 1}
}
