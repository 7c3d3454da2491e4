package partition

import (
	"testing"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
)

func TestFollowerRefusesToSkipABatchThatTheLeaderBeganToSend(t *testing.T) {
	at := func(offset int64) []byte {
		o := batch.NewOptions()
		o.BaseOffset, o.LeaderEpoch = offset, 4
		b := batch.NewBuilder(o)
		b.Append(1, nil, []byte("value"), nil)
		return b.Build()
	}
	for _, compacted := range []bool{false, true} {
		f := newReplica(t, func(c *config.Topic) { c.CleanupCompact = compacted })
		f.Follow(1, 4, 1)
		damaged := at(1)
		damaged[8] ^= 1 // the length
		if _, err := f.AppendAsFollower(FollowerAppend{Records: append(at(0), damaged...), LeaderEpoch: 4}); err != nil {
			t.Fatal(err)
		}
		if _, err := f.AppendAsFollower(FollowerAppend{Records: at(9), LeaderEpoch: 4}); (err == nil) != compacted {
			t.Errorf("compacted %t: %v", compacted, err)
		}
	}
}
