package group

import (
	"strconv"
	"testing"
)

func TestGroupRemembersALimitedNumberOfTopics(t *testing.T) {
	all := formerTopics{}
	for i := range maxFormerTopics + 1 {
		all.add("churning", strconv.Itoa(i), &formerTopic{})
	}
	again, other := &formerTopic{}, &formerTopic{}
	all.add("churning", "0", again)
	all.add("quiet", "t", other)
	if n := len(all["churning"]); n != maxFormerTopics {
		t.Errorf("the group remembers %d topics", n)
	}
	if all["churning"]["0"] != again || all["quiet"]["t"] != other {
		t.Error("the limit has kept out a known topic, or another group's")
	}
}
