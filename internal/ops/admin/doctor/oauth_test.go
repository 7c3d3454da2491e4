package doctor

import (
	"strings"
	"testing"

	"weir/internal/common/security/sasl"
)

func TestIgnoredGroupACLs(t *testing.T) {
	for _, test := range []struct {
		claims  [3]string
		cluster sasl.OAuthStatus
		want    string
	}{
		{[3]string{"g", "g", "g"}, sasl.OAuthStatus{HasGroupACLs: true}, ""},
		{[3]string{"g", "", "h"}, sasl.OAuthStatus{WithoutGroups: []int32{4}}, ""},
		{[3]string{}, sasl.OAuthStatus{HasGroupACLs: true}, "no broker takes groups"},
		{[3]string{}, sasl.OAuthStatus{HasGroupACLs: true, HasGroupDeny: true}, "of broker 1 takes no groups"},
		{[3]string{"g", "", "g"}, sasl.OAuthStatus{HasGroupACLs: true}, "USERS of broker 2 takes no groups"},
		{[3]string{"g", "g", "h"}, sasl.OAuthStatus{HasGroupACLs: true}, `broker 3 reads the claim "h"`},
		{[3]string{"g", "g", "g"}, sasl.OAuthStatus{HasGroupACLs: true, HasGroupDeny: true}, "APPS of broker 1"},
		{[3]string{"g", "g", "g"}, sasl.OAuthStatus{HasGroupACLs: true, WithoutGroups: []int32{4}}, "nodes [4]"},
	} {
		c := healthy()
		c.OAuth = map[int32]sasl.OAuthStatus{}
		for i, claim := range test.claims {
			test.cluster.Listeners = []sasl.OAuthListener{{Name: "APPS"}, {Name: "USERS", GroupsClaim: claim}}
			c.OAuth[int32(i+1)] = test.cluster
		}
		found := Check(c)
		if len(found) != min(len(test.want), 1) || test.want != "" && !strings.Contains(found[0].Why, test.want) {
			t.Errorf("got %+v, want %q", found, test.want)
		}
	}
}

func TestBrokerWithKeysIsUnsafeToStopWhileAnotherHasNone(t *testing.T) {
	c := healthy()
	c.OAuth = map[int32]sasl.OAuthStatus{
		1: {Listeners: []sasl.OAuthListener{{MissingKeys: "refused"}}},
		2: {Listeners: []sasl.OAuthListener{{}}},
		3: {Listeners: []sasl.OAuthListener{{Name: "OTHER"}}},
	}
	for id, want := range map[int32]int{1: 0, 2: 1, 3: 0} {
		if risks := c.RisksWithout(id); len(risks) != want {
			t.Errorf("broker %d: %v", id, risks)
		}
	}
	c.OAuth[1] = c.OAuth[2]
	if risks := c.RisksWithout(2); len(risks) > 0 {
		t.Error(risks)
	}
}

func TestClaimWithoutGroups(t *testing.T) {
	unused := sasl.OAuthListener{GroupsClaim: "g"}
	empty := sasl.OAuthListener{GroupsClaim: "g", SawToken: true}
	filled := sasl.OAuthListener{GroupsClaim: "g", SawToken: true, SawGroups: true}
	for _, test := range []struct {
		first, second sasl.OAuthListener
		hasACLs       bool
		want          int
	}{
		{empty, unused, true, 1},
		{empty, empty, false, 0},
		{empty, filled, true, 0},
		{unused, unused, true, 0},
	} {
		c := healthy()
		c.OAuth = map[int32]sasl.OAuthStatus{
			1: {HasGroupACLs: test.hasACLs, Listeners: []sasl.OAuthListener{test.first}},
			2: {HasGroupACLs: test.hasACLs, Listeners: []sasl.OAuthListener{test.second}},
		}
		if found := Check(c); len(found) != test.want {
			t.Errorf("%+v: got %+v", test, found)
		}
	}
}

func TestNoElectionIsAdvisedWhileABrokerLacksKeys(t *testing.T) {
	c := healthy()
	for i := range c.Topics[0].Partitions {
		c.Topics[0].Partitions[i].Leader = 2
	}
	for cause, want := range map[string]string{"": "broker 2 leads", "refused": "cannot verify OAuth tokens"} {
		c.OAuth = map[int32]sasl.OAuthStatus{1: {Listeners: []sasl.OAuthListener{{MissingKeys: cause}}}}
		if found := Check(c); len(found) != 1 || !strings.Contains(found[0].Title, want) {
			t.Errorf("got %+v, want only %q", found, want)
		}
	}
}
