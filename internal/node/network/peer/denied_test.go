package peer

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDeniedRepairNamesRead(t *testing.T) {
	for err, want := range map[error]bool{kerr.TopicAuthorizationFailed: true, kerr.ClusterAuthorizationFailed: false} {
		if got := rightsFor(kmsg.Fetch, err); strings.Contains(got, "READ") != want {
			t.Errorf("%v: %s", err, got)
		}
	}
}
