// Package readertest is a remote tier in memory, for tests of what reads from one.
package readertest

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/logview"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/epoch"
)

// Tier is a store and the metadata of its segments, for the partitions of one topic.
type Tier struct {
	store.Store
	Archive *archive.Archive
	t       testing.TB

	mu       sync.Mutex
	segments map[int32][]*tier.Segment
	keys     []string
	unloaded bool
	onGet    func(ctx context.Context, key string) error
	gets     int
	logBytes int64 // downloaded
	stored   int64
	uploads  uint16
}

// New returns an empty tier.
func New(t testing.TB, o archive.Options) *Tier {
	fs := memfs.New()
	x := &Tier{Store: store.NewDirectory(fs, "/bucket"), t: t, segments: map[int32][]*tier.Segment{}}
	x.check(fs.MkdirAll("/bucket", 0o755))
	x.Archive = archive.New(x, o)
	return x
}

func (x *Tier) check(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

// View implements logview.Source.
func (x *Tier) View(_ uuid.UUID, partition int32) (*tier.View, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return tier.NewView(x.segments[partition]...), !x.unloaded
}

// Wake implements logview.Source.
func (*Tier) Wake(uuid.UUID, int32) {}

// Confirm implements logview.Source.
func (*Tier) Confirm(_ uuid.UUID, _ int32, _ epoch.History, _, to int64) int64 { return to }

// SetLoaded decides whether the metadata counts as read.
func (x *Tier) SetLoaded(loaded bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.unloaded = !loaded
}

// OnGet sets what happens before each read of the store, or nothing with nil.
func (x *Tier) OnGet(f func(ctx context.Context, key string) error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.onGet = f
}

// Hang is for OnGet: the store does not respond.
func Hang(ctx context.Context, _ string) error {
	<-ctx.Done()
	return context.Cause(ctx)
}

// Gets returns how many reads of the store have begun.
func (x *Tier) Gets() int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.gets
}

// Get implements store.Store.
func (x *Tier) Get(ctx context.Context, key string, offset, length int64, buf []byte) ([]byte, error) {
	x.mu.Lock()
	if x.gets++; strings.HasSuffix(key, ".log") {
		x.logBytes += length
	}
	before := x.onGet
	x.mu.Unlock()
	if before != nil {
		if err := before(ctx, key); err != nil {
			return nil, err
		}
	}
	return x.Store.Get(ctx, key, offset, length, buf)
}

// Put implements store.Store.
func (x *Tier) Put(ctx context.Context, key string, body io.Reader) (int64, error) {
	x.keys = append(x.keys, key)
	n, err := x.Store.Put(ctx, key, body)
	x.mu.Lock()
	defer x.mu.Unlock()
	if strings.HasSuffix(key, ".log") {
		x.stored += n
	}
	return n, err
}

// Downloads returns how often the average byte of the logs has been requested.
func (x *Tier) Downloads() float64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	return float64(x.logBytes) / float64(x.stored)
}

// Attach makes a replica's log a tiered one that keeps nothing locally that is remote.
func (x *Tier) Attach(r *partition.Replica) {
	c := *r.Log().Config()
	c.RemoteStorage, c.LocalRetentionMs, c.LocalRetentionBytes = true, 0, -1
	r.Log().Start(&c, logview.Remote{Source: x})
}

// Upload copies the closed segment with a base offset, even if it has a copy.
func (x *Tier) Upload(r *partition.Replica, base int64) *tier.Segment {
	x.t.Helper()
	u, err := r.Log().OpenUpload(x.t.Context(), base)
	x.check(err)
	defer u.Close()
	x.uploads++
	s := &tier.Segment{
		Partition: tier.Partition{TopicID: r.TopicID(), Topic: r.Topic(), Index: r.ID()}, ID: uuid.UUID{0: 1, 14: byte(x.uploads >> 8), 15: byte(x.uploads)},
		StartOffset: base, EndOffset: u.End - 1, MaxTimestamp: u.TimestampMs, Epochs: u.Epochs, Size: u.Size,
		TxnIndexEmpty: u.TxnIndex == nil, State: tier.CopyFinished,
	}
	_, err = x.Archive.Copy(x.t.Context(), s, archive.Data{Log: u, Indexes: archive.Indexes{
		archive.OffsetIndex: u.OffsetIndex, archive.TimeIndex: u.TimeIndex, archive.TxnIndex: u.TxnIndex,
		archive.ProducerSnapshot: u.ProducerSnapshot, archive.LeaderEpochs: u.EpochCheckpoint,
	}})
	x.check(err)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.segments[r.ID()] = append(x.segments[r.ID()], s)
	return s
}

// Offload copies all closed segments, deletes them locally, and returns the copies.
func (x *Tier) Offload(r *partition.Replica) (copies []*tier.Segment) {
	x.t.Helper()
	local, err := r.Log().Local().Describe()
	x.check(err)
	active := local[len(local)-1].Base
	for _, s := range local[:len(local)-1] {
		copies = append(copies, x.Upload(r, s.Base))
	}
	_, err = r.Log().Retain(time.Date(3000, 1, 1, 0, 0, 0, 0, time.UTC))
	if x.check(err); r.Log().LocalStart() != active {
		x.t.Fatalf("the local log starts at %d, want %d", r.Log().LocalStart(), active)
	}
	return copies
}

// Forget removes a segment from the metadata.
func (x *Tier) Forget(s *tier.Segment) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.segments[s.Partition.Index] = slices.DeleteFunc(x.segments[s.Partition.Index], func(other *tier.Segment) bool { return other == s })
}

// Change replaces the object of a segment that has a suffix. If change returns nil, the object is deleted.
func (x *Tier) Change(s *tier.Segment, suffix string, change func([]byte) []byte) {
	x.t.Helper()
	i := slices.IndexFunc(x.keys, func(key string) bool { return strings.HasSuffix(key, s.ID.String()+suffix) })
	if i < 0 {
		x.t.Fatalf("segment %d has no %s among %q", s.StartOffset, suffix, x.keys)
	}
	ctx := x.t.Context()
	old, err := x.Store.Get(ctx, x.keys[i], 0, 1<<30, nil)
	x.check(err)
	x.check(x.Delete(ctx, x.keys[i]))
	if content := change(old); content != nil {
		_, err = x.Store.Put(ctx, x.keys[i], strings.NewReader(string(content)))
		x.check(err)
	}
}
