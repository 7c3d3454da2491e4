package quorum

import (
	"testing"

	"weir/internal/node/metadata/kraft"
	"weir/internal/node/network/peer"
)

func TestPollOfVoters(t *testing.T) {
	views := map[rune]voterView{
		'L': {epoch: 5, leads: true},
		'f': {epoch: 5},
		'n': {epoch: 6},
		'x': {err: &peer.Error{Kind: peer.Refused}},
		'-': {err: &peer.Error{Kind: peer.Timeout}},
	}
	const observer = 9
	for _, c := range []struct {
		name, voters        string
		self                int32
		confirmed, noQuorum bool
	}{
		{"one voter", "L", observer, true, false},
		{"a silent follower", "Lf-", observer, true, false},
		{"a leader that is cut off", "L--", 0, false, false},
		{"cut off with the leader", "Lf---", 1, false, false},
		{"a leader that was replaced", "Lnn", 0, false, false},
		{"cut off from the leader", "-ff", 1, false, false},
		{"an election", "xff", observer, false, false},
		{"most voters are down", "xxf", observer, false, true},
		{"only this voter is left", "xxf", 2, false, true},
		{"only this leader is left", "Lxx", 0, false, true},
		{"the leader outlasts its majority", "Lxx", observer, false, true},
		{"a newer leader outlasts its majority", "Lnxxx", 0, false, true},
		{"replaced before a voter stopped", "Lnx", 0, false, true},
		{"no majority without this node", "-xf", 2, false, true},
		{"no voter is known", "", observer, false, false},
	} {
		p := poll{self: c.self, leader: kraft.LeaderAndEpoch{ID: 0, Epoch: 5}}
		for id, kind := range c.voters {
			view := views[kind]
			view.id = int32(id)
			p.voters = append(p.voters, view.id)
			p.add(view)
		}
		if p.isConfirmed() != c.confirmed || p.lacksQuorum() != c.noQuorum {
			t.Errorf("%s: confirmed %t, no quorum %t", c.name, p.isConfirmed(), p.lacksQuorum())
		}
	}
}
