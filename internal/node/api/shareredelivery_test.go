package api

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
	"weir/internal/node/share"
)

func TestNewShareGroupStartsAtTheEarliestRecord(t *testing.T) {
	shareTest(t, 1, 2, func(r *shareRig, a, _ *shareMember) {
		r.store.starts[0] = -1
		r.expect(a.fetch(2, 0), "p0 0-1x1 [0 1]")
	})
}

func TestReleasedJobIsKeptAndNamed(t *testing.T) {
	shareTest(t, 1, 1, func(r *shareRig, a, _ *shareMember) {
		awaitJob := func(count int) {
			req := a.request(1, 0)
			req.MaxWaitMillis = 60_000
			r.expect(r.send(req).(*kmsg.ShareFetchResponse), fmt.Sprintf("p0 0-0x%d [0]", count))
		}
		began := time.Now()
		for i := range 8 {
			awaitJob(i + 1)
			r.expectError(a.acknowledge(0, 0, share.Release), nil)
		}
		if took := time.Since(began); took != 31500*time.Millisecond {
			r.Errorf("eight deliveries took %v", took)
		}
		synctest.Wait()
		got := r.notices.Notices()
		if len(got) != 1 || got[0].Kind != notice.ShareRecordFails || got[0].Details["deliveries"] != "8" {
			r.Errorf("the notices are %+v", got)
		}

		awaitJob(9)
		r.expectError(a.acknowledge(0, 0, share.Accept), nil)
		synctest.Wait()
		if got := r.notices.Notices(); len(got) != 0 || r.store.start(0) != 1 {
			r.Errorf("after the job, the start offset is %d and the notices are %+v", r.store.start(0), got)
		}
	})
}
