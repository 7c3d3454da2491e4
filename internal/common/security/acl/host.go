package acl

import (
	"fmt"
	"net/netip"
	"strings"
)

// ParseHost returns the one address that an ACL's host names, in any spelling that Apache Kafka 4.4.1 accepts. A zone
// is ignored, and a number with leading zeros is not octal. A host name is no address, and is never resolved.
func ParseHost(text string) (netip.Addr, bool) {
	address, zone, hasZone := strings.Cut(text, "%")
	isForeign := func(r rune) bool { return !strings.ContainsRune(zoneCharacters, r) }
	if hasZone && (zone == "" || strings.ContainsFunc(zone, isForeign) || !strings.Contains(address, ":")) {
		return netip.Addr{}, false
	}
	addr, err := netip.ParseAddr(dropLeadingZeros(address))
	return addr.Unmap(), err == nil
}

const zoneCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

// dropLeadingZeros shortens each number of an address to at least one digit.
func dropLeadingZeros(address string) string {
	var out []byte
	isLeading := true
	for i, c := range []byte(address) {
		isLast := i+1 == len(address) || isSeparator(address[i+1])
		if c == '0' && isLeading && !isLast {
			continue
		}
		out, isLeading = append(out, c), isSeparator(c)
	}
	return string(out)
}

func isSeparator(c byte) bool { return c == '.' || c == ':' }

// FormatHost spells an address as Java does. Older brokers match no other spelling.
func FormatHost(addr netip.Addr) string {
	if addr = addr.Unmap(); !addr.Is6() {
		return addr.String()
	}
	b := addr.As16()
	groups := make([]string, 0, len(b)/2)
	for i := 0; i < len(b); i += 2 {
		groups = append(groups, fmt.Sprintf("%x", uint16(b[i])<<8|uint16(b[i+1])))
	}
	return strings.Join(groups, ":")
}
