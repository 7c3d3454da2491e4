package compat

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// Fixtures hold these ports, so they cannot change. The first port of each range is a lock: tests that share it take turns.
const (
	zooKeeperPorts        = 21810 // and ten higher for the killed fixture
	format3ZooKeeperPorts = 21830 // likewise
	convertedPorts        = 21850
	mirrorSourcePorts     = 21860
	profilePorts          = 21862
	format4ZooKeeperPorts = 21870 // and ten higher
	format5ZooKeeperPorts = 21890 // likewise
	format6ZooKeeperPorts = 21910 // likewise
	format7ZooKeeperPorts = 21930 // likewise
)

// firstPort returns the range of a fixture with ZooKeeper-era files.
func (f fixture) firstPort() int {
	if f.layout == converted {
		return convertedPorts
	}
	port := zooKeeperPorts
	if f.hasFormat3() {
		port = format3ZooKeeperPorts
	}
	if f.hasFormat4() {
		port = format4ZooKeeperPorts
	}
	if f.hasFormat5() {
		port = format5ZooKeeperPorts
	}
	if f.hasFormat6() {
		port = format6ZooKeeperPorts
	}
	if f.hasFormat7() {
		port = format7ZooKeeperPorts
	}
	if f.killed {
		port += 10
	}
	return port
}

// restoreAt restores the release's static fixture with its SASL listener in a fixed range, where a link or a profile finds it.
func (r release) restoreAt(t *testing.T, binary string, firstPort int) *cluster {
	var lock net.Listener
	testnode.Until(t, 4*testnode.Patience, "the fixed ports are free", func() (err error) {
		lock, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", firstPort))
		return err
	})
	t.Cleanup(func() { lock.Close() })
	c, addr := fixture{release: r, layout: staticVoter}.restore(t, binary), fmt.Sprintf("127.0.0.1:%d", firstPort+1)
	c.broker.SetProp(t, "listeners", strings.Replace(c.broker.Prop("listeners"), c.saslAddr, addr, 1))
	c.saslAddr = addr
	return c
}
