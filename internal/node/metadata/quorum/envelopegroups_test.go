package quorum

import (
	"testing"

	"weir/internal/common/protocol/records"
)

func TestGroupsInAnEnvelope(t *testing.T) {
	for data, valid := range map[string]bool{
		`["a","b"]`: true, `null`: true, `["a",1]`: false, `[""]`: false, ``: false,
	} {
		tags := []records.Tag{{Number: 22354, Data: []byte(data)}}
		raw := (&records.DefaultPrincipalData{Type: "User", Name: "u", UnknownTags: tags}).AppendTo([]byte{0, 0}, 0)
		who, ok := decodePrincipal(raw)
		if ok != valid || ok && string(encodePrincipal(who)) != string(raw) {
			t.Errorf("%s: %v, %t", data, who.Groups, ok)
		}
	}
}
