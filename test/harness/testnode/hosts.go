package testnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// BrokerPort and ControllerPort are where a node listens when it has a host of its own.
const (
	BrokerPort     = 9092
	ControllerPort = 9093
)

// Hosts gives each node of a cluster its own network namespace, and routes between them in the namespace of the test.
// Unlike Wires it drops real packets, so connects hang and TCP backs off as it does with a dead machine.
type Hosts struct {
	subnet int32 // node N is 10.subnet.N.2
	nodes  []int32
	named  bool            // see ClusterOptions.Named
	places map[int32]int32 // by node: the node whose first address it has now
}

// NeedsNamespaces skips a test that was not started in its own network and mount namespaces.
func NeedsNamespaces(t testing.TB) {
	t.Helper()
	if os.Getenv("WEIR_NAMESPACES") == "" {
		t.Skip("needs root: make bench-faults, bench-clients, test-addresses, test-kubernetes or test-resume")
	}
	if err := setUpRouter(); err != nil {
		t.Fatal(err)
	}
}

// setUpRouter refuses to touch namespaces that outlive the test process.
var setUpRouter = sync.OnceValue(func() error {
	for _, kind := range []string{"net", "mnt"} {
		own, err := os.Readlink("/proc/self/ns/" + kind)
		parent, parentErr := os.Readlink(fmt.Sprintf("/proc/%d/ns/%s", os.Getppid(), kind))
		if err != nil || parentErr != nil {
			return errors.Join(err, parentErr)
		}
		if own == parent {
			return fmt.Errorf("the test shares its %s namespace: run it with -exec 'unshare --net --mount'", kind)
		}
	}
	return RunShell(`mount -t tmpfs tmpfs /run
		ip link set lo up
		cd /proc/sys/net/ipv4
		echo 1 > ip_forward
		echo 0 | tee conf/all/rp_filter conf/default/rp_filter`)
})

// RunShell runs a script with args as its positional parameters.
func RunShell(script string, args ...string) error {
	out, err := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %q: %w\n%s", script, args, err, out)
	}
	return nil
}

func mustRunShell(t testing.TB, script string, args ...string) {
	t.Helper()
	if err := RunShell(script, args...); err != nil {
		t.Fatal(err)
	}
}

var lastSubnet atomic.Int32

func newHosts(t testing.TB, named bool) *Hosts {
	t.Helper()
	NeedsNamespaces(t)
	h := &Hosts{subnet: lastSubnet.Add(1), named: named, places: map[int32]int32{}}
	if named {
		if err := startDNS(); err != nil {
			t.Fatal(err)
		}
	}
	mustRunShell(t, `nft "table ip $1 {
		chain arriving { type filter hook prerouting priority 0; }
		chain leaving { type filter hook postrouting priority 0; }
	}"`, h.table())
	return h
}

func (h *Hosts) table() string          { return fmt.Sprintf("cluster%d", h.subnet) }
func (h *Hosts) name(id int32) string   { return fmt.Sprintf("c%dn%d", h.subnet, id) }
func (h *Hosts) prefix(id int32) string { return fmt.Sprintf("10.%d.%d", h.subnet, id) }
func (h *Hosts) ip(id int32) string     { return h.prefix(cmp.Or(h.places[id], id)) + ".2" }

// HostName returns the name of a node in the DNS of a Named cluster.
func (h *Hosts) HostName(id int32) string { return h.name(id) + ".test" }

// create makes a host and returns its namespace.
func (h *Hosts) create(t testing.TB, id int32) string {
	t.Helper()
	h.nodes = append(h.nodes, id)
	mustRunShell(t, `ip netns add $1
		ip link add $1 up type veth peer name eth0 netns $1
		ip address add $2.1/24 dev $1
		ip -n $1 address add $2.2/24 dev eth0
		ip -n $1 link set lo up
		ip -n $1 link set eth0 up
		ip -n $1 route add default via $2.1`, h.name(id), h.prefix(id))
	h.UpdateDNS()
	return h.name(id)
}

// add moves a node's listeners to a new host.
func (h *Hosts) add(t testing.TB, n *Node) {
	t.Helper()
	n.namespace = h.create(t, n.ID)
	host := h.ip(n.ID)
	if h.named {
		host = h.HostName(n.ID)
	}
	var listeners []string
	if n.Addr != "" {
		n.Addr = fmt.Sprintf("%s:%d", host, BrokerPort)
		listeners = append(listeners, "PLAINTEXT://"+n.Addr)
	}
	if n.Controller != "" {
		n.Controller = fmt.Sprintf("%s:%d", host, ControllerPort)
		listeners = append(listeners, "CONTROLLER://"+n.Controller)
	}
	n.props["listeners"] = strings.Join(listeners, ",")
	if h.named {
		n.props["advertised.listeners"] = n.props["listeners"]
		n.props["listeners"] = strings.ReplaceAll(n.props["listeners"], host, "")
	}
}

// Move gives a node of a Named cluster, which must be down, the address that the node with the id place had first. DNS does not
// follow before UpdateDNS.
func (h *Hosts) Move(n *Node, place int32) {
	h.places[n.ID], n.namespace = place, h.name(place)
}

// UpdateDNS makes every node's name resolve to its present address.
func (h *Hosts) UpdateDNS() {
	for _, id := range h.nodes {
		setDNS(h.HostName(id), h.ip(id))
	}
}

// Dialer returns a dial function for clients that know the nodes' present addresses, whatever DNS says.
func (h *Hosts) Dialer() func(ctx context.Context, network, address string) (net.Conn, error) {
	ips := map[string]string{}
	for _, id := range h.nodes {
		ips[h.HostName(id)] = h.ip(id)
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(cmp.Or(ips[host], host), port))
	}
}

// Disconnect drops all packets from and to a node, those of clients too.
func (h *Hosts) Disconnect(t testing.TB, id int32) {
	t.Helper()
	mustRunShell(t, `nft "add rule $1 arriving ip saddr $2 drop; add rule $1 leaving ip daddr $2 drop"`, h.table(), h.ip(id))
}

// Isolate drops all packets between a node and the other nodes, from one instant. Clients still reach it.
func (h *Hosts) Isolate(t testing.TB, id int32) {
	t.Helper()
	var all []string
	for _, other := range h.nodes {
		all = append(all, h.ip(other))
	}
	mustRunShell(t, `nft "add rule $1 arriving ip saddr $2 ip daddr { $3 } drop
		add rule $1 arriving ip daddr $2 ip saddr { $3 } drop"`, h.table(), h.ip(id), strings.Join(all, ","))
}

// Drop drops the packets from one node to another, but not those in the opposite direction.
func (h *Hosts) Drop(t testing.TB, from, to int32) {
	t.Helper()
	mustRunShell(t, `nft add rule $1 arriving ip saddr $2 ip daddr $3 drop`, h.table(), h.ip(from), h.ip(to))
}

// BlockPort drops the packets from all other nodes to one port of a node. Clients still reach it.
func (h *Hosts) BlockPort(t testing.TB, id int32, port int) {
	t.Helper()
	mustRunShell(t, `nft add rule $1 arriving ip daddr $2 tcp dport $3 drop`, h.table(), h.ip(id), fmt.Sprint(port))
}

// Heal stops dropping packets.
func (h *Hosts) Heal(t testing.TB) {
	t.Helper()
	mustRunShell(t, `nft flush table $1`, h.table())
}
