package manager

import (
	"testing"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

func TestLostCopyIsUploadedAgainBeforeItsSegmentGoes(t *testing.T) {
	run(t, "local.retention.ms=1", func(r *rig) {
		r.fill(3)
		r.hide("00000000000000000001-")
		r.follow(1)
		for range 2 {
			if r.pass(time.Hour); r.dropLocal() != 1 {
				r.Fatalf("the local log starts at %d", r.dropLocal())
			}
		}
		if !r.noticed(notice.RemoteSegmentDamaged, "keeps its local records") {
			r.Errorf("%+v", r.notices.Notices())
		}
		r.lead(2, 1)
		if local := r.dropLocal(); local != 3 || r.replica.Log().LogStart() != 0 {
			r.Errorf("%+v", r.replica.Log().Prefix().Tiers())
		}
		r.want(0, 1, 2)
	})
}

func TestEmptiedTopicIsUploadedAgain(t *testing.T) {
	run(t, "local.retention.ms=1", func(r *rig) {
		r.fill(2)
		r.hide("t-" + topicID.String())
		if r.dropLocal(); r.dropLocal() != 2 {
			r.Errorf("the local log starts at %d", r.dropLocal())
		}
		r.want(0, 1)
	})
}

func TestEmptyStoreLetsNoLocalSegmentGo(t *testing.T) {
	run(t, "local.retention.ms=1", func(r *rig) {
		r.fill(2)
		restore, before := r.hide(""), r.records()
		r.dropLocal()
		dropped, err := r.replica.Log().DropDamaged(0)
		if r.check(err); dropped || r.dropLocal() != 0 || r.records() != before {
			r.Fatalf("local start %d, %d new records", r.dropLocal(), r.records()-before)
		}
		restore()
		if r.pass(time.Hour); r.dropLocal() != 2 {
			r.Errorf("the local log starts at %d", r.dropLocal())
		}
		r.want(0, 1)
	})
}

func TestLowerPartitionCountIsReadButNotWritten(t *testing.T) {
	run(t, "", func(r *rig) {
		const actual, configured = 50, 3
		m := New(r.o)
		m.o.Partitions, m.mu.topic = configured, metadataTopic{metadataID, actual}
		p := m.addMemberLocked(tier.Partition{TopicID: topicID, Topic: "t"})
		for i, count := range []int32{actual, configured} {
			if got, want := p.feeds[i].id.Partition, tier.MetadataPartition(topicID, 0, count); got != want || p.view != nil {
				r.Fatalf("feed %d is partition %d, want %d; view %v", i, got, want, p.view)
			}
			m.advance(p.feeds[i], startPosition, position{next: 1, end: 1}, []*tier.Segment{{Partition: p.name, ID: uuid.UUID{byte(i)}}})
		}
		if len(p.view.Segments()) != 2 {
			r.Errorf("segments %v", p.view.Segments())
		}
	})
}

func TestDeletionOfATopicOutlastsTheBrokersThatSawIt(t *testing.T) {
	run(t, "", func(r *rig) {
		const segments = purgeBatch + 1
		r.setOnBroker("log.segment.delete.delay.ms", "600000")
		r.fill(segments)
		r.replay(&records.RemoveTopicRecord{TopicID: topicID})
		r.follow(1)
		r.pass(5 * time.Minute)
		r.mu.Lock()
		for id, p := range r.mu.members { // as after a restart
			r.dropMemberLocked(p)
			r.assignJobLocked(id)
		}
		r.mu.Unlock()
		if r.pass(5 * time.Minute); r.objects() != 3*segments {
			r.Fatalf("%d objects within the delay", r.objects())
		}
		if r.pass(3 * time.Minute); r.objects() != 0 || r.records() != 4*segments {
			r.Errorf("%d objects, %d records", r.objects(), r.records())
		}
	})
}

func TestSegmentsAreFoundInAnyMetadataPartition(t *testing.T) {
	run(t, "", func(r *rig) {
		const count = 3
		own := tier.MetadataPartition(topicID, 0, count)
		other, failing := (own+1)%count, (own+2)%count
		d := image.NewDelta(r.img)
		for index := int32(1); index < count; index++ {
			r.check(d.Replay(records.Versioned{Record: &records.PartitionRecord{TopicID: metadataID, PartitionID: index, Leader: 1, Replicas: []int32{1}, ISR: []int32{1}}}))
		}
		m := New(r.o)
		m.Apply(d.Apply(image.Provenance{}), d)
		p := m.addMemberLocked(tier.Partition{TopicID: topicID, Topic: "t"})
		m.openFeedLocked(failing).failing.Store(true)
		for _, index := range []int32{own, other} {
			if p.view != nil {
				r.Fatalf("there is a view before partition %d is read", index)
			}
			m.advance(m.openFeedLocked(index), startPosition, position{next: 1, end: 1}, []*tier.Segment{{Partition: p.name, ID: uuid.UUID{byte(index)}}})
		}
		if p.view == nil || len(p.view.Segments()) != 2 || p.feeds[0].id.Partition != own {
			r.Errorf("view %v", p.view)
		}
	})
}

func TestCopyThatFitsOnlyInPartIsUploadedAgain(t *testing.T) {
	run(t, "local.retention.ms=1", func(r *rig) {
		r.produce()
		r.fill(1)
		r.follow(1)
		_, err := r.replica.Log().Truncate(1) // as after an unclean election
		r.check(err)
		r.lead(2, 1)
		r.fill(1)
		if r.dropLocal(); r.dropLocal() != 2 {
			r.Errorf("the local log starts at %d", r.dropLocal())
		}
	})
}
