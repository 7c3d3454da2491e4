package testnode

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"
)

// Sites puts long links between groups of Hosts. The router sends each packet from one site to another through a TUN device,
// and this process holds it back. So TCP sees the delay and the limited rate, also on a kernel without netem.
// The test's own connections are close to every site.
type Sites struct {
	name      string // of the device; its number is that of the routing table
	table     string
	device    *os.File
	roundTrip time.Duration
	rate      float64 // bytes per second, between two sites in each direction
	running   sync.WaitGroup

	mu     sync.Mutex
	siteOf map[netip.Addr]string
	links  map[[2]string]*longLink
	cut    map[[2]string]bool
}

// longLink is one direction between two sites.
type longLink struct {
	queue chan packet
	idle  time.Time // when it has sent all that it has taken
}

type packet struct {
	bytes []byte
	due   time.Time
}

const (
	// Each packet follows a virtio header, which lets a large segment of TCP pass as one packet.
	virtioHeaderLen = 10
	maxPacket       = virtioHeaderLen + 1<<16
	queuedPackets   = 1 << 15
)

// NewSites returns sites without hosts. A link queues one round trip's worth of bytes, as routers do, and drops the rest.
func NewSites(t testing.TB, roundTrip time.Duration, bytesPerSecond float64) *Sites {
	t.Helper()
	NeedsNamespaces(t)
	number := strconv.Itoa(1000 + int(lastSubnet.Add(1)))
	s := &Sites{
		name: "wan" + number, table: number, roundTrip: roundTrip, rate: bytesPerSecond,
		siteOf: map[netip.Addr]string{}, links: map[[2]string]*longLink{}, cut: map[[2]string]bool{},
	}
	var err error
	if s.device, err = openTunnel(s.name); err != nil {
		t.Fatalf("creating a TUN device: %v", err)
	}
	s.running.Go(s.read)
	t.Cleanup(func() {
		if err := s.device.Close(); err != nil {
			t.Error(err)
		}
		s.running.Wait()
	})
	mustRunShell(t, `ip link set $1 txqueuelen 10000 up; ip route add default dev $1 table $2`, s.name, s.table)
	return s
}

// Place puts a node's host into a site.
func (s *Sites) Place(t testing.TB, h *Hosts, id int32, site string) {
	t.Helper()
	address := netip.MustParseAddr(h.ip(id))
	s.mu.Lock()
	defer s.mu.Unlock()
	for other, its := range s.siteOf {
		if its != site { // what this process sends on has come in through the device, and takes the usual route
			mustRunShell(t, `ip rule add iif $1 to $2 table $5; ip rule add iif $3 to $4 table $5`,
				h.name(id), other.String(), interfaceOf(other), address.String(), s.table)
			for _, pair := range [][2]string{{site, its}, {its, site}} {
				if s.links[pair] == nil {
					l := &longLink{queue: make(chan packet, queuedPackets)}
					s.links[pair] = l
					s.running.Go(func() { s.deliver(l) })
				}
			}
		}
	}
	s.siteOf[address] = site
}

// interfaceOf returns the router's interface to a host; see Hosts.name.
func interfaceOf(host netip.Addr) string {
	a := host.As4()
	return fmt.Sprintf("c%dn%d", a[1], a[2])
}

// Cut drops all packets between a site and the given others, or all others if none is given.
func (s *Sites) Cut(site string, others ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(others) == 0 {
		for _, other := range s.siteOf {
			others = append(others, other)
		}
	}
	for _, other := range others {
		s.cut[[2]string{site, other}], s.cut[[2]string{other, site}] = true, true
	}
}

// Heal ends all cuts.
func (s *Sites) Heal() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.cut)
}

// read takes packets until the device is closed.
func (s *Sites) read() {
	buffer := make([]byte, maxPacket)
	for {
		n, err := s.device.Read(buffer)
		if err != nil {
			break
		}
		s.enqueue(buffer[:n])
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.links {
		close(l.queue)
	}
}

func (s *Sites) enqueue(raw []byte) {
	const ipv4, headerLen, sourceAt, destinationAt = 4, 20, 12, 16
	ip := raw[min(virtioHeaderLen, len(raw)):]
	if len(ip) < headerLen || ip[0]>>4 != ipv4 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	pair := [2]string{s.siteOf[netip.AddrFrom4([4]byte(ip[sourceAt:]))], s.siteOf[netip.AddrFrom4([4]byte(ip[destinationAt:]))]}
	l, now := s.links[pair], time.Now()
	if l == nil || s.cut[pair] || l.idle.Sub(now) > s.roundTrip || len(l.queue) == cap(l.queue) {
		return
	}
	if l.idle.Before(now) {
		l.idle = now
	}
	l.idle = l.idle.Add(time.Duration(float64(len(ip)) / s.rate * float64(time.Second)))
	l.queue <- packet{bytes.Clone(raw), l.idle.Add(s.roundTrip / 2)}
}

func (s *Sites) deliver(l *longLink) {
	for p := range l.queue {
		time.Sleep(time.Until(p.due))  // this is the link's delay
		_, _ = s.device.Write(p.bytes) // a packet that the kernel refuses is lost, as on any link
	}
}

// Stream sends bytes from one host to another on a new TCP connection, and returns when all have arrived.
func (h *Hosts) Stream(from, to int32, size int64) error {
	var listener net.Listener
	if err := within(h.name(from), func() (err error) {
		listener, err = net.Listen("tcp", h.ip(from)+":0")
		return err
	}); err != nil {
		return err
	}
	defer listener.Close()
	var receiver net.Conn
	if err := within(h.name(to), func() (err error) {
		receiver, err = net.Dial("tcp", listener.Addr().String())
		return err
	}); err != nil {
		return err
	}
	defer receiver.Close()
	sender, err := listener.Accept()
	if err != nil {
		return err
	}
	go func() {
		defer sender.Close()
		for block := make([]byte, 1<<20); ; {
			if _, err := sender.Write(block); err != nil { // the receiver has closed, or reports the failure
				return
			}
		}
	}()
	_, err = io.CopyN(io.Discard, receiver, size)
	return err
}
