package oauth

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
)

func TestGroupsClaim(t *testing.T) {
	var many []string
	for i := range principal.MaxGroups + 1 {
		many = append(many, fmt.Sprintf("%04d", i))
	}
	unknown := []string{} // stands for a set that is not nil, and has no names
	key := newKey(t, "k")
	v := newSigned(t, key.Public())
	for i, c := range []struct {
		claim   string
		token   claims
		want    []string
		refusal string
	}{
		{"", claims{"groups": "a"}, nil, ""},
		{"", claims{"groups": 5}, nil, ""},
		{"groups", nil, unknown, ""},
		{"groups", claims{"groups": nil}, unknown, ""},
		{"access.roles", claims{"access": claims{}}, unknown, ""},
		{"access.roles", claims{"access": claims{"roles": []string{}}}, nil, ""},
		{"groups", claims{"groups": []string{}}, nil, ""},
		{"groups", claims{"groups": []string{"b", "a", "b"}}, []string{"a", "b"}, ""},
		{"groups", claims{"groups": "a,b"}, []string{"a,b"}, ""},
		{"groups", claims{"groups": many[1:]}, many[1:], ""},
		{"example.com/groups", claims{"example.com/groups": "a"}, []string{"a"}, ""},
		{"access.my.app.roles", claims{"access": claims{"my.app": claims{"roles": "a"}}}, []string{"a"}, ""},
		{"roles", claims{"hasgroups": true}, unknown, ""},
		{"access.roles", claims{"access": "a"}, nil, "not an object"},
		{"groups", claims{"groups": many}, nil, "1001 groups"},
		{"groups", claims{"groups": []any{"a", 5}}, nil, "array of strings"},
		{"groups", claims{"groups": claims{"a": true}}, nil, "array of strings"},
		{"groups", claims{"groups": []string{"a", ""}}, nil, "is empty"},
		{"groups", claims{"_claim_names": claims{"groups": "source"}}, nil, "left them out"},
		{"groups", claims{"hasgroups": true}, nil, "left them out"},
		{"groups", claims{"hasgroups": "true"}, nil, "left them out"},
		{"groups", claims{"hasgroups": 1}, nil, "left them out"},
		{"groups", claims{"hasgroups": false}, unknown, ""},
		{"groups", claims{"hasgroups": "false"}, unknown, ""},
		{"groups", claims{"hasgroups": "true", "groups": "a"}, []string{"a"}, ""},
	} {
		v.GroupsClaim = c.claim
		id, err := v.Validate(t.Context(), signedToken(t, jose.ES256, key, c.token))
		if c.refusal != "" {
			if refusal, ok := errors.AsType[*sasl.Refusal](err); !ok || !strings.Contains(refusal.Message, c.refusal) {
				t.Errorf("case %d: got %v, want a refusal with %q", i, err, c.refusal)
			}
		} else if err != nil || !slices.Equal(id.Groups.Names(), c.want) || (id.Groups == nil) != (c.want == nil) {
			t.Errorf("case %d: got %v, %v", i, id.Groups, err)
		}
	}
}
