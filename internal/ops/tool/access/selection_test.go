package access

import (
	"slices"
	"testing"

	"weir/internal/ops/admin"
)

func TestHostSelectsEverySpellingOfItsAddress(t *testing.T) {
	var all []admin.Binding
	for _, host := range []string{"::1", "0:0:0:0:0:0:0:1", "::2", "*"} {
		all = append(all, admin.Binding{Principal: "User:a", Host: host})
	}
	got, err := Selection{Principal: "a", Hosts: []string{"0:0:0:0:0:0:0:1"}}.selectExact(all)
	if err != nil || !slices.Equal(got, all[:2]) {
		t.Errorf("got %v, %v", got, err)
	}
}
