package acl

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/principal"
)

// Apache Kafka 4.4.0 accepts and refuses the same texts. An empty network stands for a refusal.
var rangeTexts = map[string]string{
	"10.0.0.0/8": "10.0.0.0/8", "10.1.2.3/8": "10.0.0.0/8", "010.0.0.0/08": "10.0.0.0/8", "10.0.0.0/0": "0.0.0.0/0",
	"10.0.0.1/32": "10.0.0.1/32", "::/0": "::/0", "[::1]/128": "::1/128", "2001:DB8::5/032": "2001:db8::/32",
	"2001:db8::/+32": "2001:db8::/32", "fe80::1%1/64": "fe80::/64", "64:ff9b::10.0.0.0/104": "64:ff9b::a00:0/104",
	"10.0.0.0/33": "", "10.0.0.0/008": "", "0010.0.0.0/8": "", "10.0.0.0/+8": "", "10.0/8": "", "localhost/8": "", "/8": "",
	"10.0.0.0/": "", "2001:db8::/129": "", "::ffff:10.0.0.0/104": "", " 10.0.0.0/8": "", "10.0.0.0/8/8": "",
	"10.0.0.0/255.0.0.0": "", "256.0.0.0/8": "",
}

func TestParseRange(t *testing.T) {
	for text, want := range rangeTexts {
		if got, err := ParseRange(text); (err != nil) != (want == "") || err == nil && got.String() != want {
			t.Errorf("%q: %v, %v; want %q", text, got, err, want)
		}
	}
}

func FuzzParseRange(f *testing.F) {
	for text := range rangeTexts {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := ParseRange(text); err == nil && (!got.IsValid() || got != got.Masked() || !IsRange(text)) {
			t.Errorf("%q: %v", text, got)
		}
	})
}

func TestRangesDecide(t *testing.T) {
	entry := func(id byte, text string, permission kmsg.ACLPermissionType) Entry {
		who, host, _ := strings.Cut(text, " ")
		return Entry{ID: uuid.UUID{id}, ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "t", Pattern: kmsg.ACLResourcePatternTypeLiteral,
			Principal: who, Host: host, Operation: kmsg.ACLOperationRead, Permission: permission}
	}
	allow, deny := kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny
	set := Set{}.With(entry(1, "User:a 10.0.0.0/8", allow)).With(entry(2, "User:* 10.1.0.0/16", deny)).
		With(entry(3, "User:a 2001:db8::/48", allow)).With(entry(4, "User:b 0.0.0.0/0", allow)).With(entry(5, "User:c 10.0.0.0", allow))
	decide := func(s Set, text string) Decision {
		user, host, _ := strings.Cut(text, " ")
		who := Subject{Principal: principal.User(user), Host: netip.MustParseAddr(host)}
		if got := (Policy{}).Decide(s, who, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "t"); got == Allowed !=
			(Policy{}).AllowsAny(s, who, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic) {
			t.Errorf("%s: AllowsAny differs from %v", text, got)
		}
		return Policy{}.Decide(s, who, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "t")
	}
	for who, want := range map[string]Decision{
		"a 10.0.0.0": Allowed, "a 10.255.255.255": Allowed, "a ::ffff:10.2.0.1": Allowed, "a 11.0.0.0": DeniedNoMatch,
		"a 10.1.2.3": DeniedByACL, "b 10.1.2.3": DeniedByACL, "a 2001:db8::1%eth0": Allowed, "a 2001:db8:1::1": DeniedNoMatch,
		"b 11.0.0.0": Allowed, "b ::1": DeniedNoMatch, "c 10.0.0.1": DeniedNoMatch,
	} {
		if got := decide(set.WithRanges(true), who); got != want {
			t.Errorf("%s: %v, want %v", who, got, want)
		}
		if got := decide(set, who); got != DeniedNoMatch {
			t.Errorf("%s, while ranges match nobody: %v", who, got)
		}
	}
	if got := decide(set.Without(uuid.UUID{2}).WithRanges(true), "a 10.1.2.3"); got != Allowed {
		t.Errorf("after the removal of the denial: %v", got)
	}
	if !set.Contains(entry(9, "User:a 10.0.0.0/8", allow)) || set.Contains(entry(9, "User:a 10.0.0.1/8", allow)) {
		t.Error("each spelling of a range is an ACL of its own")
	}
}
