package image

import (
	"slices"
	"testing"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
)

func mirrorDelta(t *testing.T, base *Image, n int, state mirror.State) *Delta {
	d := NewDelta(base)
	for i := range n {
		topic := mirror.Topic{ID: uuid.UUID{1, byte(i), byte(i >> 8)}, Link: "east", State: state, Counter: 1}
		for _, e := range topic.Edits() {
			replayAll(t, d, ConfigRecord(Resource{Type: ResourceBroker}, e.Key, e.Value))
		}
	}
	return d
}

func TestMirrorsAreKeptApartAndSurviveSnapshots(t *testing.T) {
	base := mirrorDelta(t, New(), 3, mirror.Mirroring).Image()
	d := mirrorDelta(t, base, 1, mirror.Paused)
	img, want := d.Image(), []uuid.UUID{{1}}
	if !slices.Equal(d.ChangedMirrorTopics(), want) || len(d.ChangedConfigs()) > 0 || img.Configs(ResourceBroker, "") != nil {
		t.Errorf("changed %v and %v", d.ChangedMirrorTopics(), d.ChangedConfigs())
	}
	loaded := NewSnapshotDelta(base)
	for v := range img.Records {
		replayAll(t, loaded, throughBytes(t, v))
	}
	loaded.FinishSnapshot()
	if !loaded.Image().Equal(img) || base.Equal(img) || !slices.Equal(loaded.ChangedMirrorTopics(), want) {
		t.Errorf("the snapshot changed %v", loaded.ChangedMirrorTopics())
	}
}

func TestChangingAMirrorDoesNotCopyTheOthers(t *testing.T) {
	cost := func(topics int) float64 {
		base := mirrorDelta(t, New(), topics, mirror.Mirroring).Image()
		return testing.AllocsPerRun(10, func() { mirrorDelta(t, base, 1, mirror.Paused) })
	}
	if few, many := cost(50), cost(5000); many > 1.5*few {
		t.Errorf("%v allocations among 50 topics, %v among 5,000", few, many)
	}
}
