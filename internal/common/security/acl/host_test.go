package acl

import "testing"

func TestHostMatchesInEverySpellingOfItsAddress(t *testing.T) {
	for _, c := range []struct {
		client  string
		matches []string
		misses  []string
	}{
		{
			"2001:db8::1",
			[]string{"2001:db8::1", "2001:DB8:0:0:0:0:0:1", "2001:0db8::0001", "2001:db8::0.0.0.1", "2001:db8::1%eth0"},
			[]string{"2001:db8::10", "[2001:db8::1]", "2001:db8::1%", "2001:db8::1%a b", " 2001:db8::1"},
		},
		{
			"10.0.0.100",
			[]string{"10.0.0.100", "010.000.0.0100", "::ffff:10.0.0.100", "::ffff:a00:64", "::ffff:010.0.0.100"},
			[]string{"10.0.0.1", "012.0.0.100", "10.100", "::10.0.0.100", "10.0.0.100%1", "10.0.0.356", "host", ""},
		},
		{"fe80::1%eth0", []string{"fe80::1", "fe80::1%2"}, []string{"fe80::2%eth0"}},
	} {
		check := func(host string, wantDenied, wantAllowed Decision) {
			denying := setOf(
				entry(allow, "User:a", "*", read, literal, "t"), entry(deny, "User:a", host, read, literal, "t"))
			allowing := setOf(entry(allow, "User:a", host, read, literal, "t"))
			denied := Policy{}.Decide(denying, subject("a", c.client), read, topic, "t")
			allowed := Policy{}.Decide(allowing, subject("a", c.client), read, topic, "t")
			if denied != wantDenied || allowed != wantAllowed {
				t.Errorf("%s with the host %q: after a DENY %v, after an ALLOW %v", c.client, host, denied, allowed)
			}
		}
		for _, host := range c.matches {
			check(host, DeniedByACL, Allowed)
		}
		for _, host := range c.misses {
			check(host, Allowed, DeniedNoMatch)
		}
	}
}
