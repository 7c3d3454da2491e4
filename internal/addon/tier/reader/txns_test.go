package reader

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

func (l *testLog) transact(id int64) {
	o := l.options()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional = id, 0, int32(o.BaseOffset), true
	l.write(o, 1, 100)
}

func markerBatch(offset, id int64, epoch int32, abort bool) []byte {
	o := batch.NewOptions()
	o.BaseOffset, o.LeaderEpoch, o.ProducerID, o.ProducerEpoch, o.Transactional, o.Control = offset, epoch, id, 0, true, true
	key := []byte{0, 0, 0, 1}
	if abort {
		key[3] = 0
	}
	b := batch.NewBuilder(o)
	b.Append(1, key, make([]byte, 6), nil)
	return b.Build()
}

func (l *testLog) end(id int64, abort bool) {
	l.append(markerBatch(l.Log().LogEnd(), id, l.epoch, abort))
}

// consumeCommitted drops aborted records as Kafka's consumer does.
func (l *testLog) consumeCommitted(from int64) (offsets []int64, err error) {
	for from < l.Log().Offsets().LastStable {
		q := request(from)
		q.Isolation = partition.ReadCommitted
		batches, aborted, err := l.read(q)
		if err != nil {
			return offsets, err
		}
		dropping := map[int64]bool{}
		for _, b := range batches {
			aborted = slices.DeleteFunc(aborted, func(a storage.AbortedTxn) bool {
				dropping[a.ProducerID] = dropping[a.ProducerID] || a.FirstOffset <= b.LastOffset()
				return a.FirstOffset <= b.LastOffset()
			})
			if from = b.NextOffset(); !b.IsControl() && !dropping[b.ProducerID()] {
				offsets = append(offsets, b.BaseOffset())
			} else if b.IsControl() {
				if _, abort := producer.IsMarker(b); abort {
					dropping[b.ProducerID()] = false
				}
			}
		}
	}
	return offsets, nil
}

// shareCommitted reads as a share partition does.
func (l *testLog) shareCommitted(from int64) (offsets []int64, err error) {
	for end := l.Log().Offsets().LastStable; from < end; {
		q := storage.BatchQuery{First: from, Last: from + 1, UpTo: end, MaxBytes: 1000, MinOne: true, FindAborted: true}
		read, infos, err := l.r.reader.ReadBatches(l.Replica, l.epoch, q, nil)
		if read.Release(); errors.Is(err, wholelog.ErrPending) {
			<-l.woken
		} else if err != nil {
			return offsets, err
		}
		for _, b := range infos {
			if from = b.Last + 1; !b.NoData && !b.Aborted {
				offsets = append(offsets, b.First)
			}
		}
	}
	return offsets, nil
}

// Transactions of all lengths end in the same piece, in later pieces and segments, and in the local log.
func TestCommittedReadsAgreeWithTheHistory(t *testing.T) {
	for seed := range uint64(20) {
		withRig(t, setup{}, func(t *testing.T, r *rig) {
			l, random := r.newLog(), rand.New(rand.NewPCG(seed, 0))
			var want []int64
			open := map[int64][]int64{}
			end := func(id int64) {
				abort := random.IntN(2) == 0
				if l.end(id, abort); !abort {
					want = append(want, open[id]...)
				}
				delete(open, id)
			}
			for range 200 {
				if id := random.Int64N(4); len(open[id]) > 0 && random.Int64N(1+id*id*id) == 0 {
					end(id)
				} else {
					open[id] = append(open[id], l.Log().LogEnd())
					l.transact(id)
				}
				if random.IntN(25) == 0 {
					l.roll()
				}
			}
			l.roll()
			for id := range int64(4) {
				end(id)
			}
			for _, s := range r.Offload(l.Replica) {
				s.TxnIndexEmpty = s.TxnIndexEmpty && seed%2 == 0 // as before KIP-1058
			}
			slices.Sort(want)
			for _, from := range []int64{random.Int64N(200), 0} {
				first, _ := slices.BinarySearch(want, from)
				for _, read := range []func(int64) ([]int64, error){l.consumeCommitted, l.shareCommitted} {
					if got, err := read(from); err != nil || !slices.Equal(got, want[first:]) {
						t.Fatalf("seed %d, from %d: %v\n got %v\nwant %v", seed, from, err, got, want[first:])
					}
				}
			}
		})
	}
}

func TestMarkersAndIndexesStandInForEachOther(t *testing.T) {
	cut := func(b []byte) []byte { return b[:len(b)-1] }
	flip := func(at int) func([]byte) []byte { return func(b []byte) []byte { b[at] ^= 2; return b } }
	for name, c := range map[string]struct {
		between int
		suffix  string
		damage  func([]byte) []byte
	}{
		"a marker nearby overrules a wrong producer id": {1, ".txnindex", flip(9)},
		"markers replace a malformed index":             {40, ".txnindex", cut},
		"the index replaces damaged batches":            {40, ".log", flip(100)},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, setup{}, func(t *testing.T, r *rig) {
				l := r.newLog()
				l.transact(1)
				l.fill(1).roll().fill(c.between).end(1, true)
				r.Change(l.offload()[1], c.suffix, c.damage)
				if got, err := l.consumeCommitted(0); len(got) == 0 || got[0] != 1 || (err != nil) != (c.suffix == ".log") {
					t.Errorf("%v, %v", got, err)
				}
			})
		})
	}
}

// An index does not show a commit. The search for markers must therefore not take over where the indexes have ended.
func TestLaterAbortDoesNotHideACommittedTransaction(t *testing.T) {
	withRig(t, setup{}, func(t *testing.T, r *rig) {
		l := r.newLog()
		l.transact(1)
		l.fill(40).end(1, false)
		l.roll().transact(1)
		l.end(1, true)
		r.Change(l.offload()[1], ".txnindex", func(b []byte) []byte { return b[:len(b)-1] })
		for _, read := range []func(int64) ([]int64, error){l.consumeCommitted, l.shareCommitted} {
			if got, err := read(0); err != nil || !isRun(got, 0, 41) {
				t.Errorf("%v, %v", got, err)
			}
		}
	})
}

// A replica that began at the log start indexes a transaction from there, although a remote segment has earlier batches of it.
func TestAbortThatIsIndexedFromTheLogStart(t *testing.T) {
	withRig(t, setup{}, func(t *testing.T, r *rig) {
		l := r.newLog()
		l.transact(1)
		l.transact(1)
		l.fill(1).roll().fill(40).end(1, true)
		r.Change(l.offload()[1], ".txnindex", func(b []byte) []byte { b[17] = 1; return b })
		_, err := l.Log().SetLogStart(1)
		check(t, err)
		if got, err := l.consumeCommitted(1); err != nil || len(got) == 0 || got[0] != 2 {
			t.Errorf("%v, %v", got, err)
		}
	})
}

// Apache Kafka 4.4.0 starts a new replica with an empty producer snapshot, so its index lacks the transactions that were open.
func TestAbortThatTheReplicaHasForgotten(t *testing.T) {
	withRig(t, setup{}, func(t *testing.T, r *rig) {
		fs := memfs.New()
		l := r.openLog(fs, 0)
		finish := func() {
			l.transact(2)
			for id := range int64(3) {
				l.end(id, id != 1)
			}
			l.transact(1)
			l.end(1, true)
		}
		for id := range int64(3) {
			l.transact(id)
		}
		l.roll()
		finish()
		r.Offload(l.Replica)
		_, err := l.Log().Truncate(3)
		check(t, errors.Join(err, l.Log().Close()))
		check(t, vfs.WriteFileAtomic(fs, "/data/t-0/00000000000000000003.snapshot", producer.Encode(nil)))
		l = r.openLog(fs, 0)
		_, err = l.Log().SettlePrefix(false)
		check(t, err)
		l.end(9, true)
		_, err = l.consumeCommitted(0) // before the markers arrive
		check(t, err)
		finish()
		for _, from := range []int64{1, 0} {
			for _, read := range []func(int64) ([]int64, error){l.shareCommitted, l.consumeCommitted} {
				if got, err := read(from); err != nil || !slices.Equal(got, []int64{1}) {
					t.Errorf("from %d: %v, %v", from, got, err)
				}
			}
		}
	})
}

func TestLocalAbortDoesNotHideATransactionWhoseCommitWasNotRead(t *testing.T) {
	for _, between := range []int{0, 40} {
		withRig(t, setup{}, func(t *testing.T, r *rig) {
			fs := memfs.New()
			l := r.openLog(fs, 0)
			l.transact(1)
			l.fill(between).roll().end(1, false)
			l.roll().transact(1)
			l.end(1, true)
			if segments := r.Offload(l.Replica); between == 0 { // otherwise the commit is too far away
				r.Forget(segments[1])
			}
			check(t, l.Log().Close())
			l = r.openLog(fs, 0)
			_, err := l.Log().SettlePrefix(false)
			check(t, err)
			if got, err := l.consumeCommitted(0); err != nil || len(got) != between+1 || got[0] != 0 {
				t.Errorf("%d batches between: %v, %v", between, got, err)
			}
		})
	}
}
