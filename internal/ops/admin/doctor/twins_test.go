package doctor

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestSecondClusterIsTheOnlyFinding(t *testing.T) {
	const text = "Besides node 1, node 2 at h:9093 also leads a metadata quorum with cluster id x."
	c := &Cluster{Quorum: Quorum{Leader: 1, Voters: []Voter{{ID: 1}, {ID: 2}}}}
	c.Quorum.Twins = twinsIn(&kmsg.DescribeQuorumResponse{ErrorMessage: new(text)})
	if found := Check(c); len(found) != 1 || found[0].Severity != Broken || !strings.Contains(found[0].Why, text) {
		t.Errorf("%+v", found)
	}
	for _, message := range []*string{nil, new(""), new("NONE")} {
		if got := twinsIn(&kmsg.DescribeQuorumResponse{ErrorMessage: message}); got != "" {
			t.Errorf("%q counts as a second cluster", got)
		}
	}
}
