package sharestore

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/statemachine"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// Topic holds the state of all share partitions.
const Topic = sharestate.Topic

// Options configures a Coordinator and its Client.
type Options struct {
	Config      Config
	Compression batch.Codec
	NodeID      int32
	RetryFor    time.Duration // request.timeout.ms: how long the client retries a call
	Image       func() *image.Image
	// CreateTopic asks the controller for the topic. It does not block, and is called until the topic exists.
	CreateTopic func()
	// CatchUp waits until Image has all that the controller had committed before the call; nil if Image never lags.
	CatchUp func(context.Context) error
	// Connect returns a connection to a broker, which may be this one.
	Connect func(node int32, clientID string) coordinator.Node
	Buffers *batch.Pool
	Clock   clock.Clock
	Logger  *slog.Logger
}

// Coordinator serves the share partitions whose partition of the topic this broker leads. It is safe for concurrent use.
type Coordinator struct {
	// Client reaches the coordinator of any share partition.
	Client *Client

	o       Options
	rt      *coordinator.Runtime[stateless, *sharestate.State, sharestate.Record]
	applied atomic.Pointer[image.Image]
	exists  func(topic uuid.UUID, partition int32) bool // partitionExists, bound once
	jobs    jobs

	reconciler *coordinator.Reconciler

	writes    atomic.Int64
	writeTime atomic.Int64 // nanoseconds
}

type (
	// stateless is the core of a partition: all state is in the records.
	stateless struct{}

	write  = statemachine.Write[*sharestate.State, sharestate.Record]
	view   = statemachine.View[*sharestate.State]
	result = statemachine.Result[sharestate.Record]
)

// New returns a coordinator that leads nothing yet.
func New(o Options) *Coordinator {
	c := &Coordinator{o: o}
	c.Client, c.exists = newClient(c), c.partitionExists
	c.reconciler = coordinator.NewReconciler(coordinator.ReconcilerOptions{
		Reconcile: c.reconcileState, Image: c.newestImage, Connect: c.Client.connect, Timeout: o.Config.WriteTimeout, Clock: o.Clock, Logger: o.Logger,
	})
	c.rt = coordinator.New(coordinator.Options[stateless, *sharestate.State, sharestate.Record]{
		Topic: Topic, Program: c.program, Codec: codec{}, LoadBuffer: o.Config.LoadBuffer, Compression: o.Compression,
		Buffers: o.Buffers, Clock: o.Clock, Logger: o.Logger,
	})
	return c
}

func (c *Coordinator) program(int32, func(string, write)) coordinator.Program[stateless, *sharestate.State, sharestate.Record] {
	return coordinator.Program[stateless, *sharestate.State, sharestate.Record]{
		Initial: sharestate.NewState(),
		Apply: func(s *sharestate.State, b statemachine.Batch[sharestate.Record]) (*sharestate.State, error) {
			return s.Apply(b.Records), nil
		},
		Activate: func(view) (result, error) {
			if c.newestImage().HasLosses() {
				c.reconciler.Wake()
			}
			return result{}, nil
		},
	}
}

// Leads starts to load a partition of the topic. Other topics are ignored.
func (c *Coordinator) Leads(r *partition.Replica, epoch int32) {
	if r.Topic() == Topic {
		c.startJobs()
		c.rt.Leads(r, epoch)
	}
}

// LeadsNot ends what Leads began.
func (c *Coordinator) LeadsNot(r *partition.Replica) { c.rt.LeadsNot(r) }

// Stop fails all requests and calls that are in progress, and all later ones.
func (c *Coordinator) Stop() {
	c.jobs.stop()
	c.reconciler.Stop()
	c.Client.stop()
	c.rt.Stop()
}

// Partition returns the partition of the topic for a key in the form of sharestate.Key.String.
func (c *Coordinator) Partition(key string) int32 {
	n := c.o.Config.Partitions
	if t, ok := c.o.Image().Topic(Topic); ok {
		n = int32(t.NumPartitions())
	}
	return coordinator.PartitionOf(key, n)
}

// Apply deletes the state of deleted topics. It implements quorum.Subscriber.
func (c *Coordinator) Apply(img *image.Image, d *image.Delta) {
	c.applied.Store(img)
	c.reconciler.Apply(img, d)
	deleted := map[uuid.UUID]bool{}
	for _, t := range d.DeletedTopics() {
		deleted[t.ID] = true
	}
	if len(deleted) > 0 {
		remove := func(_ stateless, v view) (result, error) {
			return result{Records: c.step(v).DeleteTopics(deleted)}, nil
		}
		c.rt.SubmitAll("delete the share state of deleted topics", remove, remove)
	}
}

// newestImage prefers the image of Apply, which readers see only later: otherwise a deleted topic could get new state
// after its tombstones.
func (c *Coordinator) newestImage() *image.Image {
	if img := c.applied.Load(); img != nil {
		return img
	}
	return c.o.Image()
}

func (c *Coordinator) partitionExists(topic uuid.UUID, partition int32) bool {
	return c.newestImage().Partition(image.PartitionID{Topic: topic, Partition: partition}) != nil
}

func (c *Coordinator) step(v view) sharestate.Step {
	return sharestate.Step{
		State: v.State, NowMs: v.Now.UnixMilli(), NextOffset: v.NextOffset, UpdatesPerSnapshot: c.o.Config.UpdatesPerSnapshot, Exists: c.exists,
		Image: c.newestImage(),
	}
}

// Stats holds the coordinator's metrics.
type Stats struct {
	Active          int // partitions of the topic that this broker leads and has loaded
	Loading         int
	SharePartitions int
	Writes          int64           // committed
	WriteTime       time.Duration   // their total latency
	LogStarts       map[int32]int64 // of the active partitions that have been pruned
}

// Stats returns the current metrics.
func (c *Coordinator) Stats() Stats {
	ids, loading := c.rt.Active()
	s := Stats{
		Active: len(ids), Loading: loading, Writes: c.writes.Load(), WriteTime: time.Duration(c.writeTime.Load()), LogStarts: map[int32]int64{},
	}
	for _, id := range ids {
		// An error means that the partition has just moved to another broker.
		if state, err := c.rt.Committed(id); err == nil {
			s.SharePartitions += state.Len()
		}
		if r, err := c.rt.Replica(id); err == nil && r.Log().LogStart() > 0 {
			s.LogStarts[id] = r.Log().LogStart()
		}
	}
	return s
}

// codec implements coordinator.Codec.
type codec struct{}

func (codec) Encode(buf []byte, r *sharestate.Record) (key, value []byte) { return r.Append(buf) }

func (codec) Envelope(*sharestate.Record) coordinator.Envelope { return coordinator.Plain() }

func (codec) Decode(e batch.Entry, r *batch.Record, _ int64) (sharestate.Record, bool, error) {
	if b, ok := e.Batch(); ok && b.IsControl() {
		return sharestate.Record{}, false, nil // the marker of a transaction that named this partition
	}
	return sharestate.ParseRecord(r.Offset, r.Key, r.Value)
}
