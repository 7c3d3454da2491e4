package txnruntime

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/clockguard"
	"weir/internal/common/base/limit"
	"weir/internal/common/base/statemachine"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/txn"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/checkpoint"
)

// Topic is where transactional ids are kept.
const Topic = "__transaction_state"

// connectionsPerBroker bounds the requests in flight to one broker, for markers and again for questions. Each of them
// waits for replication.
const connectionsPerBroker = 4

// Node is another broker.
type Node = coordinator.Node

// Options is what a Coordinator is made of.
type Options struct {
	Config     *txn.Config
	NodeID     int32
	Partitions int32         // transaction.state.log.num.partitions: until the topic exists
	LoadBuffer int           // transaction.state.log.load.buffer.size
	Timeout    time.Duration // request.timeout.ms: of requests to other brokers, and of commits
	Image      func() *image.Image
	// EndingWait is how long an addition waits for the previous transaction, with pauses of up to EndingBackoff.
	EndingWait, EndingBackoff time.Duration
	// NewID gives a producer id that nobody has.
	NewID func(ctx context.Context) (int64, error)
	// CatchUp waits until Image has all that the controller had committed before the call.
	CatchUp func(context.Context) error
	// CatchUpForClient is CatchUp on a client's connection. It bounds its own wait.
	CatchUpForClient func(context.Context) error
	Leaders          Leaders
	// Connect makes a connection to a broker, which may be this one; who is the client id.
	Connect func(node int32, who string) Node
	// Write writes markers into partitions that this broker leads.
	Write   func(ctx context.Context, q *kmsg.WriteTxnMarkersRequest) *kmsg.WriteTxnMarkersResponse
	Buffers *batch.Pool
	Clock   clock.Clock
	Logger  *slog.Logger

	FencedItself func() bool // see coordinator.Options
	// ClockGuard bounds the times by which transactional ids expire; nil trusts Clock.
	ClockGuard *clockguard.Guard
	// Pool limits the bytes of all transactional ids; nil is unlimited.
	Pool *limit.Pool
}

// Coordinator is the transactional ids whose partition of __transaction_state this
// broker leads. Its methods may be called from any goroutine.
type Coordinator struct {
	o       Options
	rt      *coordinator.Runtime[*member, *txn.State, txn.Record]
	life    context.Context // ends with Stop
	end     context.CancelFunc
	markers *markers
	asks    *coordinator.Outbox[*question]
	hanging *resolver
	applied atomic.Pointer[image.Image]
	lastEnd atomic.Pointer[time.Time] // of an EndTxn request; nil before the first
}

// member is the core of one partition.
type member struct {
	core      *txn.Core
	partition int32
	// over: the partition is not led any more, or has been loaded anew, be it in the
	// same epoch. Set in the loop, read anywhere.
	over atomic.Bool
	// spare is a producer id that nobody has, -1 for none; wanting: one is on its way.
	spare   int64
	wanting bool
	ledger  *limit.Ledger
	newest  *txn.State // for the ledger
	endings endings
}

type (
	write  = statemachine.Write[*txn.State, txn.Record]
	view   = statemachine.View[*txn.State]
	result = statemachine.Result[txn.Record]
)

// New makes a coordinator that leads nothing yet.
func New(o Options) *Coordinator {
	c := &Coordinator{o: o}
	c.life, c.end = context.WithCancel(context.Background())
	c.markers, c.hanging = newMarkers(c), newResolver(c)
	c.applied.Store(image.New())
	connect := func(node int32) Node { return c.connect(node, "-txn-partitions") }
	byID := func(q *question) string { return q.t.TransactionalID }
	c.asks = coordinator.NewParallelOutbox(o.Clock, connect, c.inquire, connectionsPerBroker, byID)
	c.rt = coordinator.New(coordinator.Options[*member, *txn.State, txn.Record]{
		Topic: Topic, Codec: codec{}, LoadBuffer: o.LoadBuffer, Compression: batch.None, BaseSequence: batch.NoSequence,
		Buffers: o.Buffers, Clock: o.Clock, Logger: o.Logger, FencedItself: o.FencedItself,
		Program: func(id int32, post func(string, write)) coordinator.Program[*member, *txn.State, txn.Record] {
			return c.program(&member{core: txn.New(o.Config), partition: id, spare: txn.NoProducerID}, post)
		},
	})
	return c
}

// connect makes a connection to another broker, which is told what it is for.
func (c *Coordinator) connect(node int32, purpose string) Node {
	return c.o.Connect(node, "broker-"+strconv.Itoa(int(c.o.NodeID))+purpose)
}

func (c *Coordinator) program(m *member, post func(string, write)) coordinator.Program[*member, *txn.State, txn.Record] {
	m.endings = endings{}
	m.ledger = limit.NewLedger(c.o.Pool, func(id string) int64 { return m.newest.Txn(id).Bytes() })
	return coordinator.Program[*member, *txn.State, txn.Record]{
		Core: m, Initial: txn.NewState(),
		Apply: func(s *txn.State, b statemachine.Batch[txn.Record]) (*txn.State, error) {
			s = s.Apply(b.Records)
			m.count(s)
			return s, nil
		},
		Activate: func(v view) (result, error) {
			post("open the ledger", m.openLedger)
			return c.decide(m, v, m.spare, m.core.Activate), nil
		},
		Lost: func() {
			m.over.Store(true)
			m.ledger.Close()
			m.core.Lost()
			m.endings.finishAll()
		},
		Due: func() (time.Time, string, write) {
			at := m.core.Next()
			if w := m.ledger.Next(); !w.IsZero() && (at.IsZero() || w.Before(at)) {
				return w, "settle the ledger", m.settleLedger
			}
			return at, "deadline", func(v view) (result, error) { return c.runDeadline(m, v), nil }
		},
	}
}

func (c *Coordinator) runDeadline(m *member, v view) result {
	committed, err := c.rt.Committed(m.partition)
	if err != nil { // the partition is being given up, so no producer will get its response here
		committed = v.State
	}
	return c.decide(m, v, m.spare, func(s txn.Step) txn.Result {
		s.Committed = committed
		return m.core.Due(s)
	})
}

// decide takes one step of a core with a producer id that it may use, -1 for none.
// When its records are committed, the markers of what has ended are sent.
func (c *Coordinator) decide(m *member, v view, id int64, take func(txn.Step) txn.Result) result {
	r := take(c.step(v, id))
	if r.WantID {
		c.want(m)
	}
	if c.unused(&r, id) {
		m.spare = id
	} else if m.spare == id {
		m.spare = txn.NoProducerID
	}
	for i := range r.Records {
		m.endings.finish(r.Records[i].ID) // the only record that follows an outcome completes the transaction
	}
	return result{Records: r.Records, Done: func(err error) {
		if err != nil {
			return
		}
		for _, line := range r.Notes {
			c.o.Logger.Info("transaction coordinator: " + line)
		}
		for _, e := range r.Notices {
			e.Report(c.o.Logger)
		}
		for _, e := range r.Ended {
			m.core.Begin(c.step(v, txn.NoProducerID), e)
			m.endings.begin(e.ID, c.o.Clock.Now())
			c.markers.send(marker{mem: m, epoch: v.Epoch, e: e})
		}
		m.core.Committed(&r)
	}}
}

func (c *Coordinator) step(v view, id int64) txn.Step {
	img := c.o.Image()
	s := txn.Step{
		Now: c.o.Clock.Now(), Wall: c.o.ClockGuard.Bounds(), State: v.State, Level: img.Features().Level(image.FeatureTransaction), NewID: id,
		RetiredBelow: img.Mirrors().RetiredBelow(),
	}
	if s.RetiredBelow > 0 {
		s.Reversed = func(p checkpoint.TopicPartition, producerID int64) bool {
			return img.MirrorOf(p.Topic).ReversedSince(p.Partition, producerID)
		}
	}
	s.RetiredBelow = max(s.RetiredBelow, c.applied.Load().LostBelow())
	return s
}

// unused tells that a step had a producer id and did not take it.
func (c *Coordinator) unused(r *txn.Result, id int64) bool {
	if id == txn.NoProducerID {
		return false
	}
	for i := range r.Records {
		if t := r.Records[i].Txn; t != nil && (t.ProducerID == id || t.Next == id) {
			return false
		}
	}
	return true
}

// want gets a producer id for the next step of m.
func (c *Coordinator) want(m *member) {
	if m.wanting {
		return
	}
	m.wanting = true
	clock.Go(c.o.Clock, func() {
		ctx, cancel := clock.WithTimeout(c.life, c.o.Clock, c.o.Timeout)
		defer cancel()
		id, err := c.o.NewID(ctx)
		if err != nil {
			c.o.Logger.Warn("transaction coordinator: no producer id", "err", err)
			id = txn.NoProducerID
		}
		c.rt.Submit(m.partition, "producer id", func(now *member, _ view) (result, error) {
			if now != m {
				return result{}, nil // loaded anew: that one asks for itself
			}
			m.wanting = false
			if m.spare == txn.NoProducerID {
				m.spare = id
			}
			return result{}, nil
		}, func(_ any, err error) {
			if err != nil {
				c.o.Logger.Debug("transaction coordinator: a producer id came too late", "err", err)
			}
		})
	})
}

// Apply implements quorum.Subscriber. It must get an image before the replicas do, so that a new coordinator knows of its own loss.
func (c *Coordinator) Apply(img *image.Image, d *image.Delta) {
	c.applied.Store(img)
	if t, ok := img.Topic(Topic); ok && d.AddsLoss(t.ID) {
		c.hanging.checkAll(img)
	}
}

// Leads loads a partition of __transaction_state, and looks for hanging transactions in any other.
func (c *Coordinator) Leads(r *partition.Replica, epoch int32) {
	c.rt.Leads(r, epoch)
	c.hanging.checkInherited(c.applied.Load(), r)
}

// LeadsNot ends what Leads began.
func (c *Coordinator) LeadsNot(r *partition.Replica) { c.rt.LeadsNot(r) }

// Stop ends everything.
func (c *Coordinator) Stop() {
	c.end()
	c.hanging.job.Stop()
	c.rt.Stop()
	c.markers.out.Stop()
	c.asks.Stop()
}

// Partition is the partition of __transaction_state that a transactional id belongs to.
func (c *Coordinator) Partition(id string) int32 {
	n := c.o.Partitions
	if t, ok := c.o.Image().Topic(Topic); ok {
		n = int32(t.NumPartitions())
	}
	return coordinator.PartitionOf(id, n)
}

// errNotCommitted ends the wait for a commit that has taken too long. What was
// appended stays: it may be committed yet, and a repeat then finds it done.
var errNotCommitted = errors.New("not committed in time")

// kindOf is what a producer is told of an error of the log.
func kindOf(err error) *kerr.Error {
	if errors.Is(err, errNotCommitted) {
		return kerr.CoordinatorNotAvailable
	}
	return coordinator.KindOf(err)
}
