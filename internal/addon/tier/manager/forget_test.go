package manager

import (
	"context"
	"errors"
	"testing"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/epoch"
)

func (r *rig) feed() *feed {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.feeds[image.PartitionID{Topic: metadataID}]
}

// wantKnown checks how many partitions the feed remembers.
func (r *rig) wantKnown(want int) {
	r.Helper()
	f, listed := r.feed(), 0
	for range f.listed.Range {
		listed++
	}
	if known := len(f.partitions()) + len(f.listEmptied()); known != want || listed != want {
		r.Fatalf("the catalog has %d partitions and %d are listed, want %d", known, listed, want)
	}
}

// appendStates writes records about a segment of another broker's topic.
func (r *rig) appendStates(topic uuid.UUID, states ...tier.State) {
	for _, state := range states {
		s := &tier.Segment{Partition: tier.Partition{TopicID: topic, Topic: "other"}, Epochs: epoch.History{{}}}
		s.State = state
		r.appendRecord(tier.AppendRecord(nil, s))
	}
}

func wholeLife() []tier.State {
	return []tier.State{tier.CopyStarted, tier.CopyFinished, tier.DeleteStarted, tier.DeleteFinished}
}

func TestADeletedTopicIsForgottenAfterItsSegments(t *testing.T) {
	run(t, "", func(r *rig) {
		r.fill(2)
		r.failStore(failing(errors.New("the store is down"), "delete"))
		r.replay(&records.RemoveTopicRecord{TopicID: topicID})
		r.follow(1)
		r.pass(time.Hour)
		r.wantKnown(1)
		r.failStore(nil)
		r.pass(time.Hour)
		r.wantKnown(0)
		if r.objects() != 0 {
			r.Errorf("%d objects are left", r.objects())
		}
		r.appendStates(topicID, tier.DeleteFinished) // a repeated record
		r.pass(time.Second)
		r.wantKnown(0)

		r.reload(r.feed(), r.feed().position()) // reads all records again, as a restart does
		r.pass(2 * time.Minute)
		r.wantKnown(0)
		if !r.feed().loaded.Load() {
			r.Error("the feed is not loaded")
		}
	})
}

func TestATopicThatTheImageLacksOnlyByLagIsRemembered(t *testing.T) {
	run(t, "", func(r *rig) {
		r.failStore(failing(errors.New("no controller"), "catch up"))
		r.appendStates(uuid.UUID{9}, wholeLife()...)
		r.pass(time.Hour)
		r.wantKnown(1)
		r.failStore(func(_ context.Context, op string) error {
			if op == "catch up" {
				r.createTopic("other", uuid.UUID{9})
			}
			return nil
		})
		r.pass(time.Hour)
		r.wantKnown(1)
	})
}

func TestASegmentThatArrivesMeanwhileIsRemembered(t *testing.T) {
	run(t, "", func(r *rig) {
		r.failStore(func(_ context.Context, op string) error {
			if op == "catch up" {
				r.appendStates(uuid.UUID{9}, tier.CopyStarted) // from a deposed leader
				<-time.After(time.Second)
			}
			return nil
		})
		r.appendStates(uuid.UUID{9}, wholeLife()...)
		r.pass(time.Hour)
		r.wantKnown(1)
	})
}
