package image

import (
	"slices"
	"testing"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/hold"
)

func TestAHoldChangesItsTopicAlsoThroughASnapshot(t *testing.T) {
	replay := func(d *Delta, recs ...records.Versioned) *Delta {
		for _, r := range recs {
			if err := d.Replay(r); err != nil {
				t.Fatal(err)
			}
		}
		return d
	}
	id := uuid.UUID{1}
	base := replay(NewDelta(New()), records.Versioned{Record: &records.TopicRecord{Name: "t", TopicID: id}}).Image()
	for _, value := range []*string{new(hold.Value), nil} {
		logged := replay(NewDelta(base), ConfigRecord(Resource{Type: ResourceBroker}, hold.TombstonesKey(id), value))
		loaded := replay(NewSnapshotDelta(base), slices.Collect(logged.Image().Records)...)
		loaded.FinishSnapshot()
		for _, d := range []*Delta{logged, loaded} {
			isHeld := d.Image().HoldsTombstones("t")
			if isHeld != (value != nil) || !slices.Equal(d.ChangedConfigs(), []Resource{{ResourceTopic, "t"}}) {
				t.Errorf("snapshot: %t, held: %t, changed: %v", d.IsSnapshot(), isHeld, d.ChangedConfigs())
			}
		}
		base = logged.Image()
	}
}
