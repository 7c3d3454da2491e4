package survey

import (
	"testing"

	"weir/internal/node/metadata/mirror"
)

func TestAMirrorThatTheClientMayNotDescribeIsNotTakenForAbsent(t *testing.T) {
	state := &mirror.Topic{Link: "dr", State: mirror.Mirroring}
	hidden, visible := Topic{Mirror: state}, Topic{Name: "orders", Mirror: state, Partitions: []Partition{{Status: &mirror.Status{}}}}
	if records, ms := new(View).KnownLag(hidden, visible); records != -1 || ms != -1 {
		t.Errorf("the lag is %d records and %d ms", records, ms)
	}
	v := &View{Topics: []Topic{hidden}}
	if len(v.Problems(&mirror.Link{Name: "dr", Closed: true})) == 0 {
		t.Error("the link passes for finished")
	}
}
