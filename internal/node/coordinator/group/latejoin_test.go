package group

import "testing"

func TestJoinThatIsRepeatedAfterASlowCommitMakesOneMember(t *testing.T) {
	for _, join := range []string{
		"beat a epoch=0 topics=t", "beat a v=0 id= epoch=0 topics=t", "beat a v=0 id= epoch=0 topics=t instance=i",
		"join a v=3", "join a instance=i",
	} {
		s := startClassic(t, "beat first topics=t; late; "+join+"; after 100ms")
		s.expectOutput(t, join+"; after 1s", " ok ")
		if size := s.state.Consumer("g").Size(); size != 2 {
			t.Errorf("%q leaves %d members", join, size)
		}
	}
}
