package kube

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/test/harness/testnode"
)

// DNSCache is for how long DNS keeps an answer, also a negative one.
const DNSCache = 30 * time.Second

type servicePort struct {
	Name           string
	Port, NodePort int
}

type service struct {
	Metadata metadata
	Spec     struct {
		ClusterIP string
		Ports     []servicePort
	}
}

type endpointSlice struct {
	Metadata  metadata
	Ports     []servicePort
	Endpoints []struct {
		Addresses  []netip.Addr
		Hostname   string
		Conditions struct{ Ready bool }
	}
}

type dnsAnswer struct {
	addresses []netip.Addr
	expiry    time.Time
}

// network stands in for kube-proxy and DNS.
type network struct {
	cluster *Cluster

	mu       sync.Mutex
	services map[string]service // by UID, as are the slices
	slices   map[string]endpointSlice
	names    map[string][]netip.Addr
	cache    map[string]dnsAnswer
	rules    []string // in force
}

func (c *Cluster) startServices() {
	n := &network{cluster: c, services: map[string]service{}, slices: map[string]endpointSlice{}, cache: map[string]dnsAnswer{}}
	// Masquerading lets a pod reach itself through a Service.
	c.must(testnode.RunShell(`nft 'table ip services {
		chain targets { }
		chain arriving { type nat hook prerouting priority -100; jump targets; }
		chain own { type nat hook output priority -100; jump targets; }
		chain leaving { type nat hook postrouting priority 100; ct status dnat masquerade; }
	}'`))
	c.must(testnode.ServeDNS(n.resolve))
	watch(c, "/api/v1/services", func(s service, gone bool) error { return store(n, n.services, s.Metadata.UID, s, gone) })
	watch(c, "/apis/discovery.k8s.io/v1/endpointslices", func(s endpointSlice, gone bool) error { return store(n, n.slices, s.Metadata.UID, s, gone) })
}

// store records a change, and derives all names and rules again.
func store[T any](n *network, items map[string]T, uid string, item T, gone bool) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if items[uid] = item; gone {
		delete(items, uid)
	}
	n.names = map[string][]netip.Addr{}
	var rules []string
	for _, s := range n.services {
		rules = append(rules, n.addServiceLocked(s)...)
	}
	if slices.Sort(rules); slices.Equal(rules, n.rules) {
		return nil
	}
	n.rules = rules
	return testnode.RunShell(`nft "flush chain ip services targets; table ip services { chain targets { $1 }; }"`, strings.Join(rules, " "))
}

// addServiceLocked adds the names of a Service, and returns the rules that lead each of its ports to the first ready pod.
func (n *network) addServiceLocked(s service) (rules []string) {
	name := s.Metadata.Name + "." + s.Metadata.Namespace + ".svc.cluster.local."
	targets := map[string][]string{} // by the port's name
	for _, slice := range n.slices {
		if slice.Metadata.Namespace != s.Metadata.Namespace || slice.Metadata.Labels["kubernetes.io/service-name"] != s.Metadata.Name {
			continue
		}
		for _, e := range slice.Endpoints {
			if !e.Conditions.Ready {
				continue
			}
			n.names[name] = append(n.names[name], e.Addresses...)
			n.names[e.Hostname+"."+name] = e.Addresses
			for _, port := range slice.Ports {
				targets[port.Name] = append(targets[port.Name], fmt.Sprint(e.Addresses[0], ":", port.Port))
			}
		}
	}
	ip, err := netip.ParseAddr(s.Spec.ClusterIP)
	if err != nil {
		return nil // headless
	}
	n.names[name] = []netip.Addr{ip}
	for _, port := range s.Spec.Ports {
		target := HostIP + ":1" // refuses connections, as a Service without pods does
		if ready := targets[port.Name]; len(ready) > 0 {
			target = ready[0]
		}
		const rule = "ip daddr %s tcp dport %d dnat to %s;"
		rules = append(rules, fmt.Sprintf(rule, ip, port.Port, target))
		if port.NodePort != 0 {
			rules = append(rules, fmt.Sprintf(rule, HostIP, port.NodePort, target))
		}
	}
	return rules
}

func (n *network) resolve(name string) []netip.Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	if old := n.cache[name]; time.Now().After(old.expiry) {
		n.cache[name] = dnsAnswer{n.names[name], time.Now().Add(DNSCache)}
		if len(old.addresses)+len(n.names[name]) > 0 {
			n.cluster.Notef("DNS caches %s as %v", name, n.names[name])
		}
	}
	return n.cache[name].addresses
}
