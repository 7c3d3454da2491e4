package groupruntime

import (
	"testing"
	"testing/synctest"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

func (r *rig) publish(changes ...records.Metadata) {
	r.Helper()
	d := image.NewDelta(r.groups.image())
	for _, m := range changes {
		if err := d.Replay(records.Versioned{Record: m}); err != nil {
			r.Fatal(err)
		}
	}
	r.groups.Apply(d.Image(), d)
	synctest.Wait()
}

func TestTopicDeletedDuringALoadLosesItsOffsets(t *testing.T) {
	oldID, newID := uuid.UUID{15: 1}, uuid.UUID{15: 2}
	remove, recreate := &records.RemoveTopicRecord{TopicID: oldID}, &records.TopicRecord{Name: "t", TopicID: newID}
	for _, oneDelta := range []bool{false, true} {
		inRig(t, func(r *rig) {
			r.publish(&records.TopicRecord{Name: "t", TopicID: oldID})
			for p, id := range []uuid.UUID{oldID, newID, uuid.Zero} {
				o := offsetOf("g", "t", int32(p), 7)
				o.Offset.Value.TopicID = id
				r.stored(batch.NewOptions(), o)
			}
			r.lead(1, 2)
			withoutID := int64(-1)
			if oneDelta { // the previous coordinator may have taken commits for the new topic
				r.publish(remove, recreate)
				withoutID = 7
			} else {
				r.publish(remove)
				r.publish(recreate)
			}
			r.fetched(3)
			r.fetched(r.replica(0).Log().LogEnd())
			r.wantOffset(0, -1)
			r.wantOffset(1, 7)
			r.wantOffset(2, withoutID)
		})
	}
}
