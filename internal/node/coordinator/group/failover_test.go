package group

import (
	"testing"
	"time"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

func TestShortSessionsLastLongerAfterAFailover(t *testing.T) {
	for name, c := range map[string]struct {
		isFenced, hasShutDown bool
		session, want         time.Duration
	}{
		"a failover":               {true, false, 10 * time.Second, failoverSession},
		"a failover, long session": {true, false, 45 * time.Second, 45 * time.Second},
		"a restart":                {true, true, 10 * time.Second, 10 * time.Second},
		"a planned move":           {false, false, 10 * time.Second, 10 * time.Second},
	} {
		s := newSim()
		broker := records.NewRegisterBrokerRecord()
		broker.Fenced, broker.InControlledShutdown = c.isFenced, c.hasShutDown
		d := image.NewDelta(s.image)
		if err := d.Replay(records.Versioned{Record: &broker, Version: 1}); err != nil {
			t.Fatal(err)
		}
		s.image = d.Apply(image.Provenance{Offset: 1})
		timeout := int32(c.session.Milliseconds())
		member := records.GroupMetadataValueMemberMetadata{MemberID: "m", SessionTimeout: timeout}
		stored := &records.GroupMetadataValue{
			ProtocolType: "consumer", Protocol: new("range"), Leader: new("m"), Generation: 1,
			Members: []records.GroupMetadataValueMemberMetadata{member},
		}
		s.state = s.state.Apply(0, []Record{{Producer: -1, Group: &GroupRecord{ID: "g", Value: stored}}})
		s.step(s.core.Activate)
		if got := s.core.Next().Sub(s.now); got != c.want {
			t.Errorf("after %s, the session ends in %v, want %v", name, got, c.want)
		}
	}
}
