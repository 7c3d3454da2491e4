package quorum

import (
	"testing"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/image"
)

// followerLog has fetched a part of what its leader has committed.
type followerLog struct {
	fetched, leaderCommitted int64
	leaderEpoch              int32
}

func (l followerLog) HighWatermark() int64 { return l.fetched }

func (l followerLog) CaughtUp(offset int64, epoch int32) bool {
	return offset >= l.leaderCommitted-1 && epoch >= l.leaderEpoch
}

// A broker that registers with such an image takes an older registration for that of its last run.
func TestImageIsNotCurrentWhileTheLogIsBehindItsLeader(t *testing.T) {
	img := image.NewDelta(image.New()).Apply(image.Provenance{Offset: 9, Epoch: 2})
	for name, c := range map[string]struct {
		log  followerLog
		want bool
	}{
		"caught up":                  {followerLog{10, 10, 2}, true},
		"nothing is known":           {followerLog{-1, 10, 2}, false},
		"more is fetched":            {followerLog{11, 10, 2}, false},
		"more is to fetch":           {followerLog{10, 11, 2}, false},
		"a new leader has to commit": {followerLog{10, 10, 3}, false},
	} {
		if got := newImages(clock.System{}, c.log).Current(img); got != c.want {
			t.Errorf("%s: current is %t", name, got)
		}
	}
}
