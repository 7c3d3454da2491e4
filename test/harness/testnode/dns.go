package testnode

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"

	"golang.org/x/net/dns/dnsmessage"
)

// Named hosts are resolved by a DNS server inside the test process. /etc/hosts would not do: Go caches it for five seconds.

// DNSAddress belongs to the router, so every host reaches it.
const DNSAddress = "10.0.0.53"

var dnsRecords sync.Map // fully qualified name → netip.Addr

func setDNS(name, ip string) { dnsRecords.Store(name+".", netip.MustParseAddr(ip)) }

var startDNS = sync.OnceValue(func() error {
	return ServeDNS(func(name string) []netip.Addr {
		if ip, known := dnsRecords.Load(name); known {
			return []netip.Addr{ip.(netip.Addr)}
		}
		return nil
	})
})

// ServeDNS replaces the resolver's settings in the test's mount namespace. The server ends with the test process, which can have
// only one. Names end with a dot.
func ServeDNS(lookup func(name string) []netip.Addr) error {
	if err := setUpRouter(); err != nil {
		return err
	}
	err := RunShell(`ip address add $1/32 dev lo
		echo nameserver $1 > /run/resolv.conf
		mount --bind /run/resolv.conf /etc/resolv.conf`, DNSAddress)
	if err != nil {
		return err
	}
	conn, err := net.ListenPacket("udp", DNSAddress+":53")
	if err != nil {
		return err
	}
	go func() {
		for {
			if err := answerDNS(conn, lookup); err != nil {
				fmt.Fprintln(os.Stderr, "the test's DNS server:", err)
			}
		}
	}()
	return nil
}

// answerDNS responds to one query.
func answerDNS(conn net.PacketConn, lookup func(name string) []netip.Addr) error {
	packet := make([]byte, 1500)
	n, from, err := conn.ReadFrom(packet)
	if err != nil {
		return err
	}
	var m dnsmessage.Message
	if err := m.Unpack(packet[:n]); err != nil {
		return err
	}
	if len(m.Questions) != 1 {
		return errors.New("a query without exactly one question")
	}
	q := m.Questions[0]
	m.Response, m.Authoritative, m.Additionals = true, true, nil
	switch ips := lookup(q.Name.String()); {
	case len(ips) == 0:
		m.RCode = dnsmessage.RCodeNameError
	case q.Type == dnsmessage.TypeA:
		for _, ip := range ips {
			m.Answers = append(m.Answers, dnsmessage.Resource{
				Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
				Body:   &dnsmessage.AResource{A: ip.As4()},
			})
		}
	}
	if packet, err = m.Pack(); err == nil {
		_, err = conn.WriteTo(packet, from)
	}
	return err
}
