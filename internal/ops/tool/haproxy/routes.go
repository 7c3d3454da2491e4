package haproxy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/lazy"
	"weir/internal/common/config"
	"weir/internal/ops/admin/client"
)

// Route leads from the address that a broker advertises to the broker.
type Route struct {
	Broker     int32
	Advertised config.HostPort
	Bind       config.HostPort // where the proxy listens
	Target     config.HostPort // where the broker listens
	Health     config.HostPort
	TLS        bool
}

type broker struct {
	id       int32
	settings client.ConfigValues
}

// planRoutes returns each broker's route, or what to change on each.
func planRoutes(brokers []broker, o Options) ([]Route, error) {
	listener := strings.ToUpper(o.Listener)
	if listener == "" {
		switch names := brokers[0].clientListeners(); {
		case len(names) == 0, slices.Contains(names, "PROXY"):
			listener = "PROXY" // if it is missing, route says how to add it
		case len(names) == 1:
			listener = names[0]
		default:
			return nil, fmt.Errorf("choose one of the listeners %q with --listener", names)
		}
	}
	var routes []Route
	var errs []error
	for _, b := range brokers {
		r, err := b.route(listener)
		if err != nil {
			errs = append(errs, fmt.Errorf("broker %d: %w", b.id, err))
		}
		r.Bind = config.HostPort{Host: cmp.Or(o.Bind, r.Advertised.Host), Port: r.Advertised.Port}
		routes = append(routes, r)
	}
	return routes, errors.Join(errs...)
}

// byListener splits a setting whose entries begin with a listener's name.
func (b broker) byListener(key string) map[string]string {
	entries := map[string]string{}
	for entry := range strings.SplitSeq(b.settings[key], ",") {
		name, value, _ := strings.Cut(entry, ":")
		if name = strings.TrimSpace(name); name != "" {
			entries[strings.ToUpper(name)] = strings.TrimPrefix(strings.TrimSpace(value), "//")
		}
	}
	return entries
}

func (b broker) replicationListener() string {
	return strings.ToUpper(cmp.Or(b.settings["inter.broker.listener.name"], b.settings["security.inter.broker.protocol"]))
}

// clientListeners returns the listeners that nodes do not use.
func (b broker) clientListeners() []string {
	names := b.byListener("listeners")
	delete(names, b.replicationListener())
	for name := range b.byListener("controller.listener.names") {
		delete(names, name)
	}
	return slices.Sorted(maps.Keys(names))
}

func (b broker) route(listener string) (Route, error) {
	bound, advertised := b.byListener("listeners"), b.byListener("advertised.listeners")
	health := b.settings["weir.metrics.listener"]
	r := Route{Broker: b.id, TLS: strings.HasSuffix(strings.ToUpper(b.byListener("listener.security.protocol.map")[listener]), "SSL")}
	switch {
	case bound[listener] == "":
		return r, fmt.Errorf("the proxy needs a listener of its own, and %q does not exist; add it to listeners, "+
			"to listener.security.protocol.map and, with an address of the proxy, to advertised.listeners", listener)
	case !slices.Contains(b.clientListeners(), listener):
		return r, fmt.Errorf("nodes use the listener %q for replication or the quorum, which must bypass the proxy; "+
			"add another for clients, or change inter.broker.listener.name", listener)
	case advertised[listener] == "":
		return r, fmt.Errorf("add the listener %q to advertised.listeners, with an address of the proxy; "+
			"all its clients then need the proxy, so consider a new listener named PROXY", listener)
	case health == "":
		return r, errors.New("the proxy needs a health check; set weir.metrics.listener=HOST:9404 and restart (Apache Kafka has none)")
	}
	// A listener on all interfaces is reached at the host that other brokers use.
	own, _, _ := splitAddress(advertised[b.replicationListener()])
	var err error
	if r.Advertised, err = parseAddress("advertised.listeners", advertised[listener], ""); err != nil {
		return r, err
	}
	if r.Target, err = parseAddress("listeners", bound[listener], own); err != nil {
		return r, err
	}
	r.Health, err = parseAddress("weir.metrics.listener", health, r.Target.Host)
	return r, err
}

// splitAddress accepts an IPv6 address without brackets too, as brokers do.
func splitAddress(text string) (host string, port int, ok bool) {
	colon := strings.LastIndexByte(text, ':')
	number, err := strconv.ParseUint(text[colon+1:], 10, 16)
	return strings.Trim(text[:max(colon, 0)], "[]"), int(number), colon >= 0 && err == nil && number > 0
}

// hostName excludes all that HAProxy would interpret: spaces, quotes, variables and prefixes such as unix@.
var hostName = lazy.Regexp(`^\w[\w.-]*$`)

// parseAddress reads an address in the setting key. machine is the broker's host, if it is known, and replaces a wildcard.
func parseAddress(key, text, machine string) (config.HostPort, error) {
	host, port, ok := splitAddress(text)
	if isWildcard(host) {
		host = machine
	}
	var problem string
	switch {
	case !ok:
		problem = "has no fixed port; set one"
	case isWildcard(host):
		problem = "names no host; set one"
	case net.ParseIP(host) == nil && !hostName().MatchString(host):
		problem = fmt.Sprintf("leads to the host %q; set a plain host name, or an IP address without a zone", host)
	case config.IsLoopback(host) && !isWildcard(machine) && !config.IsLoopback(machine):
		problem = fmt.Sprintf("cannot be reached from other machines; set its host to %q", machine)
	default:
		return config.HostPort{Host: host, Port: port}, nil
	}
	return config.HostPort{}, fmt.Errorf("%q in %s %s", text, key, problem)
}

func isWildcard(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }
