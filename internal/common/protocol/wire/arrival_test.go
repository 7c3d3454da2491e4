package wire

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
)

func TestFollowerReadsTheArrivalThatItsLeaderWrote(t *testing.T) {
	for _, want := range []Arrival{{}, {TimeMs: 7}, {SegmentBase: 1 << 40, TimeMs: 1 << 41}} {
		row := NewFetchPartition(0)
		row.Arrival, row.CurrentLeader = want, LeaderAndEpoch{2, 8}
		ours := &FetchResponse{Version: 13, Topics: []FetchTopic{{Partitions: []FetchPartition{row}}}}
		var g Gather
		if err := ours.Encode(&g, Header{Key: 1, Version: 13}); err != nil {
			t.Fatal(err)
		}
		theirs := kmsg.FetchResponse{Version: 13}
		const headerSize = 4 + 4 + 1
		if err := theirs.ReadFrom(flatten(t, &g)[headerSize:]); err != nil {
			t.Fatal(err)
		}
		if got := FindArrival(&theirs.Topics[0].Partitions[0]); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestOtherTagsAreNoArrival(t *testing.T) {
	const content = "0123456789abcdef"
	var p kmsg.FetchResponseTopicPartition
	p.UnknownTags.Set(meaning.ArrivalTag, []byte(content+"g"))
	p.UnknownTags.Set(meaning.ArrivalTag+1, []byte(content))
	if got := FindArrival(&p); got != (Arrival{}) {
		t.Errorf("got %+v", got)
	}
}
