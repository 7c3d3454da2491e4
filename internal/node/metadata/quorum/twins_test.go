package quorum

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func twinsOf(t *testing.T, m *member) string {
	t.Helper()
	res, err := m.Here().Do(t.Context(), kmsg.NewPtrDescribeQuorumRequest())
	if err != nil {
		t.Fatal(err)
	}
	return *res.(*kmsg.DescribeQuorumResponse).ErrorMessage
}

func TestSecondClusterWithTheSameIDIsReported(t *testing.T) {
	for _, c := range []struct {
		what, cluster string
		registered    bool // as after recover-quorum; otherwise it is a bootstrap server
		observer      bool
		want          bool
	}{
		{what: "a bootstrap server", cluster: cluster, want: true},
		{what: "a former voter", cluster: cluster, registered: true, want: true},
		{what: "another cluster id", cluster: "AAAAAAAAAAAAAAAAAAAAAQ"},
		{what: "an observer", cluster: cluster, observer: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newNet(t)
			w.voters = 1
			first := w.start(1, cluster, newDisk(t))
			defer w.stop(first)
			if !c.observer {
				w.firstVoter = 2
			}
			second := w.start(2, c.cluster, newDisk(t))
			leader(t, first)
			if c.registered {
				req := kmsg.NewPtrControllerRegistrationRequest()
				req.ControllerID, req.Listeners = 2, []kmsg.ControllerRegistrationRequestListener{{Name: "CONTROLLER", Host: "10.0.0.2", Port: 9093}}
				if _, err := first.Do(t.Context(), req); err != nil {
					t.Fatal(err)
				}
			} else {
				first.tr.o.Bootstrap = []string{second.addr}
			}
			go first.watchTwins(first.ctx, 2*time.Second)
			time.Sleep(10 * time.Second) // synctest's clock
			if got := twinsOf(t, first); strings.Contains(got, "node 2 at 10.0.0.2:9093 also leads a metadata quorum") != c.want {
				t.Errorf("%s: %q", c.what, got)
			}
			w.stop(second)
			if time.Sleep(10 * time.Second); twinsOf(t, first) != "" {
				t.Errorf("%s is still reported after it has stopped", c.what)
			}
		})
	}
}
