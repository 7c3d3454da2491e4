package testnode

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// ZooKeeperEraOptions describe a cluster that is configured with ZooKeeper-era files.
type ZooKeeperEraOptions struct {
	Binary  string            // the weir to run; that of Binary when empty
	LogDirs int               // of the broker; 1 when 0
	Chroot  string            // of zookeeper.connect
	Props   map[string]string // more keys of the broker's file
	// FirstPort is the first of four loopback ports, below the ephemeral range. They are fixed so that stored directories can be
	// started at the addresses that their metadata holds. Tests that name the same port take turns.
	FirstPort int
}

// NewZooKeeperEra returns a controller with a zookeeper.properties and broker 1 with a zookeeper.connect. It starts nothing.
// Both format their directories at their first start.
func NewZooKeeperEra(t testing.TB, o ZooKeeperEraOptions) (controller, broker *Node) {
	t.Helper()
	port := func(i int) string { return strconv.Itoa(o.FirstPort + i) }
	address := func(i int) string { return "127.0.0.1:" + port(i) }
	lock, clients, quorum, kafka := 0, 1, 2, 3
	held := awaitPort(t, address(lock))
	t.Cleanup(func() { held.Close() })
	for _, i := range []int{clients, quorum, kafka} {
		awaitPort(t, address(i)).Close()
	}
	if o.Binary == "" {
		o.Binary = Binary(t)
	}

	controller = &Node{ID: 2000000001, Controller: address(quorum), roles: ControllerOnly, command: "zookeeper-server"}
	broker = &Node{ID: 1, Addr: address(kafka), roles: BrokerOnly}
	controller.Dir, broker.Dir = TempDir(t), TempDir(t)
	controller.LogDirs = []string{filepath.Join(controller.Dir, "zookeeper")}
	for i := range cmp.Or(o.LogDirs, 1) {
		broker.LogDirs = append(broker.LogDirs, filepath.Join(broker.Dir, fmt.Sprintf("data-%d", i+1)))
	}
	controller.props = map[string]string{
		"dataDir":              controller.LogDirs[0],
		"clientPort":           port(clients),
		"clientPortAddress":    "127.0.0.1",
		"weir.controller.port": port(quorum),
	}
	broker.props = map[string]string{
		"broker.id":                        "1",
		"listeners":                        "PLAINTEXT://" + broker.Addr,
		"log.dirs":                         strings.Join(broker.LogDirs, ","),
		"zookeeper.connect":                address(clients) + o.Chroot,
		"offsets.topic.replication.factor": "1",
		"transaction.state.log.replication.factor":         "1",
		"transaction.state.log.min.isr":                    "1",
		"share.coordinator.state.topic.replication.factor": "1",
		"share.coordinator.state.topic.min.isr":            "1",
		"group.initial.rebalance.delay.ms":                 "0",
	}
	maps.Copy(broker.props, o.Props)
	for _, n := range []*Node{controller, broker} {
		n.system, n.binary = Ours, o.Binary
		n.writeProps(t)
		t.Cleanup(func() { n.cleanup(t) })
	}
	return controller, broker
}

// NewZooKeeperEraHosts returns three named hosts, each with a member of an ensemble and a broker. It starts nothing. A member's
// file has ownHost in its own server.N line, and the names of the others.
func NewZooKeeperEraHosts(t testing.TB, ownHost string) (controllers, brokers *Cluster) {
	t.Helper()
	const size, ensembleBaseID, quorumPort = 3, 2000000000, 2888
	h := newHosts(t, true)
	controllers, brokers = &Cluster{Hosts: h}, &Cluster{Hosts: h}
	var connect []string
	for id := int32(1); id <= size; id++ {
		connect = append(connect, h.HostName(id)+":2181")
	}
	for id := int32(1); id <= size; id++ {
		member := &Node{ID: ensembleBaseID + id, Dir: TempDir(t), roles: ControllerOnly, command: "zookeeper-server"}
		member.Controller = fmt.Sprintf("%s:%d", h.HostName(id), quorumPort)
		member.LogDirs = []string{TempDir(t)}
		member.props = map[string]string{"dataDir": member.LogDirs[0], "clientPort": "2181"}
		for other := int32(1); other <= size; other++ {
			host := h.HostName(other)
			if other == id {
				host = ownHost
			}
			member.props[fmt.Sprintf("server.%d", other)] = fmt.Sprintf("%s:%d:3888", host, quorumPort)
		}
		if err := os.WriteFile(filepath.Join(member.LogDirs[0], "myid"), fmt.Appendln(nil, id), 0o644); err != nil {
			t.Fatal(err)
		}
		broker := &Node{ID: id, Dir: TempDir(t), roles: BrokerOnly, Addr: fmt.Sprintf("%s:%d", h.HostName(id), BrokerPort)}
		broker.LogDirs = []string{filepath.Join(broker.Dir, "data-1")}
		broker.props = map[string]string{
			"broker.id":         fmt.Sprint(id),
			"listeners":         "PLAINTEXT://" + broker.Addr,
			"log.dirs":          broker.LogDirs[0],
			"zookeeper.connect": strings.Join(connect, ",") + "/kafka",
		}
		namespace := h.create(t, id)
		for _, n := range []*Node{member, broker} {
			n.system, n.binary, n.namespace = Ours, Binary(t), namespace
			n.writeProps(t)
			t.Cleanup(func() { n.cleanup(t) })
		}
		controllers.Nodes, brokers.Nodes = append(controllers.Nodes, member), append(brokers.Nodes, broker)
	}
	return controllers, brokers
}

func awaitPort(t testing.TB, address string) (ln net.Listener) {
	t.Helper()
	Until(t, 4*Patience, address+" is free", func() (err error) {
		ln, err = net.Listen("tcp", address)
		return err
	})
	return ln
}
