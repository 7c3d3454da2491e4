package groupruntime

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator"
)

// trimmedLeader has logs from offset 100 to 1000.
type trimmedLeader struct {
	requests atomic.Int32
	isSilent atomic.Bool
}

func (*trimmedLeader) Close() {}

func (l *trimmedLeader) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	l.requests.Add(1)
	if l.isSilent.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	row := kmsg.OffsetForLeaderEpochResponseTopic{Topic: "t"}
	for _, p := range req.(*kmsg.OffsetForLeaderEpochRequest).Topics[0].Partitions {
		end := kmsg.OffsetForLeaderEpochResponseTopicPartition{Partition: p.Partition, EndOffset: 1000}
		if p.LeaderEpoch < 0 {
			end.EndOffset = 100
		}
		row.Partitions = append(row.Partitions, end)
	}
	return &kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{row}}, nil
}

func (r *rig) withTrimmedLeader() (*trimmedLeader, *notice.Board) {
	leader := new(trimmedLeader)
	r.consumers()
	r.reconfigure(func(o *Options) { o.Connect = func(int32) coordinator.Node { return leader } })
	return leader, r.attachBoard()
}

// commitInTopic commits offsets in the topic of consumers, with its id.
func (r *rig) commitInTopic(offsets ...int64) {
	r.Helper()
	q := commitRequest(offsets...)
	q.Topics[0].TopicID = uuid.UUID{15: 7}
	if code := r.groups.Commit(r.ctx, q).Topics[0].Partitions[0].ErrorCode; code != 0 {
		r.Fatalf("the commit has the error %d", code)
	}
}

func TestOnlyAJumpOverTheLogIsASkip(t *testing.T) {
	for name, c := range map[string]struct {
		commits []int64
		want    string
	}{
		"to the end":         {[]int64{10, 1000}, "group_skipped"},
		"among small steps":  {[]int64{2, 10, 990, 1000}, "group_skipped"},
		"from the start on":  {[]int64{10, 150, 200}, ""},
		"to the start":       {[]int64{10, 100}, ""},
		"nothing is deleted": {[]int64{100, 1000}, ""},
		"a first commit":     {[]int64{1000}, ""},
		"back at once":       {[]int64{10, 1000, 100}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				_, j := r.withTrimmedLeader()
				for _, offset := range c.commits {
					r.commitInTopic(offset)
				}
				r.wantNotices(j, time.Minute, c.want)
			})
		})
	}
}

func TestSkipIsReportedUntilTheGroupGoesBack(t *testing.T) {
	inRig(t, func(r *rig) {
		_, j := r.withTrimmedLeader()
		expect := func(want string) {
			t.Helper()
			r.wantNotices(j, time.Minute, "group_skipped")
			d := j.Notices()[0].Details
			got := fmt.Sprint([]string{d["topic"], d["partitions"], d["from"], d["log_start"], d["to"]})
			if got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
		r.commitInTopic(10, 20)
		r.commitInTopic(990, 20)
		expect("[t 0 10 100 990]")
		r.commitInTopic(1000, 1000)
		expect("[t 0,1 10 100 990]")
		r.commitInTopic(100, 1000)
		expect("[t 1 20 100 1000]")
		r.commitInTopic(1000, 100)
		r.wantNotices(j, time.Minute, "")
	})
}

func TestCommitsAskALeaderSeldomAndNeverWaitForIt(t *testing.T) {
	for _, isSilent := range []bool{false, true} {
		inRig(t, func(r *rig) {
			leader, _ := r.withTrimmedLeader()
			leader.isSilent.Store(isSilent)
			began := time.Now()
			for i := range int64(300) {
				r.commitInTopic(100+2*i, 100+2*i)
				time.Sleep(100 * time.Millisecond)
			}
			if took := time.Since(began); took != 30*time.Second {
				t.Errorf("the commits took %s", took)
			}
			time.Sleep(time.Hour)
			synctest.Wait()
			if n := leader.requests.Load(); n < 3 || n > 4 {
				t.Errorf("the leader got %d requests", n)
			}
		})
	}
}
