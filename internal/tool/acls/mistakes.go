package acls

import (
	"fmt"
	"net/netip"
	"strings"
)

// likelyMistakes describes the parts of a rule that are valid but match no request. That is worst in a DENY.
func likelyMistakes(r resourceACL) []string {
	var out []string
	if r.name != "*" && strings.Contains(r.name, "*") {
		out = append(out, fmt.Sprintf("the * in %q is not a wildcard; for a prefix, leave it out and add --resource-pattern-type prefixed", r.name))
	}
	for _, a := range r.entries {
		kind, user, _ := strings.Cut(a.principal, ":")
		switch {
		case kind != "User":
			out = append(out, fmt.Sprintf("%q matches no client of the standard authorizer: principals begin with User:", a.principal))
		case strings.Contains(user, ",User:"):
			out = append(out, fmt.Sprintf("%q is one principal; repeat the flag for each user", a.principal))
		}
		if !isClientAddress(a.host) {
			out = append(out, fmt.Sprintf("host %q matches no client: write *, or one address such as 10.0.0.1 or 0:0:0:0:0:0:0:1", a.host))
		}
	}
	return out
}

func isClientAddress(host string) bool {
	_, err := netip.ParseAddr(host)
	return host == "*" || err == nil && !strings.Contains(host, "::")
}
