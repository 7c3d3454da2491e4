package replication

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/tier"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/producer"
)

func latestVersion() records.Metadata {
	return &records.FeatureLevelRecord{Name: "metadata.version", FeatureLevel: 25}
}

func TestFollowerJoinsALeaderWithoutASegmentToStartAfter(t *testing.T) {
	for name, lose := range map[string]func(r *fakeRemote){
		"the last copy": func(r *fakeRemote) { r.segments = r.segments[:1] },
		"all metadata":  func(r *fakeRemote) { r.segments = nil },
		"the end of a copy": func(r *fakeRemote) {
			r.segments[1] = &tier.Segment{StartOffset: 0, EndOffset: 9, Epochs: epoch.History{{Epoch: 3}}, State: tier.CopyFinished}
		},
	} {
		t.Run(name, func(t *testing.T) {
			followTiered(t, 1, func(t *testing.T, e *env, l *fakeLeader, r *fakeRemote) {
				lose(r)
				e.replay(tieredTopic(latestVersion(), outOfSync(4))...)
				time.Sleep(20 * time.Second) // virtual
				mine := e.get(t1, 0)
				wantTiers(t, mine, 0, 0, 0)
				time.Sleep(20 * time.Second) // virtual
				wantTiers(t, mine, 0, 4, 6)
				if got, want := mine.Log().Epochs(), l.Log().Epochs(); !slices.Equal(got, want) {
					t.Errorf("epochs %v, want %v", got, want)
				}
			})
		})
	}
}

func TestFollowerWithoutASegmentToStartAfterIndexesAnAbortFromTheHead(t *testing.T) {
	followTiered(t, 1, func(t *testing.T, e *env, l *fakeLeader, r *fakeRemote) {
		write := func(control bool, key []byte) {
			b := batch.NewBuilder(batch.Options{ProducerID: 7, Transactional: true, Control: control})
			b.Append(1, key, make([]byte, 6), nil)
			_, err := l.Log().Append(b.Build(), storage.Append{LeaderEpoch: 4, Assign: true, Origin: producer.OriginReplication, TxnVersion: 1})
			e.noError(err)
		}
		write(false, nil)
		e.noError(l.Log().Roll())
		write(true, make([]byte, 4))
		l.produce(t, "e")
		r.upload(t, l.Replica, 4)
		_, err := l.Log().Retain(time.Now())
		e.noError(err)
		r.segments = nil
		e.replay(tieredTopic(latestVersion(), outOfSync(4))...)
		time.Sleep(time.Minute) // virtual
		mine := e.get(t1, 0)
		wantTiers(t, mine, 0, 7, 9)
		_, got, err := mine.Log().Prefix().Aborted(storage.OpenTxns{})
		if err != nil || !slices.Equal(got, []storage.AbortedTxn{{ProducerID: 7, FirstOffset: 6}}) || mine.Log().Offsets().LastStable != 9 {
			t.Errorf("aborted %v, last stable offset %d, %v", got, mine.Log().Offsets().LastStable, err)
		}
	})
}

func TestFollowerWaitsForMetadataThatItsLeaderHas(t *testing.T) {
	followTiered(t, 1, func(t *testing.T, e *env, l *fakeLeader, r *fakeRemote) {
		l.remote = &fakeRemote{segments: r.segments}
		r.segments = r.segments[:1]
		e.replay(tieredTopic(latestVersion(), outOfSync(4))...)
		time.Sleep(2 * time.Minute) // virtual
		wantTiers(t, e.get(t1, 0), 0, 0, 0)
		r.set(func() { r.segments = l.remote.segments })
		time.Sleep(5 * time.Second) // virtual
		wantTiers(t, e.get(t1, 0), 0, 4, 6)
	})
}

func TestEmptyFollowerDoesNotSkipWhatIsOnlyOnTheLeader(t *testing.T) {
	followTiered(t, -1, func(t *testing.T, e *env, _ *fakeLeader, r *fakeRemote) {
		r.segments = r.segments[1:]
		setting := topicSetting("", "follower.fetch.last.tiered.offset.enable", "true").(*records.ConfigRecord)
		setting.ResourceType = image.ResourceBroker
		e.replay(tieredTopic(setting, outOfSync(4))...)
		time.Sleep(time.Second) // virtual
		wantTiers(t, e.get(t1, 0), 0, 0, 6)
	})
}

// The leader serves every partition from one log.
func TestPartitionsThatWaitForRemoteStorageDoNotDelayOthers(t *testing.T) {
	for _, unloaded := range []bool{false, true} {
		followTiered(t, -1, func(t *testing.T, e *env, l *fakeLeader, r *fakeRemote) {
			e.replay(tieredTopic(outOfSync(4))...)
			time.Sleep(time.Second) // virtual
			l.tier(r, 1)
			_, err := l.Log().Retain(time.Now())
			e.noError(err)
			r.set(func() { r.hung, r.unloaded = true, unloaded })
			const waiting = 20
			for id := range int32(waiting) {
				p := outOfSync(4).(*records.PartitionRecord)
				p.PartitionID = id + 1
				e.replay(p)
			}
			time.Sleep(5 * time.Second) // virtual
			before := l.count()
			time.Sleep(10 * time.Second) // virtual
			if n := l.count() - before; n > 10*waiting {
				t.Errorf("unloaded %v: %d requests in ten seconds", unloaded, n)
			}
			l.produce(t, "e")
			synctest.Wait()
			if end := e.get(t1, 0).Log().LogEnd(); end != 7 || e.get(t1, waiting).Log().LogEnd() != 0 {
				t.Errorf("unloaded %v: the partition that is in sync ends at %d", unloaded, end)
			}
		})
	}
}

// readCommitted is the leader's response to a consumer.
func (l *fakeLeader) readCommitted(offset int64) (kmsg.Response, error) {
	got, err := l.Read(partition.ReadRequest{
		Offset: offset, MinOne: true, Isolation: partition.ReadCommitted, CurrentLeaderEpoch: partition.None, LastFetchedEpoch: partition.None,
	})
	defer got.Release()
	var p kmsg.FetchResponseTopicPartition
	for _, t := range got.Aborted {
		p.AbortedTransactions = append(p.AbortedTransactions, kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: t.ProducerID, FirstOffset: t.FirstOffset})
	}
	for _, region := range got.Regions {
		p.RecordBatches, err = region.AppendTo(p.RecordBatches)
	}
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Partitions: []kmsg.FetchResponseTopicPartition{p}}}}, err
}
