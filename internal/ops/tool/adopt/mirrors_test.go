package adopt

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

func TestMirrorsThatHaveNotEndedAreReported(t *testing.T) {
	state := mirror.Topic{ID: uuid.UUID{1}, Link: "east", State: mirror.Mirroring, Counter: 1}
	edit, d := state.Edits()[0], image.NewDelta(image.New())
	for i, v := range []records.Versioned{
		{Record: &records.TopicRecord{Name: "orders", TopicID: state.ID}},
		image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, edit.Key, edit.Value),
	} {
		if err := d.Replay(v); err != nil {
			t.Fatal(err)
		}
		var r Report
		r.checkMirrors(d.Image())
		if got := fmt.Sprint(r); strings.Contains(got, "orders") != (i == 1) {
			t.Errorf("after %d records: %s", i+1, got)
		}
	}
}
