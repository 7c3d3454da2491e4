package image

import (
	"slices"
	"testing"

	"weir/internal/common/protocol/records"
)

func electionOf(img *Image, recovering int8) (PartitionID, []records.Versioned) {
	id := PartitionID{Topic: slices.Collect(img.Topics())[0].ID}
	r := records.NewPartitionChangeRecord()
	r.TopicID, r.PartitionID, r.Leader, r.LeaderRecoveryState = id.Topic, 0, img.Partition(id).Leader+1, recovering
	return id, []records.Versioned{{Record: &r}}
}

func applyAt(t *testing.T, img *Image, ms int64, recs ...records.Versioned) *Image {
	d := NewDelta(img)
	replayAll(t, d, recs...)
	return d.Apply(Provenance{TimestampMs: ms})
}

func TestLossesAreKeptUntilTheirTopicIsDeleted(t *testing.T) {
	img := applyAt(t, manyPartitions(t, 1, 2), 0, records.Versioned{Record: &records.ProducerIdsRecord{NextProducerID: 3000}})
	id, clean := electionOf(img, -1)
	if img = applyAt(t, img, 0, img.WithLosses(clean, 1)...); img.HasLosses() {
		t.Fatal("a clean election is a loss")
	}
	for ms := range int64(maxLosses + 3) {
		_, unclean := electionOf(img, 1)
		recs, before := img.WithLosses(unclean, 10*ms), img.Losses(id).Last()
		if img = applyAt(t, img, 0, recs[0]); img.Losses(id).Last() != before {
			t.Fatal("a loss shows before its election")
		}
		img = applyAt(t, img, 0, img.WithLosses(unclean, 10*ms)...) // by the next controller
		want := Loss{Epoch: img.Partition(id).LeaderEpoch, TimeMs: 10 * ms, NextProducerID: 3000}
		if got := img.Losses(id); got.Last() != want || len(got) != min(int(ms)+1, maxLosses) {
			t.Fatalf("got %v, want a list that ends with %v", got, want)
		}
	}
	loaded := applyAt(t, New(), 0, slices.Collect(img.Records)...)
	if !slices.Equal(loaded.Losses(id), img.Losses(id)) || loaded.RetiredBelow() != 3000 || loaded.configs.Len() != 0 {
		t.Errorf("a snapshot has the losses %v", loaded.Losses(id))
	}
	keptByKafka := encodeLosses(id, img.Losses(id))
	if applyAt(t, img, 0, records.Versioned{Record: &records.RemoveTopicRecord{TopicID: id.Topic}}, keptByKafka).HasLosses() {
		t.Error("a deleted topic has losses")
	}
}

func TestLossFollowsEarlierCommitsWhenTheClockWentBack(t *testing.T) {
	img := applyAt(t, applyAt(t, manyPartitions(t, 1, 1), 90_000), 5000)
	id, unclean := electionOf(img, 1)
	losses := applyAt(t, img, 5000, img.WithLosses(unclean, 5000)...).Losses(id)
	if len(losses.Since(90_400)) != 1 || len(losses.Since(losses.Stamp(5001))) != 0 {
		t.Errorf("%v does not separate the commits before and after it", losses)
	}
}

func FuzzLosses(f *testing.F) {
	f.Add("4L6g3nShT-eMCtK--X86sw.3", "2:1800000000000:1000,5:1800000090000:2000")
	f.Fuzz(func(t *testing.T, key, value string) {
		id, losses, ok := decodeLosses(&records.ConfigRecord{ResourceType: ResourceBroker, ResourceName: "-1000", Name: lossPrefix + key, Value: &value})
		if !ok {
			return
		}
		r, _ := encodeLosses(id, losses).Record.(*records.ConfigRecord)
		if again, same, _ := decodeLosses(r); again != id || !slices.Equal(same, losses) {
			t.Errorf("%v %v became %v %v", id, losses, again, same)
		}
	})
}
