package group_test

import (
	"errors"
	"testing"

	"weir/internal/ops/admin/group"
)

func TestSubscribes(t *testing.T) {
	of := func(subscriptions ...*group.Subscription) (s group.Status) {
		for _, wants := range subscriptions {
			s.Members = append(s.Members, group.Member{Subscription: wants})
		}
		return s
	}
	other := &group.Subscription{Topics: []string{"payments"}}
	for name, test := range map[string]struct {
		status              group.Status
		subscribes, isKnown bool
	}{
		"another topic":       {of(other), false, true},
		"one of many members": {of(other, nil, &group.Subscription{Topics: []string{"orders"}}), true, true},
		"a pattern":           {of(&group.Subscription{Pattern: "x|ord.*"}), true, true},
		"a part of the name":  {of(&group.Subscription{Pattern: "order|rders"}), false, true},
		"an invalid pattern":  {of(&group.Subscription{Pattern: "("}), false, false},
		"no topic yet":        {of(other, new(group.Subscription)), false, false},
		"a rebalance":         {of(nil), false, false},
		"no response":         {group.Status{MembersErr: errors.New("timeout")}, false, false},
		"a streams input":     {group.Status{Inputs: []string{"orders"}}, true, true},
	} {
		subscribes, isKnown := test.status.Subscribes("orders")
		if subscribes != test.subscribes || isKnown != test.isKnown {
			t.Errorf("%s: got %v and %v", name, subscribes, isKnown)
		}
	}
}
