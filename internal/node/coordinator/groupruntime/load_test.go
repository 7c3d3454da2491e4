package groupruntime

import (
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator"
	"weir/internal/node/replication/isr"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

// storeRaw appends one record with the given bytes, as a follower does.
func (r *rig) storeRaw(key, value []byte) {
	r.Helper()
	log, o := r.replica(0).Log(), batch.NewOptions()
	o.BaseOffset, o.LeaderEpoch = log.LogEnd(), r.epoch
	b := batch.NewBuilder(o)
	b.Append(1000, key, value, nil)
	if _, err := log.Append(b.Build(), storage.Append{LeaderEpoch: r.epoch, Origin: producer.OriginReplication, TxnVersion: -1}); err != nil {
		r.Fatal(err)
	}
}

func (r *rig) wantLogged(parts ...string) {
	r.Helper()
	for _, part := range parts {
		if !strings.Contains(r.text.String(), part) {
			r.Errorf("the log lacks %q:\n%s", part, &r.text)
		}
	}
}

func TestReadsAreServedBelowMinISR(t *testing.T) {
	inRig(t, func(r *rig) {
		r.minISR = 2
		r.stored(batch.NewOptions(), offsetOf("g", "t", 0, 7), offsetOf("g", "t", 1, 3))
		r.replica(0).Log().SetHighWatermark(2)
		r.stored(batch.NewOptions(), offsetOf("g", "t", 0, 8), offsetOf("later", "t", 0, 1))
		r.lead(1)
		r.wantLogged("min.insync.replicas")
		r.wantOffset(1, 3)
		if l, err := r.groups.List(r.ctx, nil, nil); err != nil || len(l) != 1 {
			r.Errorf("list: %v, %v", l, err)
		}
		if d := r.groups.Describe(r.ctx, "g", 5); d.ErrorCode != 0 || d.State != "Empty" {
			r.Errorf("describe: %+v", d)
		}
		all, err := r.groups.Fetch(r.ctx, &kmsg.OffsetFetchRequestGroup{Group: "g"}, false)
		if err != nil || all.Topics[0].Partitions[0].Offset != 7 {
			r.Errorf("all offsets: %+v, %v", all, err)
		}
		// The previous leader may have acknowledged 8: no consumer may resume at 7.
		if n, err := r.offset(0, false); !errors.Is(err, kerr.CoordinatorLoadInProgress) {
			r.Errorf("offset with a pending commit: %d, %v", n, err)
		}
		if err := r.commit(9); !errors.Is(err, kerr.CoordinatorLoadInProgress) {
			r.Errorf("commit: %v", err)
		}
		if s := answered(r, "sync", r.sync(&kmsg.JoinGroupResponse{})); s.ErrorCode != kerr.RebalanceInProgress.Code {
			r.Errorf("sync: %v", kerr.ErrorForCode(s.ErrorCode))
		}

		both := []int32{1, 2}
		r.replica(0).Lead(isr.Assignment{Replicas: both, ISR: both, LeaderEpoch: r.epoch, PartitionEpoch: r.epoch + 1}, time.Now())
		r.fetched(4)
		r.wantOffset(0, 8)
		commit := later(func() error { return r.commit(9) })
		r.fetched(5)
		if err := answered(r, "the commit", commit); err != nil {
			r.Errorf("commit after the follower's return: %v", err)
		}
	})
}

func TestUnreadableRecordFailsTheLoadUntilItIsReplaced(t *testing.T) {
	inRig(t, func(r *rig) {
		r.stored(batch.NewOptions(), offsetOf("g", "t", 0, 5))
		r.storeRaw([]byte{0, 99, 1}, []byte{1}) // an unknown type is skipped
		newer := offsetOf("g", "t", 0, 6)
		key, value := newer.Append(nil)
		r.storeRaw(key, value[:5])
		r.lead(1)
		if n, err := r.offset(0, false); !errors.Is(err, kerr.NotCoordinator) {
			r.Errorf("offset whose latest record is unreadable: %d, %v", n, err)
		}
		r.wantLogged("__consumer_offsets-0", "record at offset 2")
		r.stored(batch.NewOptions(), newer)
		r.lead(1)
		r.wantOffset(0, 6)
	})
}

func TestDamagedPartitionIsLoadedAfterItsRepair(t *testing.T) {
	inRig(t, func(r *rig) {
		r.stored(batch.NewOptions(), offsetOf("g", "t", 0, 5))
		flip := func() {
			f, err := r.fs.Open("/data/__consumer_offsets-0/00000000000000000000.log", os.O_RDWR, 0)
			if err != nil {
				t.Fatal(err)
			}
			b, at := make([]byte, 1), r.replica(0).Log().Size()-2
			_, readErr := f.ReadAt(b, at)
			_, err = f.WriteAt([]byte{^b[0]}, at)
			if err = errors.Join(readErr, err, f.Close()); err != nil {
				t.Fatal(err)
			}
		}
		flip()
		time.Sleep(time.Minute) // reads do not verify the newest appends
		r.lead(1)
		if n, err := r.offset(0, false); !errors.Is(err, kerr.NotCoordinator) {
			r.Errorf("offset in a damaged log: %d, %v", n, err)
		}
		if listed, err := r.groups.List(t.Context(), nil, nil); err != kerr.CoordinatorLoadInProgress {
			r.Errorf("the list leaves out a damaged partition: %v, %v", listed, err)
		}
		flip()
		time.Sleep(coordinator.DamagedPause)
		synctest.Wait()
		r.wantOffset(0, 5)
		if listed, err := r.groups.List(t.Context(), nil, nil); err != nil || len(listed) != 1 {
			r.Errorf("the list after the repair: %v, %v", listed, err)
		}
	})
}
