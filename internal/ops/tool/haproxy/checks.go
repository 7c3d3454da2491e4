package haproxy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/common/config"
	"weir/internal/ops/cli"
)

const probeTimeout = 3 * time.Second

// checkAddresses finds names that do not resolve, and addresses that the proxy cannot hold.
func checkAddresses(ctx context.Context, routes []Route, lookUp func(context.Context, string) ([]string, error)) error {
	ips := map[string][]string{}
	for _, r := range routes {
		for _, host := range []string{r.Bind.Host, r.Target.Host, r.Health.Host} {
			if ips[host] != nil {
				continue
			}
			var err error
			if ips[host], err = lookUp(ctx, host); err != nil {
				return fmt.Errorf("broker %d: HAProxy does not start unless %s resolves; add the name to DNS, "+
					"or run this command on the proxy's machine: %w", r.Broker, host, err)
			}
		}
	}
	same := func(a, b config.HostPort) bool {
		return a == b || a.Port == b.Port && slices.ContainsFunc(ips[a.Host], func(ip string) bool { return slices.Contains(ips[b.Host], ip) })
	}
	var errs []error
	for i, r := range routes {
		if slices.ContainsFunc(routes, func(o Route) bool { return same(r.Advertised, o.Target) || same(r.Bind, o.Target) }) {
			errs = append(errs, fmt.Errorf("broker %d: %s is a broker's own address; put an address of the proxy into advertised.listeners",
				r.Broker, r.Advertised))
		} else if j := slices.IndexFunc(routes[:i], func(o Route) bool { return same(r.Bind, o.Bind) }); j >= 0 {
			errs = append(errs, fmt.Errorf("brokers %d and %d would share %s; give each its own port in advertised.listeners",
				routes[j].Broker, r.Broker, r.Bind))
		}
	}
	return errors.Join(errs...)
}

// probeBrokers checks certificates. It only warns of an address that it cannot reach, because the proxy may run elsewhere.
func probeBrokers(ctx context.Context, e *cli.Env, routes []Route) error {
	probeCtx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	certificates, failures := make([]*x509.Certificate, len(routes)), make([]error, len(routes))
	var probes sync.WaitGroup
	for i, r := range routes {
		probes.Go(func() {
			if certificates[i], failures[i] = probe(probeCtx, r.Target, r.TLS); failures[i] == nil {
				_, failures[i] = probe(probeCtx, r.Health, false)
			}
		})
	}
	probes.Wait()
	errs := []error{ctx.Err()}
	for i, r := range routes {
		if failures[i] != nil {
			e.Hint("broker %d was not checked; the proxy must reach %s and %s, and a certificate must cover all advertised names: %v",
				r.Broker, r.Target, r.Health, failures[i])
		}
		if certificates[i] == nil {
			continue
		}
		if missing := uncoveredHosts(certificates[i], routes); len(missing) > 0 {
			errs = append(errs, fmt.Errorf("broker %d: add %s to its certificate, because it serves the address of any broker that dies",
				r.Broker, strings.Join(missing, ", ")))
		}
	}
	return errors.Join(errs...)
}

// probe connects to an address. With TLS, it returns the server's certificate.
func probe(ctx context.Context, address config.HostPort, useTLS bool) (leaf *x509.Certificate, _ error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address.String())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if !useTLS {
		return nil, nil
	}
	err = tls.Client(conn, &tls.Config{
		InsecureSkipVerify: true, // only the certificate's names are read, and no request is sent
		VerifyConnection:   func(s tls.ConnectionState) error { leaf = s.PeerCertificates[0]; return nil },
	}).HandshakeContext(ctx)
	if leaf != nil { // the handshake may still fail for lack of a client certificate
		return leaf, nil
	}
	return nil, err
}

func uncoveredHosts(certificate *x509.Certificate, routes []Route) (hosts []string) {
	for _, r := range routes {
		if host := r.Advertised.Host; certificate.VerifyHostname(host) != nil && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}
