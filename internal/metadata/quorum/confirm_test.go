package quorum

import (
	"testing"
	"unicode"

	"weir/internal/metadata/kraft"
	"weir/internal/network/peer"
)

func TestPollOfVoters(t *testing.T) {
	views := map[rune]voterView{
		'L': {epoch: 5, leads: true},
		'f': {epoch: 5},
		'n': {epoch: 6},
		'N': {epoch: 6},
		'x': {err: &peer.Error{Kind: peer.Refused}},
		'-': {err: &peer.Error{Kind: peer.Timeout}},
	}
	const observer = 9
	for _, c := range []struct {
		name, voters        string
		self                int32
		confirmed, noQuorum bool
		outage              bool
	}{
		{"one voter", "L", observer, true, false, false},
		{"a silent follower", "Lf-", observer, true, false, false},
		{"a leader that is cut off", "L--", 0, false, false, false},
		{"cut off with the leader", "Lf---", 1, false, false, false},
		{"a leader that was replaced", "Lnn", 0, false, false, false},
		{"cut off from the leader", "-ff", 1, false, false, false},
		{"an election", "xff", observer, false, false, false},
		{"most voters are down", "xxf", observer, false, true, true},
		{"only this voter is left", "xxf", 2, false, true, true},
		{"only this leader is left", "Lxx", 0, false, true, true},
		{"the leader outlasts its majority", "Lxx", observer, false, true, false},
		{"a newer leader outlasts its majority", "LNxxx", 0, false, true, false},
		{"replaced before a voter stopped", "Lnx", 0, false, true, false},
		{"no majority without this node", "-xf", 2, false, true, false},
		{"no voter is known", "", observer, false, false, false},
	} {
		p := poll{self: c.self, leader: kraft.LeaderAndEpoch{ID: 0, Epoch: 5}}
		for id, kind := range c.voters {
			view := views[kind]
			view.id = int32(id)
			view.claimsLead = unicode.IsUpper(kind) && view.id != c.self
			p.voters = append(p.voters, view.id)
			p.add(view)
		}
		if p.isConfirmed() != c.confirmed || p.lacksQuorum() != c.noQuorum {
			t.Errorf("%s: confirmed %t, no quorum %t", c.name, p.isConfirmed(), p.lacksQuorum())
		}
		if p.isOutage() != c.outage {
			t.Errorf("%s: outage %t", c.name, p.isOutage())
		}
	}
}
