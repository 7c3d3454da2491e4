package groupruntime

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestBrokerThatFencedItselfSendsMembersAway(t *testing.T) {
	inRig(t, func(r *rig) {
		fenced := true
		r.reconfigure(func(o *Options) { o.FencedItself = func() bool { return fenced } })
		r.lead(1)
		for _, want := range []*kerr.Error{kerr.NotCoordinator, kerr.UnknownMemberID} {
			response := r.groups.Heartbeat(r.ctx, &kmsg.HeartbeatRequest{Group: "g", MemberID: "m"})
			if got := response.(*kmsg.HeartbeatResponse).ErrorCode; got != want.Code {
				r.Errorf("fenced %t: got %v, want %v", fenced, kerr.ErrorForCode(got), want)
			}
			fenced = false
		}
	})
}
