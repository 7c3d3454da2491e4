package manager

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/logview"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/epoch"
)

// hide removes the objects whose keys contain a text, and returns a function that puts them back.
func (r *rig) hide(text string) (restore func()) {
	hidden := map[string]string{}
	r.check(r.List(r.Context(), "", func(o store.Object) error {
		data, err := r.Get(r.Context(), o.Key, 0, o.Size, nil)
		if strings.Contains(o.Key, text) {
			hidden[o.Key] = string(data)
		}
		return err
	}))
	if len(hidden) == 0 {
		r.Fatalf("no key contains %q", text)
	}
	for key := range hidden {
		r.check(r.Delete(r.Context(), key))
	}
	return func() {
		for key, data := range hidden {
			_, err := r.Put(r.Context(), key, strings.NewReader(data))
			r.check(err)
		}
	}
}

func TestNothingIsUploadedToAnotherStore(t *testing.T) {
	run(t, "", func(r *rig) {
		r.fill(2)
		restore, records := r.hide(""), r.records()
		r.fill(1)
		r.pass(time.Hour)
		if r.objects() != 0 || r.records() != records || !r.noticed(notice.RemoteCopyFailed, "earlier uploads of t-0") {
			r.Fatalf("%d objects, %d new records, notices %v", r.objects(), r.records()-records, r.notices.Notices())
		}
		restore()
		r.pass(time.Minute)
		r.want(0, 1, 2)
	})
}

func TestUploadsResumeWhenLostRecordsAreGivenUp(t *testing.T) {
	run(t, "", func(r *rig) {
		r.fill(2)
		r.hide("")
		r.fill(1)
		r.check(r.replica.RaiseLogStart(0, 2))
		r.pass(time.Minute)
		r.want(2)
	})
}

func TestOneLostSegmentDoesNotStopUploads(t *testing.T) {
	run(t, "", func(r *rig) {
		r.fill(2)
		restore := r.hide("00000000000000000001-")
		r.fill(1)
		restore()
		r.want(0, 1, 2)
	})
}

func TestFirstUploadChecksAnotherPartition(t *testing.T) {
	run(t, "", func(r *rig) {
		other := tier.Partition{TopicID: uuid.UUID{3}, Topic: "u"}
		r.createTopic(other.Topic, other.TopicID)
		r.setOn(other.Topic, "remote.storage.enable=true")
		s := tier.Segment{Partition: other, ID: uuid.UUID{4}, EndOffset: 6, Size: 1, Epochs: epoch.History{{}}}
		for _, s.State = range []tier.State{tier.CopyStarted, tier.CopyFinished} {
			r.appendRecord(tier.AppendRecord(nil, &s))
		}
		r.pass(time.Second)
		r.fill(1)
		if r.objects() != 0 || !r.noticed(notice.RemoteCopyFailed, "earlier uploads of u-0") {
			r.Fatalf("%d objects, notices %v", r.objects(), r.notices.Notices())
		}
	})
}

func TestOwnUploadsDoNotVouchForTheStoreOfAnotherBroker(t *testing.T) {
	run(t, "local.retention.ms=1", func(r *rig) {
		r.fill(1)
		s := tier.Segment{
			Partition: tier.Partition{TopicID: topicID, Topic: "t"}, ID: uuid.UUID{4}, Broker: 7,
			StartOffset: 1, EndOffset: 1, Size: 1, Epochs: epoch.History{{StartOffset: 1}},
		}
		for _, s.State = range []tier.State{tier.CopyStarted, tier.CopyFinished} {
			r.appendRecord(tier.AppendRecord(nil, &s))
		}
		r.pass(time.Second)
		before := r.records()
		r.fill(2)
		if r.dropLocal(); r.dropLocal() != 1 || r.records() != before || !r.noticed(notice.RemoteCopyFailed, "earlier uploads of t-0") {
			r.Fatalf("local start %d, %d new records, notices %v", r.dropLocal(), r.records()-before, r.notices.Notices())
		}
	})
}

func TestUnmountedStoreShowsNoLoss(t *testing.T) {
	for hidden, lost := range map[string]bool{"": false, topicID.String(): true} {
		run(t, "", func(r *rig) {
			r.fill(1)
			r.hide(hidden)
			r.pass(2 * leaseRenewal)
			remote := logview.Remote{Source: r.Manager, ConfirmLoss: r.ConfirmLoss, State: func(context.Context, *tier.Segment) (_, _ []byte, err error) {
				return nil, nil, errors.Join(store.ErrNotFound, storage.ErrNoCopy)
			}}
			view, _ := remote.View(topicID, 0)
			if _, _, err := remote.ReadState(r.Context(), topicID, 0, view.Copies()[0]); err == nil || errors.Is(err, storage.ErrNoCopy) != lost {
				r.Errorf("without %q: %v", hidden, err)
			}
		})
	}
}
