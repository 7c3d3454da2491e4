package peer

import (
	"context"
	"net"
)

// lookUpHost returns as soon as ctx ends. LookupHost would wait for a silent name server, and so hold up a shutdown.
func lookUpHost(ctx context.Context, host string) ([]string, error) {
	// With a shared resolver, a retry could join an earlier lookup whose packet was lost.
	resolver := net.Resolver{PreferGo: net.DefaultResolver.PreferGo, Dial: net.DefaultResolver.Dial}
	addresses, err := resolver.LookupIPAddr(ctx, host)
	var ips []string
	for _, address := range addresses {
		ips = append(ips, address.String())
	}
	return ips, err
}
