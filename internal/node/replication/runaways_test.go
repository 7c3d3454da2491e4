package replication

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/space"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/runaway"
	"weir/internal/node/storage"
)

const (
	smallVolume = 4 << 20
	recordBytes = 8 << 10
)

// crampedDisk is directory /a on a small volume, of which topic b holds more than half.
type crampedDisk struct {
	vfs.FS
	e      *env
	board  *notice.Board
	others int64
}

// newCrampedDisk leaves 5 % of room.
func newCrampedDisk(t *testing.T, changes ...records.Metadata) *crampedDisk {
	e := newEnv(t)
	e.noError(e.dirs.Crash())
	e.reserveBytes = 4 << 10
	e.open()
	e.o.Intervals.Retention = 5 * time.Minute
	d := &crampedDisk{FS: e.fs, e: e, board: notice.NewBoard(e.clock.Now)}
	e.o.Connect = func(int32, string) Peer { return sizedLeader{err: io.EOF} }
	e.o.FS, e.o.Logger = d, d.board.Attach(e.o.Logger)
	e.replay(append(changes, topic("b", t2), part(t2, 0, 1, 0, dirA, 1))...)
	for range 3 {
		e.produce(e.get(t2, 0), strings.Repeat("x", smallVolume/5))
	}
	d.leave(5)
	return d
}

func (d *crampedDisk) findRoom() int64 {
	room := smallVolume - int64(space.Headroom(smallVolume)) - d.others
	d.e.Each(func(r *partition.Replica) { room -= r.Log().Size() })
	return room
}

func (d *crampedDisk) roomPercent() float64 { return 100 * float64(d.findRoom()) / smallVolume }

func (d *crampedDisk) leave(percent float64) {
	d.others += d.findRoom() - int64(smallVolume*percent/100)
}

func (d *crampedDisk) Free(dir string) (free, total uint64, err error) {
	if dir != "/a" {
		return smallVolume, smallVolume, nil
	}
	return uint64(d.findRoom() + int64(space.Headroom(smallVolume))), smallVolume, nil
}

// write appends a record to partition 0 of the topic t1, as its leader or follower, and lets a tick pass.
func (d *crampedDisk) write() (err error) {
	r := d.e.get(t1, 0)
	builder := batch.NewBuilder(batch.NewOptions())
	builder.Append(d.e.clock.Now().UnixMilli(), []byte("key"), make([]byte, recordBytes), nil)
	b := builder.Build()
	if r.Status().Leading {
		_, err = r.AppendAsLeader(partition.AppendRequest{Records: b, Version: 9, Acks: partition.AcksLeader})
	} else {
		b.SetBaseOffset(r.Log().LogEnd())
		b.SetLeaderEpoch(1)
		_, err = r.AppendAsFollower(partition.FollowerAppend{Records: b, LeaderEpoch: 1})
	}
	d.e.runFor(upkeepEvery)
	return err
}

// fill reports whether the topic was refused before it had taken nearly all the room.
func (d *crampedDisk) fill() bool {
	for d.findRoom() > recordBytes {
		err := d.write()
		if errors.As(err, new(*storage.GrowthError)) {
			return true
		}
		d.e.noError(err)
	}
	return false
}

func (d *crampedDisk) isReported() bool {
	return slices.ContainsFunc(d.board.Notices(), func(n notice.Notice) bool {
		return n.Kind == notice.TopicFillsDisk && n.Subject == "a"
	})
}

func turnRefusalOff() records.Metadata {
	r := records.NewConfigRecord()
	r.ResourceType, r.Name, r.Value = image.ResourceBroker, "weir.disk.growth.refusal.enable", new("false")
	return &r
}

func TestNearlyFullDiskRefusesOnlyTheTopicThatFillsIt(t *testing.T) {
	for name, remedy := range map[string]func(*crampedDisk){
		"room":              func(d *crampedDisk) { d.leave(10) },
		"the setting":       func(d *crampedDisk) { d.e.replay(turnRefusalOff()) },
		"shorter retention": func(d *crampedDisk) { d.e.replay(topicSetting("a", "retention.ms", "1")) },
	} {
		t.Run(name, func(t *testing.T) {
			d := newCrampedDisk(t, topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
			isRefused := d.fill()
			if room := d.roomPercent(); !isRefused || room < 1.5 || room > 2 {
				t.Fatalf("refused: %t, with %.2f %% of room", isRefused, room)
			}
			d.e.produce(d.e.get(t2, 0), "a bystander")
			if start := d.e.get(t1, 0).Log().LogStart(); start != 0 || !d.isReported() {
				t.Errorf("the log starts at %d; reported: %t", start, d.isReported())
			}

			remedy(d)
			d.e.runFor(2 * time.Second)
			if err := d.write(); err != nil || d.isReported() {
				t.Errorf("afterwards: %v; reported: %t", err, d.isReported())
			}
		})
	}
}

func TestReplicasThatANearlyFullDiskNeverRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		topic     string
		partition records.Metadata
	}{
		"a follower":            {"a", ledByOther(0, self, 2)},
		"one that catches up":   {"a", ledByOther(0, 2)},
		"an internal topic":     {"__transaction_state", part(t1, 0, 1, 0, dirA, 1)},
		"the remote log's list": {"__remote_log_metadata", part(t1, 0, 1, 0, dirA, 1)},
	} {
		d := newCrampedDisk(t, topic(c.topic, t1), c.partition)
		if isRefused := d.fill(); isRefused || d.isReported() {
			t.Errorf("%s: refused: %t, with %.2f %% of room", name, isRefused, d.roomPercent())
		}
	}
}

func TestReplicaThatHasCaughtUpIsNotRefusedAsLeader(t *testing.T) {
	d := newCrampedDisk(t, topic("a", t1), ledByOther(0, 2))
	for d.roomPercent() > 1.5 {
		d.e.noError(d.write())
	}
	d.e.replay(part(t1, 0, self, 2, dirA, self, 2))
	for range 2 {
		d.e.noError(d.write())
	}
}

func TestReadingShowsWhatRetentionHasGivenUp(t *testing.T) {
	d := newCrampedDisk(t, topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
	d.fill()
	r := d.e.get(t1, 0)
	read := func() runaway.Replica {
		return d.e.diskOf(r).readGrowth([]*partition.Replica{r}).Topics[0].Replicas[0]
	}
	d.e.replay(topicSetting("a", "retention.ms", "1"))
	if got := read(); got.Expired != got.Size || got.HasDeleted {
		t.Errorf("before the deletion: %+v", got)
	}
	d.e.runFor(2 * time.Second)
	if got := read(); got.Expired != 0 || !got.HasDeleted {
		t.Errorf("after the deletion: %+v", got)
	}
}

// roomyPeer holds the empty partition 0 of topic a, on a volume like the crampedDisk's.
type roomyPeer struct {
	sizedLeader
	room int64
}

func (p roomyPeer) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	res, err := sizedLeader{sizes: []int64{0}, err: p.err}.Do(ctx, req)
	dir := &res.(*kmsg.DescribeLogDirsResponse).Dirs[0]
	dir.TotalBytes, dir.UsableBytes = smallVolume, p.room+int64(space.Headroom(smallVolume))
	return res, err
}

func newReplicatedCrampedDisk(t *testing.T, minISR string, isr ...int32) *crampedDisk {
	p := part(t1, 0, self, 0, dirA, self, 2, 3).(*records.PartitionRecord)
	p.ISR = isr
	return newCrampedDisk(t, topic("a", t1), topicSetting("a", "min.insync.replicas", minISR), p)
}

func TestLeaderRefusesOnlyWhatOtherBrokersCannotTakeOver(t *testing.T) {
	roomy := roomyPeer{room: smallVolume / 2}
	cramped := roomyPeer{room: smallVolume / 25}
	failing := roomyPeer{room: smallVolume / 2, sizedLeader: sizedLeader{err: io.EOF}}
	all := []int32{self, 2, 3}
	for name, c := range map[string]struct {
		minISR    string
		isr       []int32
		third     Peer // the second broker has room
		isRefused bool
	}{
		"both have room":        {"2", all, roomy, false},
		"one is enough":         {"1", all, failing, false},
		"one is nearly full":    {"2", all, cramped, true},
		"one does not respond":  {"2", all, failing, true},
		"one has no known size": {"2", all, sizedLeader{sizes: []int64{1}}, true},
		"one is out of sync":    {"2", []int32{self, 2}, roomy, true},
		"all three are needed":  {"3", all, roomy, true},
	} {
		d := newReplicatedCrampedDisk(t, c.minISR, c.isr...)
		d.e.o.Connect = func(broker int32, _ string) Peer { return map[int32]Peer{2: roomy, 3: c.third}[broker] }
		if isRefused := d.fill(); isRefused != c.isRefused || d.isReported() != c.isRefused {
			t.Errorf("%s: refused: %t, reported: %t", name, isRefused, d.isReported())
		}
	}
}

func TestRefusalFollowsTheRoomOfOtherBrokers(t *testing.T) {
	d := newReplicatedCrampedDisk(t, "2", self, 2, 3)
	d.fill()
	for _, room := range []int64{smallVolume / 2, 0} {
		d.e.o.Connect = func(int32, string) Peer { return roomyPeer{room: room} }
		d.e.runFor(2 * time.Second)
		if err := d.write(); (err != nil) != (room == 0) || d.isReported() != (room == 0) {
			t.Errorf("with %d bytes of room elsewhere: %v; reported: %t", room, err, d.isReported())
		}
	}
}

func TestRoomThatWasReportedBeforeTheDiskFilledDoesNotCount(t *testing.T) {
	d := newReplicatedCrampedDisk(t, "1", self, 2)
	silent := d.e.o.Connect
	d.e.o.Connect = func(int32, string) Peer { return roomyPeer{room: smallVolume / 2} }
	d.e.leaderSizes.findReport(2, sizesRefresh)
	d.e.runFor(upkeepEvery)
	d.e.o.Connect = silent
	if !d.fill() {
		t.Error("the topic has filled the disk")
	}
}

func TestSilentBrokerDoesNotDelayTheReportOfAnother(t *testing.T) {
	e := newEnv(t)
	asked := make(chan struct{})
	e.o.Connect = func(broker int32, _ string) Peer {
		if broker == 3 {
			close(asked)
			return roomyPeer{}
		}
		select {
		case <-asked:
		case <-time.After(10 * time.Second):
			t.Error("broker 3 is asked only after broker 2")
		}
		return roomyPeer{}
	}
	e.leaderSizes.findReport(2, sizesRefresh)
	e.leaderSizes.findReport(3, sizesRefresh)
	e.leaderSizes.refresh(t.Context())
}

// Each segment is 3.2 % of the volume, and is deleted when 0.7 % are left.
func TestSteadyTopicOnANearlyFullDiskIsNotRefused(t *testing.T) {
	for key, value := range map[string]string{"retention.ms": "10000", "retention.bytes": "160000"} {
		d := newCrampedDisk(t, topic("a", t1), part(t1, 0, 1, 0, dirA, 1),
			topicSetting("a", "segment.ms", "7900"), topicSetting("a", key, value))
		d.leave(30)
		var peak int64
		for i := range 200 {
			if i == 100 {
				d.leave(0.7)
				d.others -= peak - d.e.get(t1, 0).Log().Size()
			}
			if err := d.write(); err != nil {
				t.Fatalf("%s: %v", key, err)
			}
			peak = max(peak, d.e.get(t1, 0).Log().Size())
			d.e.Retain(d.e.clock.Now())
		}
	}
}

func TestReadingShowsAnEarlierPeak(t *testing.T) {
	d := newCrampedDisk(t, topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
	r := d.e.get(t1, 0)
	record := func() {
		d.e.runFor(5 * time.Second)
		d.e.diskOf(r).recordSizes(d.e.clock.Now())
	}
	record()
	d.fill()
	record()
	peak := r.Log().Size()
	d.e.replay(topicSetting("a", "retention.ms", "1"))
	record()
	if got := d.e.diskOf(r).readGrowth([]*partition.Replica{r}).Topics[0].Past; got.BelowPeak != peak {
		t.Errorf("got %+v after the deletion of %d bytes", got, peak)
	}
}
