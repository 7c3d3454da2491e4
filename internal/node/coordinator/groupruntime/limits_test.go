package groupruntime

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestUnencodableRecordFailsOnlyItsRequest(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		q := commitRequest(5)
		q.Topics[0].Topic = strings.Repeat("t", 1<<15)
		if code := r.groups.Commit(r.ctx, q).Topics[0].Partitions[0].ErrorCode; code != kerr.UnknownServerError.Code {
			r.Errorf("error code %d", code)
		}
		if err := r.commit(6); err != nil {
			r.Fatal(err)
		}
		r.wantOffset(0, 6)
	})
}
