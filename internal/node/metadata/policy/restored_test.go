package policy

import (
	"testing"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/hold"
	"weir/internal/node/metadata/image"
)

func TestFloorOfARestoredTopicIsItsHeldRetention(t *testing.T) {
	resource := image.Resource{Type: image.ResourceTopic, Name: "t"}
	override := func(value *string) []records.Versioned {
		return []records.Versioned{
			image.ConfigRecord(resource, "retention.ms", value), image.ConfigRecord(resource, "retention.bytes", value),
		}
	}
	defaults := loadDefaults(t, "log.retention.ms=5000")
	recs := append(protectedTopic(), override(new("-1"))...)
	recs = append(recs, clusterRecord(hold.RetentionPrefix(uuid.UUID{1})+"i5000.i-1", hold.Value))
	recs = append(recs, clusterRecord(FloorKey(uuid.UUID{1}), "delete;5000;-1;0;0;1"))
	img := buildImage(t, recs...)
	if all, _ := Inherit(img, defaults).ApplyFloor(img, "t"); all["retention.ms"] != "-1" {
		t.Errorf("the held topic has %v", all)
	}

	resolve := func(_, _ map[string]string) Defaults { return defaults }
	if err := CheckSettings(img, resolve, resource, nil); err != nil {
		t.Error(err)
	}
	img = buildImage(t, append(recs, override(nil)...)...)
	if _, replaced := Inherit(img, defaults).ApplyFloor(img, "t"); len(replaced) > 0 {
		t.Errorf("after the restore, the floor imposes %v", replaced)
	}
}
