package testnode

import (
	"bytes"
	"fmt"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"
)

// Each function here makes one machine slow for nodes and clients alike, and returns the function that heals it.

// AddDelay lengthens every round trip to a node. Packets keep their order.
func (h *Hosts) AddDelay(t testing.TB, id int32, delay time.Duration) (heal func()) {
	t.Helper()
	table := fmt.Sprint(1000 + lastSubnet.Add(1))
	name := "far" + table
	device, err := openTunnel(name)
	if err != nil {
		t.Fatalf("creating a TUN device: %v", err)
	}
	var relay sync.WaitGroup
	relay.Go(func() { delayPackets(device, delay) })
	t.Cleanup(func() {
		if err := device.Close(); err != nil {
			t.Error(err)
		}
		relay.Wait()
	})
	// The test's own packets come back through the device with a local source address.
	mustRunShell(t, `ip link set $1 txqueuelen 10000 up
		echo 1 > /proc/sys/net/ipv4/conf/$1/accept_local
		ip route add default dev $1 src $4.1 table $2
		ip rule add priority 1 iif $1 table main
		ip rule add priority 2 to $3 table $2`, name, table, h.ip(id), h.prefix(id))
	return func() { mustRunShell(t, `ip rule delete priority 2 to $1 table $2`, h.ip(id), table) }
}

// delayPackets writes back what it reads, until the device is closed.
func delayPackets(device *os.File, delay time.Duration) {
	queue := make(chan packet, queuedPackets)
	var writing sync.WaitGroup
	defer writing.Wait()
	defer close(queue)
	writing.Go(func() {
		for p := range queue {
			time.Sleep(time.Until(p.due)) // this is the link's delay
			_, _ = device.Write(p.bytes)  // a packet that the kernel refuses is lost, as on any link
		}
	})
	buffer := make([]byte, maxPacket)
	for {
		n, err := device.Read(buffer)
		if err != nil {
			return
		}
		queue <- packet{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
	}
}

// LimitRate narrows a node's link in each direction.
func (h *Hosts) LimitRate(t testing.TB, id int32, bitsPerSecond int) (heal func()) {
	t.Helper()
	mustRunShell(t, `tc qdisc add dev $1 root tbf rate $2 burst 16k latency 200ms
		tc -n $1 qdisc add dev eth0 root tbf rate $2 burst 16k latency 200ms`, h.name(id), fmt.Sprint(bitsPerSecond))
	return func() {
		mustRunShell(t, `tc qdisc delete dev $1 root; tc -n $1 qdisc delete dev eth0 root`, h.name(id))
	}
}

// LosePackets drops a share of a node's packets in each direction. Healing it heals all cuts too.
func (h *Hosts) LosePackets(t testing.TB, id int32, percent int) (heal func()) {
	t.Helper()
	mustRunShell(t, `nft "add rule $1 arriving ip saddr $2 numgen random mod 100 < $3 drop
		add rule $1 leaving ip daddr $2 numgen random mod 100 < $3 drop"`, h.table(), h.ip(id), fmt.Sprint(percent))
	return func() { h.Heal(t) }
}

// Hide drops the packets between a node and the clients. Other nodes still reach it. Healing it heals all cuts too.
func (h *Hosts) Hide(t testing.TB, id int32) (heal func()) {
	t.Helper()
	mustRunShell(t, `nft "add rule $1 arriving ip daddr $2.1 drop; add rule $1 leaving ip saddr $2.1 drop"`,
		h.table(), h.prefix(id))
	return func() { h.Heal(t) }
}

// Starve lets the node's process run for only 100 ms in every 300.
func (n *Node) Starve(t testing.TB) (heal func()) {
	healed := make(chan struct{})
	var starving sync.WaitGroup
	p := n.proc
	starving.Go(func() {
		for {
			p.signal(syscall.SIGSTOP)
			time.Sleep(200 * time.Millisecond) // this is the fault
			p.signal(syscall.SIGCONT)
			select {
			case <-healed:
				return
			case <-time.After(100 * time.Millisecond):
			}
		}
	})
	heal = sync.OnceFunc(func() {
		close(healed)
		starving.Wait()
	})
	t.Cleanup(heal)
	return heal
}
