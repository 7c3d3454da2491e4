package rebalance

import (
	"testing"

	"weir/internal/common/security/sasl"
	"weir/internal/node/metadata/balance"
)

func TestMovesToABrokerWithoutKeys(t *testing.T) {
	for name, c := range map[string]struct {
		from, to, keyless []int32
		isRefused         bool
	}{
		"a new replica":       {[]int32{1, 2}, []int32{1, 3}, []int32{3}, true},
		"a new leader":        {[]int32{1, 3}, []int32{3, 1}, []int32{3}, true},
		"it stays behind":     {[]int32{1, 3}, []int32{2, 3}, []int32{3}, false},
		"it stays first":      {[]int32{3, 1}, []int32{3, 2}, []int32{3}, false},
		"it is emptied":       {[]int32{3, 1}, []int32{2, 1}, []int32{3}, false},
		"the target has keys": {[]int32{2}, []int32{1}, []int32{3}, false},
		"all have keys":       {[]int32{1, 2}, []int32{3, 1}, nil, false},
		"no broker has keys":  {[]int32{1, 2}, []int32{3, 1}, []int32{1, 2, 3}, false},
	} {
		statuses := map[int32]sasl.OAuthStatus{1: {Listeners: []sasl.OAuthListener{{}}}}
		for _, id := range c.keyless {
			statuses[id] = sasl.OAuthStatus{Listeners: []sasl.OAuthListener{{MissingKeys: "refused"}}}
		}
		err := checkOAuthKeys([]balance.Move{{From: c.from, To: c.to}}, []int32{1, 2, 3}, statuses)
		if (err != nil) != c.isRefused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
