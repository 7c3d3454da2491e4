package audit

import (
	"fmt"
	"slices"
	"testing"
)

// logOf returns a log that ends at 40, with these segments of ten records each.
func logOf(bases ...int64) Found {
	f := Found{End: 40, Epochs: []Epoch{{Epoch: 1, StartOffset: 0}, {Epoch: 3, StartOffset: 20}}, EpochFile: &Epoch{Epoch: 1, StartOffset: 0}}
	for _, base := range bases {
		f.Segments = append(f.Segments, Segment{Base: base, End: base + 10})
	}
	return f
}

func (f Found) retiring(bases ...int64) Found { f.Retiring = bases; return f }

func (f Found) epochsFrom(offset int64) Found {
	f.EpochFile = &Epoch{Epoch: 1, StartOffset: offset}
	return f
}

func TestCompare(t *testing.T) {
	all, listing := []int64{0, 10, 20, 30}, Listing{Segments: []int64{0, 10, 20}}
	whole, headless, holed := logOf(all...), logOf(10, 20, 30), logOf(0, 20, 30)
	clean, killed := Expected{Clean: true, RecoveryPoint: 40}, Expected{RecoveryPoint: 30, SyncedEnd: 40}
	for name, c := range map[string]struct {
		expected Expected
		found    Found
		want     []string
	}{
		"no evidence":        {Expected{}, logOf(10, 30).epochsFrom(10), nil},
		"as closed":          {Expected{Clean: true, RecoveryPoint: 40, HighWatermark: 40, Inventory: all}, whole, nil},
		"as killed":          {killed, whole, nil},
		"short after a stop": {Expected{Clean: true, RecoveryPoint: 41}, whole, []string{"short tail 40"}},
		"short after a kill": {Expected{SyncedEnd: 41}, whole, []string{"short tail 40"}},
		"below the point":    {Expected{RecoveryPoint: 41}, whole, []string{"short tail 40"}},
		"not synced yet":     {Expected{HighWatermark: 41}, whole, nil},

		"same epochs":                {Expected{HighWatermark: 40, Committed: []Epoch{{Epoch: 1, StartOffset: 0}, {Epoch: 3, StartOffset: 20}}}, whole, nil},
		"other last epoch":           {Expected{HighWatermark: 40, Committed: []Epoch{{Epoch: 1, StartOffset: 0}, {Epoch: 2, StartOffset: 15}}}, whole, []string{"diverged 15"}},
		"no common epoch":            {Expected{HighWatermark: 40, LogStart: 5, Committed: []Epoch{{Epoch: 2, StartOffset: 0}}}, whole, []string{"diverged 5"}},
		"committed epochs are gone":  {Expected{HighWatermark: 30, LogStart: 30, Committed: []Epoch{{Epoch: 2, StartOffset: 0}}}, whole, nil},
		"no committed epoch to tell": {Expected{HighWatermark: 40, Committed: []Epoch{}}, whole, nil},

		"head by the epochs":         {clean, headless, []string{"missing head 0"}},
		"head by an index":           {Expected{RecoveryPoint: 40, Indexed: []int64{0}}, headless.epochsFrom(9), []string{"missing head 0"}},
		"head by the listing":        {Expected{RecoveryPoint: 30, Listing: listing}, headless, []string{"missing head 0"}},
		"head below the log start":   {Expected{Clean: true, RecoveryPoint: 40, LogStart: 10, Inventory: all}, headless, nil},
		"head of one record":         {Expected{LogStart: 9, RecoveryPoint: 30, Listing: Listing{Segments: []int64{9, 10, 20}}}, headless.epochsFrom(9), []string{"missing head 9"}},
		"head deleted by Kafka":      {Expected{RecoveryPoint: 30, Listing: listing}, headless.epochsFrom(10), nil},
		"head deleted before a stop": {clean, headless.epochsFrom(9), nil},

		"head being deleted":  {Expected{LogStart: 10, RecoveryPoint: 30, Listing: listing}, headless.retiring(0), nil},
		"the same by Kafka":   {Expected{Listing: listing, Indexed: all[:1]}, headless.retiring(0).epochsFrom(10), nil},
		"head just closed":    {Expected{Indexed: all[:1]}, headless.epochsFrom(10), []string{"missing head 0"}},
		"head just compacted": {Expected{Indexed: all[:1]}, headless.retiring(0), []string{"missing head 0"}},
		"head not yet listed": {Expected{}, headless, []string{"missing head 0"}},
		"gap after compaction": {
			Expected{Clean: true, RecoveryPoint: 40, Inventory: all}, holed.retiring(10), []string{"gap 10"},
		},

		"gap by the inventory":      {Expected{Clean: true, RecoveryPoint: 40, Cleaned: 30, Inventory: all}, holed, []string{"gap 10"}},
		"gap by the listing":        {Expected{RecoveryPoint: 30, Listing: listing}, holed, []string{"gap 10"}},
		"gap in an unlisted log":    {Expected{Contiguous: true}, holed, []string{"gap 10"}},
		"gap below the log start":   {Expected{RecoveryPoint: 30, LogStart: 20, Listing: listing}, holed, nil},
		"gap compacted by Kafka":    {Expected{RecoveryPoint: 30, Cleaned: 20, Listing: listing}, holed, nil},
		"gap being compacted":       {Expected{RecoveryPoint: 30, Listing: listing}, holed.retiring(20), nil},
		"segment that was unsynced": {Expected{RecoveryPoint: 10, Indexed: []int64{10}}, holed, nil},

		"backup over later segments": {Expected{Clean: true, RecoveryPoint: 10}, holed, []string{"gap 10", "more than expected 20"}},
		"segment not in inventory":   {Expected{Clean: true, RecoveryPoint: 30, Inventory: all[:3]}, whole, []string{"more than expected 30"}},
		"only the point is too low":  {Expected{Clean: true, RecoveryPoint: 10, Inventory: all}, whole, nil},
	} {
		found := c.found
		if !NeedsEnds(c.expected, found) {
			found.Segments = slices.Clone(found.Segments)
			for i := range found.Segments {
				found.Segments[i].End = 0
			}
		} else if name == "as closed" || name == "as killed" {
			t.Errorf("%s: every segment is read", name)
		}
		var got []string
		for _, f := range Compare(c.expected, found) {
			got = append(got, fmt.Sprintf("%s %d", f.Kind, f.Offset))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestEpochIsCheckedAgainstThePartition(t *testing.T) {
	if got := CheckEpoch(Epoch{Epoch: 5, StartOffset: 7}, 5); got != nil {
		t.Errorf("current epoch: %v", got)
	}
	if got := CheckEpoch(Epoch{Epoch: 6, StartOffset: 7}, 5).Permanent(); !got.Has(FutureEpoch) {
		t.Errorf("later epoch: %v", got)
	}
}
