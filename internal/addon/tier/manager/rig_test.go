package manager

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/logview"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/query"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/partition/partitiontest"
	"weir/internal/node/storage/storagetest"
)

var topicID, metadataID = uuid.UUID{1}, uuid.UUID{2}

// rig is broker 1 with partition t-0, a metadata topic of one partition, and a store. It runs in a synctest bubble.
type rig struct {
	*testing.T
	*Manager
	store.Store
	static  *config.Static
	img     *image.Image
	replica *partition.Replica
	notices *notice.Board

	lock      sync.Mutex
	effective *config.Effective
	batches   []batch.Batch // of the metadata topic
	appended  chan struct{}
	created   int
	frozen    time.Time // the deletion time, if it stands still
	onStore   func(ctx context.Context, op string) error
	onRequest func(req kmsg.Request) (served bool, err error)
}

func run(t *testing.T, settings string, test func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t, img: image.New(), notices: notice.NewBoard(time.Now), appended: make(chan struct{})}
		var err error
		r.static, _, err = config.Load("server.properties", []byte("weir.remote.storage.url=file:///bucket\n"), nil)
		r.check(err)
		r.effective = config.NewEffective(r.static, nil, nil)
		fs, logger := memfs.New(), r.notices.Attach(slog.New(slog.DiscardHandler))
		fs.SetNow(time.Now)
		r.check(fs.MkdirAll("/bucket", 0o755))
		r.Store = store.NewDirectory(fs, "/bucket")
		r.Manager = New(Options{
			ClusterID: "own", NodeID: 1, Archive: archive.New(restricted{r}, archive.Options{}),
			Store: "bucket", Clock: clock.System{}, Rand: rng.New(1), Logger: logger,
			Buffers: new(batch.Pool), Connect: func(int32, string) coordinator.Node { return r },
			Config:       func() (e *config.Effective) { r.locked(func() { e = r.effective }); return e },
			CreateTopic:  func() { r.locked(func() { r.created++ }) },
			CatchUp:      func(ctx context.Context) error { return r.fault(ctx, "catch up") },
			DeletionTime: r.deletionTime,
		}.WithSettings(r.static))
		defaults, _ := r.effective.StoredTopic(nil)
		o := storagetest.Options("t", 0)
		o.FS, o.Config, o.Logger = fs, defaults, logger
		log := storagetest.Open(t, o)
		r.check(log.AssignTopicID(topicID))
		log.Start(defaults, logview.Remote{Source: r.Manager})
		r.replica = partitiontest.New(t, log, partition.Options{TopicID: topicID})
		r.createTopic("t", topicID)
		r.createTopic(tier.MetadataTopic, metadataID)
		r.set("remote.storage.enable=true retention.ms=-1 " + settings)
		r.lead(0, 1)
		go r.Manager.Run(t.Context())
		synctest.Wait()
		test(r)
	})
}

func (r *rig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) locked(f func()) {
	r.lock.Lock()
	defer r.lock.Unlock()
	f()
}

func (r *rig) deletionTime() (now time.Time) {
	if r.locked(func() { now = r.frozen }); now.IsZero() {
		return time.Now()
	}
	return now
}

func (r *rig) replay(list ...records.Metadata) {
	d := image.NewDelta(r.img)
	for _, x := range list {
		r.check(d.Replay(records.Versioned{Record: x}))
	}
	r.img = d.Apply(image.Provenance{})
	r.Apply(r.img, d)
}

func (r *rig) createTopic(name string, id uuid.UUID) {
	r.replay(&records.TopicRecord{Name: name, TopicID: id}, &records.PartitionRecord{TopicID: id, Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}})
}

// set takes settings of the topic as key=value, separated by spaces.
func (r *rig) set(settings string) {
	r.setOn("t", settings)
	c, _ := r.effective.StoredTopic(r.img.Configs(image.ResourceTopic, "t"))
	r.replica.SetConfig(c)
}

func (r *rig) setOn(topic, settings string) {
	for pair := range strings.FieldsSeq(settings) {
		key, value, _ := strings.Cut(pair, "=")
		r.replay(&records.ConfigRecord{ResourceType: image.ResourceTopic, ResourceName: topic, Name: key, Value: &value})
	}
}

// setOnBroker replaces the broker's dynamic settings by pairs of a key and a value.
func (r *rig) setOnBroker(pairs ...string) {
	values := map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		values[pair[0]] = pair[1]
	}
	r.locked(func() { r.effective = config.NewEffective(r.static, values, nil) })
	r.set("")
}

func (r *rig) lead(epoch int32, replicas ...int32) {
	r.replica.Lead(isr.Assignment{Replicas: replicas, ISR: replicas, LeaderEpoch: epoch}, time.Now())
	r.Leads(r.replica, epoch)
}

func (r *rig) follow(epoch int32) {
	r.replica.Follow(2, epoch, 0)
	r.LeadsNot(r.replica)
}

// produce appends one record of about 1000 bytes.
func (r *rig) produce() {
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(time.Now().UnixMilli(), nil, bytes.Repeat([]byte{'x'}, 930), nil)
	_, err := r.replica.AppendAsLeader(partition.AppendRequest{Records: b.Build(), Version: 9})
	r.check(err)
	r.check(r.replica.Log().SyncRecords())
	r.replica.CommitFlushed()
}

// fill closes segments of one record each. No time passes.
func (r *rig) fill(segments int) {
	for range segments {
		r.produce()
		r.check(r.replica.Roll(true))
	}
	synctest.Wait()
}

func (r *rig) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// want compares the start offsets of the segments, which must be finished and the only ones in the store.
func (r *rig) want(starts ...int64) {
	r.Helper()
	view, loaded := r.View(topicID, 0)
	if !loaded {
		r.Fatal("the view is not loaded")
	}
	var got []int64
	for _, s := range view.Segments() {
		if got = append(got, s.StartOffset); s.State != tier.CopyFinished {
			r.Fatalf("segment %d is in state %d", s.StartOffset, s.State)
		}
	}
	if !slices.Equal(got, starts) || r.objects() != 3*len(starts) {
		r.Fatalf("segments %v in %d objects, want %v", got, r.objects(), starts)
	}
}

func (r *rig) objects() (n int) {
	r.check(r.List(r.Context(), "", func(o store.Object) error {
		if !strings.HasPrefix(o.Key, archive.ClustersFolder) {
			n++
		}
		return nil
	}))
	return n
}

func (r *rig) noticed(kind notice.Kind, detail string) bool {
	return slices.ContainsFunc(r.notices.Notices(), func(n notice.Notice) bool {
		return n.Kind == kind && strings.Contains(n.Details["err"]+n.Details["cause"], detail)
	})
}

func (r *rig) failStore(f func(ctx context.Context, op string) error) {
	r.locked(func() { r.onStore = f })
}

func (r *rig) failRequests(f func(kmsg.Request) (bool, error)) { r.locked(func() { r.onRequest = f }) }

func (r *rig) fault(ctx context.Context, op string) error {
	var f func(context.Context, string) error
	if r.locked(func() { f = r.onStore }); f == nil {
		return nil
	}
	return f(ctx, op)
}

func (r *rig) Put(ctx context.Context, key string, body io.Reader) (int64, error) {
	if err := r.fault(ctx, "put "+path.Ext(key)); err != nil {
		return 0, err
	}
	return r.Store.Put(context.WithoutCancel(ctx), key, body)
}

func (r *rig) Delete(ctx context.Context, key string) error {
	if err := r.fault(ctx, "delete"); err != nil {
		return err
	}
	return r.Store.Delete(ctx, key)
}

func (r *rig) Probe(ctx context.Context) error { return r.fault(ctx, "probe") }

// appendRecord writes to the metadata topic, as another broker would.
func (r *rig) appendRecord(value []byte) {
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(0, nil, value, nil)
	r.appendBatch(b.Build())
}

func (r *rig) appendBatch(b batch.Batch) (offset int64) {
	r.locked(func() {
		offset = r.endLocked()
		b.SetBaseOffset(offset)
		close(r.appended)
		r.batches, r.appended = append(r.batches, b), make(chan struct{})
	})
	return offset
}

func (r *rig) endLocked() int64 {
	if len(r.batches) == 0 {
		return 0
	}
	return r.batches[len(r.batches)-1].NextOffset()
}

func (r *rig) records() (n int64) {
	r.locked(func() { n = r.endLocked() })
	return n
}

func (*rig) Close() {}

// Do is the leader of the metadata partition.
func (r *rig) Do(ctx context.Context, req kmsg.Request) (res kmsg.Response, err error) {
	var f func(kmsg.Request) (bool, error)
	served := true
	if r.locked(func() { f = r.onRequest }); f != nil {
		served, err = f(req)
	}
	if !served {
		return nil, err
	}
	switch req := req.(type) {
	case *kmsg.ProduceRequest:
		row := kmsg.ProduceResponseTopicPartition{BaseOffset: r.appendBatch(req.Topics[0].Partitions[0].Records)}
		res = &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Partitions: []kmsg.ProduceResponseTopicPartition{row}}}}
	case *kmsg.ListOffsetsRequest:
		var row kmsg.ListOffsetsResponseTopicPartition
		if req.Topics[0].Partitions[0].Timestamp == query.Latest {
			row.Offset = r.records()
		}
		res = &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{
			{Topic: req.Topics[0].Topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{row}},
		}}
	case *kmsg.FetchRequest:
		row := r.serveFetch(ctx, req.Topics[0].Partitions[0].FetchOffset, time.Duration(req.MaxWaitMillis)*time.Millisecond)
		res = &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Partitions: []kmsg.FetchResponseTopicPartition{row}}}}
	}
	return res, err
}

// serveFetch returns one batch at a time.
func (r *rig) serveFetch(ctx context.Context, offset int64, wait time.Duration) kmsg.FetchResponseTopicPartition {
	var appended chan struct{}
	r.locked(func() { appended = r.appended })
	if offset == r.records() {
		select {
		case <-appended:
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
	row := kmsg.NewFetchResponseTopicPartition()
	r.locked(func() {
		if row.HighWatermark = r.endLocked(); offset > row.HighWatermark {
			row.ErrorCode = kerr.OffsetOutOfRange.Code
		} else if i := slices.IndexFunc(r.batches, func(b batch.Batch) bool { return b.LastOffset() >= offset }); i >= 0 {
			row.RecordBatches = r.batches[i]
		}
	})
	return row
}
