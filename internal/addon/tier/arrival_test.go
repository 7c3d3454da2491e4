package tier

import (
	"slices"
	"testing"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/records"
)

func TestBothTiersExpireByArrival(t *testing.T) {
	remote, foreign := segment(0, 9, 0, 0), segment(10, 19, 7, 10)
	remote.ArrivedMs, foreign.ArrivedMs = 500, 500
	l := logOf([]int64{10, 20, 30}, remote, foreign)
	l.LeaderEpoch, l.Local[0].ArrivedMs, l.Local[1].ArrivedMs = 8, 600, 700
	for now, want := range map[int64]Expiry{600: {0, false, 601}, 601: {10, false, 701}, 701: {20, false, 801}} {
		if got := l.Expire(Limits{100, -1}, now); got != want {
			t.Errorf("at %d: %+v, want %+v", now, got, want)
		}
		if garbage, _ := l.Garbage(0, 100, now); slices.Contains(garbage, foreign) != (now > 600) {
			t.Errorf("at %d: %d segments are garbage", now, len(garbage))
		}
	}
}

func TestCatalogKeepsTheArrival(t *testing.T) {
	const uploadMs = 900
	for arrivedMs, want := range map[int64]int64{500: 500, 0: uploadMs, 5000: uploadMs} {
		s := segment(0, 9, 0, 0)
		s.ArrivedMs, s.EventTime = arrivedMs, uploadMs
		var c Catalog
		for _, s.State = range []State{CopyStarted, CopyFinished} {
			record, err := ParseRecord(AppendRecord(nil, s))
			if err != nil {
				t.Fatal(err)
			}
			c.Apply(record)
			s.EventTime++
		}
		if got := c.View(s.Partition.TopicID, 0).Segments()[0].ArrivedMs; got != want {
			t.Errorf("%d is read as %d, want %d", arrivedMs, got, want)
		}
	}
}

func TestBothTiersExpireByATimestampAfterTheArrival(t *testing.T) {
	remote, foreign := segment(0, 9, 0, 0), segment(10, 19, 7, 10)
	remote.ArrivedMs, foreign.ArrivedMs = 5, 5
	l := logOf([]int64{10, 20, 30}, remote, foreign)
	l.LeaderEpoch, l.Local[0].ArrivedMs, l.Local[1].ArrivedMs = 8, 5, 5
	for now, want := range map[int64]Expiry{109: {0, false, 110}, 119: {10, false, 120}, 120: {20, false, 130}} {
		if got := l.Expire(Limits{100, -1}, now); got != want {
			t.Errorf("at %d: %+v, want %+v", now, got, want)
		}
		if garbage, _ := l.Garbage(0, 100, now); slices.Contains(garbage, foreign) != (now > 119) {
			t.Errorf("at %d: %d segments are garbage", now, len(garbage))
		}
	}
}

func TestCopyOfAnotherHistoryIsReviewedWhenItExpires(t *testing.T) {
	for arrivedMs, want := range map[int64]int64{5: 120, 500: 601} {
		foreign := segment(10, 19, 7, 10)
		foreign.ArrivedMs = arrivedMs
		later := segment(20, 29, 7, 20)
		later.ArrivedMs = 900
		l := logOf([]int64{0, 30}, foreign, later)
		l.LeaderEpoch = 8
		if _, due := l.Garbage(0, 100, 50); due != want {
			t.Errorf("with an arrival at %d it is due at %d, want %d", arrivedMs, due, want)
		}
	}
}

func TestSizeLimitDoesNotWaitForTheArrival(t *testing.T) {
	l := logOf([]int64{0, 10, 20})
	l.Local[0].ArrivedMs, l.Local[1].ArrivedMs = 500, 500
	for bytes, want := range map[int64]int64{-1: 0, 101: 0, 100: 10} {
		if got := l.Expire(Limits{100, bytes}, 500).Start; got != want {
			t.Errorf("with %d bytes the log starts at %d, want %d", bytes, got, want)
		}
	}
}

func TestOverlappingCopiesCountEachByteOnce(t *testing.T) {
	// The log has 300 bytes, of which 200 follow the first copy and 150 the second.
	l := logOf([]int64{15, 30}, segment(0, 9, 0, 0), segment(5, 14, 0, 5))
	for bytes, want := range map[int64]int64{201: 0, 200: 10, 150: 15} {
		if got := l.Expire(Limits{-1, bytes}, 0).Start; got != want {
			t.Errorf("with %d bytes the log starts at %d, want %d", bytes, got, want)
		}
	}
	if got := l.Expire(Limits{1000, 0}, 0); got.Start != 15 || !got.Roll {
		t.Errorf("with no bytes: %+v", got)
	}
}

func TestOtherTagsAreNoArrival(t *testing.T) {
	for _, tag := range []records.Tag{
		{Number: meaning.ArrivalTag + 1, Data: []byte("01234567")}, {Number: meaning.ArrivalTag, Data: []byte("0123")},
	} {
		s, err := parseAdd(&records.RemoteLogSegmentMetadataRecord{
			SegmentSizeInBytes: 1, UnknownTags: []records.Tag{tag},
			SegmentLeaderEpochs: make([]records.RemoteLogSegmentMetadataRecordSegmentLeaderEpoch, 1),
		})
		if err != nil || s.ArrivedMs != 0 {
			t.Errorf("with %v: %+v, %v", tag, s, err)
		}
	}
}
