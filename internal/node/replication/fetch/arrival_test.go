package fetch

import (
	"context"
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
)

// datingLeader says that all records of its only segment arrived at one time.
type datingLeader struct {
	*fakeLeader
	arrivedMs int64
}

func (l datingLeader) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	res, err := l.fakeLeader.Do(ctx, req)
	if fetched, ok := res.(*kmsg.FetchResponse); ok {
		arrival := binary.BigEndian.AppendUint64(make([]byte, 8), uint64(l.arrivedMs))
		fetched.Topics[0].Partitions[0].UnknownTags.Set(meaning.ArrivalTag, arrival)
	}
	return res, err
}

func TestFollowerKeepsTheArrivalThatItsLeaderTells(t *testing.T) {
	follow(t, func(t *testing.T, e *env, l *fakeLeader) {
		arrivedMs := time.Now().Add(-time.Hour).UnixMilli()
		e.connect = func(int32, string) Peer { return datingLeader{l, arrivedMs} }
		l.produce("a")
		e.replay(broker(2, false), topic("a", t1), part(t1, 0, 2, 3, 2, self))
		synctest.Wait()
		segments, err := e.get(t1, 0).Log().Local().Describe()
		if err != nil || segments[0].End != 1 || segments[0].ArrivedMs != arrivedMs {
			t.Errorf("got %+v and %v, want the arrival %d", segments, err, arrivedMs)
		}
	})
}
