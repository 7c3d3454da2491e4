package group

import (
	"testing"

	"weir/internal/ops/admin/client"
)

func TestLossIncludesWhatAGroupJumpsOver(t *testing.T) {
	type counts struct{ deleted, uncommitted, skipped int64 }
	behind := Position{Offset: 10, End: 1000}
	for name, c := range map[string]struct {
		kind  string
		at    Position
		start int64
		want  counts
	}{
		"overtaken":      {"classic", behind, 100, counts{90, 0, 900}},
		"lost before":    {"consumer", Position{Offset: 1, Lost: 4, End: 1000}, 100, counts{95, 0, 900}},
		"at the start":   {"classic", behind, 10, counts{}},
		"no offset":      {"classic", Position{Offset: -1, End: 1000, Retained: 995}, 100, counts{0, 95, 0}},
		"a share group":  {"share", behind, 100, counts{90, 0, 0}},
		"Kafka Streams":  {"streams", behind, 100, counts{90, 0, 0}},
		"nothing stays":  {"classic", behind, 1000, counts{990, 0, 0}},
		"an unknown end": {"classic", Position{Offset: 10, End: -1}, 100, counts{90, 0, 0}},
		"nothing known":  {"classic", noPosition, 100, counts{}},
	} {
		p := client.Partition{Topic: "t"}
		g := &Status{Listed: Listed{Type: c.kind}, Positions: map[client.Partition]Position{p: c.at}}
		got := g.PredictLoss(Offsets{p: c.start})
		if (counts{got.Deleted, got.Uncommitted, got.Skipped}) != c.want || (len(got.Jumps) > 0) != (got.Skipped > 0) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
