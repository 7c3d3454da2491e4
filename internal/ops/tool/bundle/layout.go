package bundle

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/lazy"
)

// hostPlaceholder in a directory's name lets several nodes share a machine.
const hostPlaceholder = "{host}"

// usualControllers is the smallest quorum that survives the loss of a machine.
const usualControllers = 3

// Layout is what the bundles are made from. It holds no secret.
type Layout struct {
	ClusterID string         `json:"clusterId"`
	ConfigDir string         `json:"configDir"`
	DataDirs  []string       `json:"dataDirs"`
	Ports     map[string]int `json:"ports"`
	// Settings are further lines of every node's file, as KEY=VALUE.
	Settings []string `json:"settings,omitempty"`
	// Names are in the certificate of every node.
	Names []string `json:"names,omitempty"`
	// Certificates is the directory with the operator's certificates for the clients' port; "" for none.
	Certificates string `json:"certificates,omitempty"`
	Nodes        []Node `json:"nodes"`
}

// Node is one machine of a Layout.
type Node struct {
	ID         int32    `json:"id"`
	Host       string   `json:"host"`
	Broker     bool     `json:"broker"`
	Controller bool     `json:"controller"`
	Rack       string   `json:"rack,omitempty"`
	Names      []string `json:"names,omitempty"`
	// DataDirs replace those of the Layout.
	DataDirs []string `json:"dataDirs,omitempty"`
}

func defaultPorts() map[string]int {
	return map[string]int{"client": 9092, "controller": 9093, "broker": 9094, "registry": 8081, "metrics": 9404}
}

var dnsName = lazy.Regexp(`^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)*[a-z]([a-z0-9-]{0,61}[a-z0-9])?$`)

// parseHost returns the usual spelling of a DNS name or an IP address.
func parseHost(text string) (string, error) {
	const longestName = 253
	ip, err := netip.ParseAddr(strings.Trim(text, "[]"))
	if err == nil && ip.Zone() == "" && !ip.IsUnspecified() && !ip.IsMulticast() {
		return ip.Unmap().String(), nil
	}
	name := strings.ToLower(strings.TrimSuffix(text, "."))
	switch {
	case dnsName().MatchString(name) && len(name) <= longestName:
		return name, nil
	case strings.Contains(text, ","):
		return "", fmt.Errorf("%+q is not one host: separate hosts by spaces", text)
	case err != nil && strings.Contains(text, ":"):
		return "", fmt.Errorf("%+q is not a host: leave out the scheme and the port", text)
	}
	return "", fmt.Errorf("%+q is not a host name or the IP address of a machine", text)
}

// addNodes appends a node with the next id for each host, and returns the hosts in their usual spelling.
func (l *Layout) addNodes(hosts []string, template Node) (added []string, err error) {
	for _, text := range hosts {
		node := template
		node.Host, err = parseHost(text)
		if err != nil {
			return nil, err
		}
		if slices.Contains(l.listHosts(), node.Host) {
			return nil, fmt.Errorf("the cluster would have the host %s twice", node.Host)
		}
		node.ID = 1
		for _, other := range l.Nodes {
			node.ID = max(node.ID, other.ID+1)
		}
		l.Nodes = append(l.Nodes, node)
		added = append(added, node.Host)
	}
	return added, nil
}

func (l *Layout) listHosts() []string {
	var hosts []string
	for _, node := range l.Nodes {
		hosts = append(hosts, node.Host)
	}
	return hosts
}

// findNode returns the node of a host, which must be one of the allowed.
func (l *Layout) findNode(text string, allowed []string) (*Node, error) {
	host, err := parseHost(text)
	if err != nil {
		return nil, err
	}
	if !slices.Contains(allowed, host) {
		return nil, fmt.Errorf("%s is not one of the hosts %s", host, strings.Join(allowed, ", "))
	}
	return &l.Nodes[slices.Index(l.listHosts(), host)], nil
}

// setRacks reads pairs of HOST=RACK for some of the hosts.
func (l *Layout) setRacks(pairs, hosts []string) error {
	for _, pair := range pairs {
		host, rack, _ := strings.Cut(pair, "=")
		rack = strings.TrimSpace(rack)
		if rack == "" {
			return fmt.Errorf("--rack %+q: write HOST=RACK", pair)
		}
		node, err := l.findNode(strings.TrimSpace(host), hosts)
		if err != nil {
			return fmt.Errorf("--rack: %w", err)
		}
		if node.Rack != "" {
			return fmt.Errorf("--rack names %s twice", node.Host)
		}
		node.Rack = rack
	}
	hasRacks := slices.ContainsFunc(l.Nodes, func(n Node) bool { return n.Broker && n.Rack != "" })
	for _, node := range l.Nodes {
		if hasRacks && node.Broker && node.Rack == "" {
			return fmt.Errorf("%s has no rack; give --rack HOST=RACK for all brokers or for none", node.Host)
		}
	}
	return nil
}

// addNames reads entries of NAME, for all nodes, or HOST=NAME, for one of the hosts.
func (l *Layout) addNames(entries, hosts []string) error {
	for _, entry := range entries {
		names := &l.Names
		host, text, isForOne := strings.Cut(entry, "=")
		if isForOne {
			node, err := l.findNode(host, hosts)
			if err != nil {
				return fmt.Errorf("--name: %w", err)
			}
			names = &node.Names
		} else {
			text = entry
		}
		name, err := parseHost(text)
		if err != nil {
			return fmt.Errorf("--name: %w", err)
		}
		if !slices.Contains(*names, name) {
			*names = append(*names, name)
		}
	}
	return nil
}

func (l *Layout) setPorts(changed map[string]int) error {
	l.Ports = defaultPorts()
	known := slices.Sorted(maps.Keys(l.Ports))
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		port := changed[name]
		if !slices.Contains(known, name) {
			return fmt.Errorf("--port %+q: the ports are %s", name, strings.Join(known, ", "))
		}
		if port < 1 || port > math.MaxUint16 {
			return fmt.Errorf("--port %s=%d: use 1 to %d", name, port, math.MaxUint16)
		}
		l.Ports[name] = port
	}
	if len(slices.Compact(slices.Sorted(maps.Values(l.Ports)))) < len(known) {
		return errors.New("--port: two ports have the same number")
	}
	return nil
}

// chooseControllers makes controllers of three brokers, in as many racks as possible. A smaller cluster gets one,
// because two controllers would stop when either fails.
func (l *Layout) chooseControllers() {
	count := usualControllers
	if len(l.Nodes) < usualControllers {
		count = 1
	}
	perRack := map[string]int{}
	for range count {
		var best *Node
		for i := range l.Nodes {
			node := &l.Nodes[i]
			if !node.Controller && (best == nil || perRack[node.Rack] < perRack[best.Rack]) {
				best = node
			}
		}
		best.Controller = true
		perRack[best.Rack]++
	}
}

// checkDirs refuses relative paths, which would depend on where a node is started.
func checkDirs(dirs ...string) error {
	for _, dir := range dirs {
		if !filepath.IsAbs(dir) || strings.Contains(dir, ",") {
			return fmt.Errorf("%+q: a node's directory must be an absolute path without commas", dir)
		}
	}
	return nil
}

func (n Node) expand(dir string) string {
	return filepath.Clean(strings.ReplaceAll(dir, hostPlaceholder, n.Host))
}

// listNames returns all names of a node's certificate.
func (l *Layout) listNames(n Node) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat([]string{n.Host}, n.Names, l.Names))))
}

func (l *Layout) address(host, port string) string {
	return net.JoinHostPort(host, strconv.Itoa(l.Ports[port]))
}

// listAddresses returns one port's address on each node that has a role.
func (l *Layout) listAddresses(port string, hasRole func(Node) bool) []string {
	var addresses []string
	for _, node := range l.Nodes {
		if hasRole(node) {
			addresses = append(addresses, l.address(node.Host, port))
		}
	}
	return addresses
}

func isBroker(n Node) bool     { return n.Broker }
func isController(n Node) bool { return n.Controller }

func (n Node) listRoles() []string {
	var roles []string
	if n.Broker {
		roles = append(roles, "broker")
	}
	if n.Controller {
		roles = append(roles, "controller")
	}
	return roles
}

func (n Node) describe() string {
	text := fmt.Sprintf("%s is node %d, a %s", n.Host, n.ID, strings.Join(n.listRoles(), " and "))
	if n.Rack != "" {
		text += " in rack " + n.Rack
	}
	return text
}
