package replication

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/storage/checkpoint"
)

// editedPeer is a roomyPeer whose response is changed before it arrives.
type editedPeer struct {
	roomyPeer
	edit func(*kmsg.DescribeLogDirsResponse)
}

func (p editedPeer) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	res, err := p.roomyPeer.Do(ctx, req)
	p.edit(res.(*kmsg.DescribeLogDirsResponse))
	return res, err
}

func (e *env) requestReport(peer Peer) sizeReport {
	e.t.Helper()
	e.o.Connect = func(int32, string) Peer { return peer }
	report, err := e.leaderSizes.request(e.t.Context(), 2)
	e.noError(err)
	return report
}

func TestDiskOfAnUnfinishedCopyIsNoRoomForAPartition(t *testing.T) {
	isCopy := func(res *kmsg.DescribeLogDirsResponse) { res.Dirs[0].Topics[0].Partitions[0].IsFuture = true }
	report := newEnv(t).requestReport(editedPeer{roomyPeer{room: smallVolume / 2}, isCopy})
	if got := report.findDisk(checkpoint.TopicPartition{Topic: "a"}); got != (peerDisk{}) {
		t.Errorf("got %+v", got)
	}
}

func TestSlowReportIsAsOldAsItsRequest(t *testing.T) {
	e := newEnv(t)
	asked := e.clock.Now()
	report := e.requestReport(editedPeer{edit: func(*kmsg.DescribeLogDirsResponse) { e.clock.Advance(time.Second) }})
	if !report.at.Equal(asked) {
		t.Errorf("the report counts from %v after its request", report.at.Sub(asked))
	}
}

func TestFollowerIsShortOfSpaceOnceItMayRefuseTopics(t *testing.T) {
	const total = 1 << 40
	for logBytes, want := range map[int64]bool{total * 9 / 10: true, 0: false} {
		logs := []kmsg.DescribeLogDirsResponseDirTopicPartition{{Size: logBytes}}
		got := measurePeerDisk(kmsg.DescribeLogDirsResponseDir{
			TotalBytes: total, UsableBytes: total / 100,
			Topics: []kmsg.DescribeLogDirsResponseDirTopic{{Partitions: logs}},
		})
		if got.isShort != want {
			t.Errorf("with %d bytes of logs: %+v", logBytes, got)
		}
	}
}

func TestLeaderRefusesIfItsRackCannotBeSpared(t *testing.T) {
	for thirdRack, want := range map[string]bool{"b": true, "c": false} {
		d := newReplicatedCrampedDisk(t, "2", self, 2, 3)
		d.e.o.Connect = func(int32, string) Peer { return roomyPeer{room: smallVolume / 2} }
		d.e.replay(brokerInRack(self, "a"), brokerInRack(2, "b"), brokerInRack(3, thirdRack),
			brokerSetting("", config.KeyMinRacks, "2"), brokerSetting("", config.KeyMinRacksStrict, "true"))
		if isRefused := d.fill(); isRefused != want {
			t.Errorf("with the followers in racks b and %s, refused: %t", thirdRack, isRefused)
		}
	}
}

func TestOnlyALeaderDeletesEarlyForAnotherBroker(t *testing.T) {
	for leader, want := range map[int32]bool{self: true, 2: false} {
		e := newEnv(t)
		e.replay(topic("a", t1), part(t1, 0, leader, 0, dirA, self, 2))
		e.leaderSizes.findReport(2, sizesRefresh)
		e.o.Connect = func(int32, string) Peer { return spacedFollower{free: 100} }
		e.leaderSizes.refresh(t.Context())
		r := e.get(t1, 0)
		if got := e.diskOf(r).hasShortFollower(r); got != want {
			t.Errorf("with leader %d: got %t", leader, got)
		}
	}
}

func TestLeaderAppliesANewPolicyOfDeletionForAShortFollower(t *testing.T) {
	e := newTimedEnv(t, self, 2)
	e.o.Connect = func(int32, string) Peer { return spacedFollower{free: 100} }
	e.replay(topicSetting("a", "cleanup.policy", "compact"), topicSetting("a", "retention.ms", "60000"))
	e.clock.Advance(e.o.Intervals.Retention)
	e.runFor(2 * time.Second)
	e.replay(topicSetting("a", "cleanup.policy", "delete"))
	e.runFor(2 * time.Second)
	if e.get(t1, 0).Log().LogStart() == 0 {
		t.Error("the deletion waits for the timer")
	}
}

func TestNothingCountsAsExpiredWhileTheClockIsInDoubt(t *testing.T) {
	e := newTimedEnv(t, self)
	r := e.get(t1, 0)
	if got := e.diskOf(r).measureExpired(r, time.Minute.Milliseconds()); got == 0 {
		t.Fatal("nothing has expired")
	}
	e.o.DeletionTime = func() time.Time { return start }
	if got := e.diskOf(r).measureExpired(r, time.Minute.Milliseconds()); got != 0 {
		t.Errorf("%d bytes count as expired", got)
	}
}

func TestForecastLeavesOutAReplicaThatCatchesUp(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), ledByOther(0, 2), ledByOther(1, self, 2))
	topics, replicas := e.diskOf(e.get(t1, 0)).readTopics()
	if replicas != 2 || topics[0].InSync.Count != 1 {
		t.Errorf("got %+v of %d replicas", topics, replicas)
	}
}
