package manager

import (
	"testing"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
)

func TestOldTimestampsExpireByTheirArrivalInEitherTier(t *testing.T) {
	const hour = "retention.ms=3600000 "
	for name, x := range map[string]struct {
		settings string
		local    int64
	}{
		"local":  {"remote.log.copy.disable=true", 0},
		"remote": {"local.retention.ms=1", 1},
	} {
		run(t, hour+x.settings, func(r *rig) {
			b := batch.NewBuilder(batch.NewOptions())
			b.Append(time.Now().AddDate(0, -1, 0).UnixMilli(), nil, nil, nil)
			_, err := r.replica.AppendAsLeader(partition.AppendRequest{Records: b.Build(), Version: 9})
			r.check(err)
			r.check(r.replica.Log().SyncRecords())
			r.replica.CommitFlushed()
			r.pass(10 * time.Minute) // the upload must not renew the retention
			r.check(r.replica.Roll(true))
			local := r.dropLocal()
			r.pass(49 * time.Minute)
			if start := r.replica.Log().LogStart(); start != 0 || local != x.local {
				r.Fatalf("%s: the log starts at %d, and on the disk at %d", name, start, local)
			}
			r.pass(2 * time.Minute)
			if r.replica.Log().LogStart() != 1 {
				r.Errorf("%s: the record outlasts its retention", name)
			}
		})
	}
}
