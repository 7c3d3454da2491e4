package sharestore

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/partition/partitiontest"
	"weir/internal/node/storage/storagetest"
)

var (
	stateID = uuid.UUID{15: 98}
	topicID = uuid.UUID{15: 97}
	key0    = sharestate.Key{Group: "g", Topic: topicID}
	key1    = sharestate.Key{Group: "g", Topic: topicID, Partition: 1}
)

// rig is two brokers in a synctest bubble. Broker 1 holds the only partition of the state topic; broker 2 calls it.
type rig struct {
	*testing.T
	local   *Coordinator
	remote  *Client
	replica *partition.Replica
	epoch   int32

	image     atomic.Pointer[image.Image]
	creations atomic.Int32
	requests  atomic.Int32 // from broker 2
	down      atomic.Bool  // they fail
}

func inRig(t *testing.T, f func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t}
		r.image.Store(image.New())
		r.local = r.newCoordinator(1)
		other := r.newCoordinator(2)
		r.remote = other.Client
		r.openReplica()
		r.change(&records.FeatureLevelRecord{Name: image.FeatureShare, FeatureLevel: 1})
		r.createTopic("t", topicID, 2)
		defer func() { other.Stop(); r.local.Stop(); synctest.Wait() }()
		f(r)
	})
}

func (r *rig) newCoordinator(node int32) *Coordinator {
	return New(Options{
		Config: Config{
			Partitions: 1, UpdatesPerSnapshot: 3, LoadBuffer: 100, WriteTimeout: 5 * time.Second,
			PruneInterval: time.Minute, ColdSnapshotInterval: time.Hour,
		},
		NodeID: node, RetryFor: 30 * time.Second, Image: r.image.Load, CreateTopic: func() { r.creations.Add(1) },
		Connect: func(int32, string) coordinator.Node { return link{r} },
		Buffers: new(batch.Pool), Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler),
	})
}

func (r *rig) openReplica() {
	o := storagetest.Options(Topic, 0)
	o.Config.FileDeleteDelayMs = 0
	r.replica = partitiontest.New(r, storagetest.Open(r, o), partition.Options{TopicID: stateID})
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) change(recs ...records.Metadata) {
	d := image.NewDelta(r.image.Load())
	for _, m := range recs {
		r.must(d.Replay(records.Versioned{Record: m}))
	}
	img := d.Apply(image.Provenance{})
	r.local.Apply(img, d)
	r.image.Store(img)
	synctest.Wait()
}

func (r *rig) createTopic(name string, id uuid.UUID, partitions int32) {
	recs := []records.Metadata{&records.TopicRecord{Name: name, TopicID: id}}
	for i := range partitions {
		p := records.NewPartitionRecord()
		p.PartitionID, p.TopicID, p.Replicas, p.ISR, p.Leader = i, id, []int32{1, 2}, []int32{1}, 1
		recs = append(recs, &p)
	}
	r.change(recs...)
}

// lead starts a new leader epoch. Broker 2 never fetches: with it in the ISR nothing commits.
func (r *rig) lead(inSync ...int32) {
	r.epoch++
	r.replica.Lead(isr.Assignment{Replicas: []int32{1, 2}, ISR: inSync, LeaderEpoch: r.epoch, PartitionEpoch: r.epoch}, time.Now())
	r.local.Leads(r.replica, r.epoch)
	synctest.Wait()
}

// ready creates the state topic and initializes both keys at offset 0.
func (r *rig) ready() {
	r.createTopic(Topic, stateID, 1)
	r.lead(1)
	r.expect(nil, r.local.Client.Initialize(r.Context(), []sharestate.Init{{Key: key0}, {Key: key1}})...)
}

func (r *rig) expect(want *kerr.Error, results ...sharestate.Result) {
	r.Helper()
	for _, got := range results {
		if got.Err != want {
			r.Fatalf("got %v (%s), want %v", got.Err, got.Message, want)
		}
	}
}

func writeAsync(c *Client, u sharestate.Update) <-chan sharestate.Result {
	out := make(chan sharestate.Result, 1)
	c.Write(u, func(r sharestate.Result) { out <- r })
	return out
}

func read(c *Client, key sharestate.Key, leaderEpoch int32) sharestate.Result {
	out := make(chan sharestate.Result, 1)
	c.Read(key, leaderEpoch, func(r sharestate.Result) { out <- r })
	return <-out
}

func accept(key sharestate.Key, offset int64) sharestate.Update {
	return sharestate.Update{Key: key, Batches: []sharestate.Batch{{First: offset, Last: offset, State: sharestate.Acknowledged, Count: 1}}}
}

// link carries requests to broker 1 as bytes, in one millisecond.
type link struct{ r *rig }

func (link) Close() {}

func (l link) Do(ctx context.Context, sent kmsg.Request) (kmsg.Response, error) {
	l.r.requests.Add(1)
	time.Sleep(time.Millisecond)
	if l.r.down.Load() {
		return nil, errors.New("connection refused")
	}
	sent.SetVersion(sent.MaxVersion())
	req := kmsg.RequestForKey(sent.Key())
	req.SetVersion(sent.GetVersion())
	if err := req.ReadFrom(sent.AppendTo(nil)); err != nil {
		return nil, err
	}
	reqs, _ := sharestate.SplitRequest(req)
	var rows []sharestate.Row
	for i, result := range l.r.local.Serve(ctx, reqs) {
		rows = append(rows, sharestate.Row{Key: reqs[i].Key, Result: result})
	}
	res := req.ResponseKind()
	return res, res.ReadFrom(sharestate.BuildResponse(req, rows).AppendTo(nil))
}
