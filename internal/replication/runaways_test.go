package replication

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/base/notice"
	"weir/internal/base/vfs"
	"weir/internal/base/vfs/space"
	"weir/internal/metadata/image"
	"weir/internal/protocol/batch"
	"weir/internal/protocol/records"
	"weir/internal/replication/partition"
	"weir/internal/storage"
)

const (
	smallVolume = 4 << 20
	recordBytes = 8 << 10
)

// crampedDisk is directory /a on a small volume, of which topic b holds more than half.
type crampedDisk struct {
	vfs.FS
	e       *env
	journal *notice.Journal
	others  int64
}

// newCrampedDisk leaves 5 % of room.
func newCrampedDisk(t *testing.T, changes ...records.Metadata) *crampedDisk {
	e := newEnv(t)
	e.noError(e.dirs.Crash())
	e.reserveBytes = 4 << 10
	e.open()
	e.o.Intervals.Retention = 5 * time.Minute
	d := &crampedDisk{FS: e.fs, e: e, journal: notice.NewJournal(e.clock.Now)}
	e.o.FS, e.o.Logger = d, d.journal.Attach(e.o.Logger)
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
	return slices.ContainsFunc(d.journal.Notices(), func(n notice.Notice) bool {
		return n.Kind == notice.TopicFillsDisk && n.Subject == "a"
	})
}

func turnRefusalOff() records.Metadata {
	r := records.NewConfigRecord()
	r.ResourceType, r.Name, r.Value = image.ResourceBroker, refusalKey, new("false")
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

func TestWhichReplicasANearlyFullDiskRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		topic     string
		partition records.Metadata
		isRefused bool
	}{
		"a follower":            {"a", ledByOther(0, self, 2), true},
		"one that catches up":   {"a", ledByOther(0, 2), false},
		"an internal topic":     {"__transaction_state", part(t1, 0, 1, 0, dirA, 1), false},
		"the remote log's list": {"__remote_log_metadata", part(t1, 0, 1, 0, dirA, 1), false},
	} {
		d := newCrampedDisk(t, topic(c.topic, t1), c.partition)
		if isRefused := d.fill(); isRefused != c.isRefused || d.roomPercent() > 0.8 {
			t.Errorf("%s: refused: %t, with %.2f %% of room", name, isRefused, d.roomPercent())
		}
	}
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
