package copier

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/network/window"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/mirrored"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/partition/partitiontest"
	"weir/internal/node/storage/storagetest"
)

const (
	deleteRetention = time.Hour
	retention       = 24 * time.Hour
)

var topicID, sourceID = uuid.UUID{1}, uuid.UUID{2}

// rig is a broker that leads the partitions of the mirror topic "t", in the fake time of a synctest bubble.
type rig struct {
	*testing.T
	source   *fakeSource
	log      *sourceLog // of partition 0
	tuning   Tuning
	img      *image.Image
	replicas []*partition.Replica
	isr      []int32
	epoch    int32
	read     func(*partition.Replica, partition.ReadRequest) (partition.Read, error)
	copier   *Copier
	stop     func()
	diskFull atomic.Bool // for the checkpoint of log starts
}

// eachRelease runs a test against each kind of source, with one partition.
func eachRelease(t *testing.T, test func(r *rig)) {
	for _, v := range releases {
		t.Run(v.name, func(t *testing.T) { withRig(t, v, 1, test) })
	}
}

func withRig(t *testing.T, v release, partitions int, test func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t, img: image.New(), tuning: DefaultTuning(), isr: []int32{1}, stop: func() {}}
		r.source = &fakeSource{release: v, id: sourceID, leader: 1, changed: make(chan struct{})}
		for i := range int32(partitions) {
			r.replicas = append(r.replicas, r.openReplica(i))
			r.source.logs = append(r.source.logs, &sourceLog{})
		}
		r.log = r.source.logs[0]
		from, err := mirror.NewSource([]string{"source1:9092"}, nil)
		r.check(err)
		topic := mirror.Topic{ID: topicID, Link: "l", State: mirror.Mirroring, Counter: 1, SinceMs: time.Now().UnixMilli()}
		if v == kafka4 {
			topic.SourceID = sourceID
		}
		r.edit((&mirror.Link{Name: "l", Counter: 1, Topics: "t", SourceClusterID: "source", Source: from}).Edits())
		r.edit(topic.Edits())
		defer func() { r.stop() }()
		test(r)
	})
}

func (r *rig) openReplica(id int32) *partition.Replica {
	o := storagetest.Options("t", id)
	o.Config.CleanupDelete = false
	o.Config.RetentionMs = retention.Milliseconds()
	o.Config.DeleteRetentionMs = deleteRetention.Milliseconds()
	o.Config.FileDeleteDelayMs = 0
	o.Config.SegmentIndexBytes = 4096
	// The limits on producers must not apply to copied batches.
	o.Config.MaxMessageBytes = 0
	o.Config.TimestampBeforeMaxMs, o.Config.TimestampAfterMaxMs = 0, 0
	o.SaveLogStart = func(int64) error {
		if r.diskFull.Load() {
			return syscall.ENOSPC
		}
		return nil
	}
	failed := func(_ *partition.Replica, err error) {
		if !r.diskFull.Load() {
			r.Error(err)
		}
	}
	return partitiontest.New(r, storagetest.Open(r, o), partition.Options{TopicID: topicID, Failed: failed})
}

func (r *rig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) edit(edits []mirror.Edit) {
	d := image.NewDelta(r.img)
	for _, e := range edits {
		r.check(d.Replay(image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, e.Key, e.Value)))
	}
	if r.img = d.Image(); r.copier != nil {
		r.copier.Apply(r.img, d)
	}
	for _, replica := range r.replicas {
		mirrored.Set(replica, r.img.Mirrors().Topic(topicID))
	}
}

// enter changes the topic's state.
func (r *rig) enter(state mirror.State, changes ...func(*mirror.Topic)) {
	next := r.img.Mirrors().Topic(topicID).Next(state)
	for _, change := range changes {
		change(&next)
	}
	r.edit(next.Edits())
	r.settle()
}

// start runs a new Copier in a new leader epoch, as after a restart or on another broker.
func (r *rig) start() {
	r.stop()
	r.epoch++
	r.copier = New(Options{
		ClusterID: "destination", Connect: func(mirror.Source) (source.Dialer, error) { return r.source.dial, nil },
		Read: r.read, Windows: window.NewBudget(1 << 20), Buffers: new(batch.Pool), Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler), Tuning: r.tuning,
	})
	r.copier.Apply(r.img, image.NewDelta(r.img))
	for _, replica := range r.replicas {
		replica.Lead(isr.Assignment{Replicas: r.isr, ISR: r.isr, LeaderEpoch: r.epoch}, time.Now())
		r.copier.Leads(replica, r.epoch)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		r.copier.Run(ctx)
	}()
	r.stop = func() {
		cancel()
		<-done
	}
	r.settle()
}

// settle lets more than any backoff pass, but less than the grace period.
func (r *rig) settle() { r.pass(3 * time.Second) }

func (r *rig) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// change alters the source in one step, which leaves its connections open.
func (r *rig) change(f func()) {
	r.source.change(f)
	r.settle()
}

// fill appends n batches, each with one record of a key of its own.
func (r *rig) fill(n int) {
	for range n {
		r.log.add(fmt.Sprintf("k%d=%d", r.log.end, r.log.epoch))
	}
}

func (r *rig) status() mirror.Status { return r.copier.Status(topicID)[0] }

func describe(batches []batch.Batch, from int64) (lines []string) {
	for _, b := range batches {
		for record := range b.Records(nil) {
			if record.Offset >= from {
				lines = append(lines, fmt.Sprintf("%d %q=%q", record.Offset, record.Key, record.Value))
			}
		}
	}
	return lines
}

func (r *rig) records() []string {
	l := r.replicas[0].Log()
	var batches []batch.Batch
	for at := l.LogStart(); at < l.LogEnd(); at = batches[len(batches)-1].NextOffset() {
		read, err := l.Read(at, 1, l.LogEnd(), true)
		r.check(err)
		data, err := read.Regions[0].AppendTo(nil)
		read.Release()
		r.check(err)
		b, _, err := batch.Next(data)
		r.check(err)
		batches = append(batches, b)
	}
	return describe(batches, l.LogStart())
}

// wantCaughtUp checks that partition 0 is copied to its end.
func (r *rig) wantCaughtUp() {
	r.Helper()
	if s := r.status(); s.End != r.log.end || s.SourceEnd != s.End || s.LagMs != 0 || s.Stop.Cause != "" || s.Retry.Cause != "" {
		r.Fatalf("the source ends at %d; status %+v", r.log.end, s)
	}
}

// wantSame checks that it also has the same records.
func (r *rig) wantSame() {
	r.Helper()
	r.wantCaughtUp()
	if got, want := r.records(), describe(r.log.batches, r.log.start); !slices.Equal(got, want) {
		r.Fatalf("got %v, want %v", got, want)
	}
}

// wantStop checks that partition 0 stops at an offset, and that a new leader finds the same.
func (r *rig) wantStop(cause mirror.Cause, end int64) {
	r.Helper()
	for _, leader := range []string{"first", "second"} {
		if leader == "second" {
			r.start()
		}
		r.pass(2 * r.tuning.Grace)
		if s := r.status(); s.Stop.Cause != cause || s.End != end {
			r.Fatalf("%s leader: want %s at %d; status %+v", leader, cause, end, s)
		}
	}
}

// accept accepts what stopped partition 0.
func (r *rig) accept() {
	offset := r.status().Stop.Offset
	r.enter(mirror.Mirroring, func(t *mirror.Topic) { t.AcceptGaps = map[int32]int64{0: offset} })
}
