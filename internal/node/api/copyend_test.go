package api

import (
	"errors"
	"testing"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/partition/partitiontest"
	"weir/internal/node/storage"
	"weir/internal/node/storage/storagetest"
)

func TestEndOfACopyShowsAMissingPrefix(t *testing.T) {
	for lacksPrefix, want := range map[bool]storage.TimestampOffset{
		false: {Offset: 2, LeaderEpoch: 4},
		true:  {Offset: 2, LeaderEpoch: 4, Timestamp: meaning.MissingPrefix},
	} {
		r := newRig(t, 1, 1)
		log := r.replica(0).Log()
		r.append(0)
		err := log.Roll()
		r.append(0)
		err = errors.Join(err, log.Close())
		if lacksPrefix {
			err = errors.Join(err, r.fs.Remove(log.Dir()+"/00000000000000000000.log"))
		}
		if err != nil {
			t.Fatal(err)
		}
		o := storagetest.Options("t", 0)
		o.FS = r.fs
		o.Evidence.Inventory = new(log.Inventory())
		replica := partitiontest.New(t, storagetest.Open(t, o), partition.Options{Clock: r.clock})
		replica.Log().Start(o.Config, nil)
		replica.Log().SetHighWatermark(2)
		replica.Follow(partition.None, 6, 6)
		if got := describeCopyEnd(replica, storage.TimestampOffset{Offset: 2, LeaderEpoch: 4}); got != want {
			t.Errorf("lacks its prefix: %t: got %+v, want %+v", lacksPrefix, got, want)
		}
	}
}

func TestEpochWithoutRecordsCountsOnlyAfterACommit(t *testing.T) {
	const recordEpoch, emptyEpoch = 0, 4
	for committed, want := range map[int64]int32{0: recordEpoch, 1: emptyEpoch} {
		log := storagetest.Open(t, storagetest.Options("t", 0))
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(0, nil, []byte("v"), nil)
		if _, err := log.Append(b.Build(), storage.Append{Assign: true, TxnVersion: -1}); err != nil {
			t.Fatal(err)
		}
		log.AssignEpoch(emptyEpoch, 1)
		log.SetHighWatermark(committed)
		replica := partitiontest.New(t, log, partition.Options{Clock: newRig(t, 1, 1).clock})
		got := describeCopyEnd(replica, storage.TimestampOffset{Offset: 1, LeaderEpoch: emptyEpoch})
		if got.LeaderEpoch != want {
			t.Errorf("with a high watermark of %d the epoch is %d, want %d", committed, got.LeaderEpoch, want)
		}
	}
}
