package acl

import (
	"errors"
	"net/netip"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/principal"
)

// IsRange reports whether an ACL's host is meant as a CIDR range (KIP-1276).
func IsRange(host string) bool { return strings.Contains(host, "/") }

// ParseRange returns the network of a host in CIDR notation. It accepts what Apache Kafka accepts, so that all nodes of a
// mixed cluster have the same rules: host bits, leading zeros, and brackets or a zone on an IPv6 address.
func ParseRange(host string) (netip.Prefix, error) {
	address, length, _ := strings.Cut(host, "/")
	if strings.Contains(address, ":") {
		return parseRange6(address, length)
	}
	var octets [4]byte
	parts := strings.Split(address, ".")
	if len(parts) != len(octets) {
		return netip.Prefix{}, errNotAddress
	}
	for i, part := range parts {
		n, err := strconv.ParseUint(part, 10, 8)
		if err != nil || len(part) > 3 {
			return netip.Prefix{}, errNotAddress
		}
		octets[i] = byte(n)
	}
	bits, err := strconv.ParseUint(length, 10, 8)
	if err != nil || len(length) > 2 || bits > 32 {
		return netip.Prefix{}, errors.New("the prefix length must be between 0 and 32")
	}
	return netip.AddrFrom4(octets).Prefix(int(bits))
}

var errNotAddress = errors.New("the part before the slash is not an IP address")

func parseRange6(address, length string) (netip.Prefix, error) {
	if strings.HasPrefix(address, "[") && strings.HasSuffix(address, "]") {
		address = address[1 : len(address)-1]
	}
	addr, err := netip.ParseAddr(address)
	if err != nil {
		return netip.Prefix{}, errNotAddress
	}
	if addr.Is4In6() {
		return netip.Prefix{}, errors.New("write an IPv4 range in IPv4 notation")
	}
	bits, err := strconv.Atoi(length)
	if err != nil || bits < 0 || bits > 128 {
		return netip.Prefix{}, errors.New("the prefix length must be between 0 and 128")
	}
	return addr.Prefix(bits)
}

// WithRanges returns the set in which CIDR ranges match their addresses, or, as in the zero value, match nobody.
func (s Set) WithRanges(match bool) Set {
	s.ranges = match
	return s
}

// decideRanges looks up the networks that contain the subject's host, one for each prefix length in use.
func (g *grants) decideRanges(who *Subject, op kmsg.ACLOperation) Decision {
	decision := DeniedNoMatch
	for _, bits := range g.lengths {
		network, err := who.Host.Unmap().Prefix(bits)
		if err != nil || !network.IsValid() { // an IPv6 length and an IPv4 host, or no host
			continue
		}
		for _, p := range [...]principal.Principal{who.Principal, principal.User(Wildcard)} {
			for _, r := range g.get(rangeGrantee(p, network)) {
				decision = max(decision, r.decide(op))
			}
		}
	}
	return decision
}

func rangeGrantee(p principal.Principal, network netip.Prefix) grantee {
	g := newGrantee(p, network.Addr())
	g.isRange, g.bits = true, network.Bits()
	return g
}
