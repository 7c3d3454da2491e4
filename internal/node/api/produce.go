package api

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/api/recordcheck"
	"weir/internal/node/coordinator/txnruntime"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/producer"
)

// Each partition of a produce is checked (produceprecheck.go), appended (produceappend.go) and answered
// (produceresponse.go). Package partition explains the commit, docs/internals/walks.md lists the special cases, and
// README.md lists the places where a request can wait.

// Produce appends record batches (API key 0), versions 0–13.
//
//	v0–v2   message sets v0/v1, converted to batches v2; v1 throttle, v2 log append time
//	v3      batches v2, exactly one per partition; transactional id, verified before the append (KIP-890)
//	v5      log start offset in the answer
//	v7      zstd (KIP-110)
//	v8      record errors and a message (KIP-467)
//	v9      flexible
//	v10     current leader and its address in the answer (KIP-951)
//	v11     TRANSACTION_ABORTABLE
//	v12     the request itself makes its partitions part of the transaction
//	v13     topics by id (KIP-516)
type Produce struct {
	Images       Images
	Replicas     Replicas
	Clock        clock.Clock
	Verification Verification
	Prompts      Prompts
	Doubted      func(*image.Broker) bool // see Metadata
	Moving       Moving
	CutOff       CutOff
	// Configs tells whether acks=1 waits for the commit. With nil, it does.
	Configs Configs
	// Waits confirms that this broker still leads. With nil, nothing is confirmed.
	Waits *ControllerWaits
	// Checker checks the records of the topics that have a config.Requirement. Only those need it.
	Checker recordcheck.Checker

	refusals     refusedBatches
	disconnected recentIDs // see checkCutOff
}

// Key is Produce.
func (*Produce) Key() kmsg.Key { return kmsg.Produce }

// produceState is the state of one request. It belongs to the connection's reader until Handle returns, and then to
// whoever finishes the response.
type produceState struct {
	handler *Produce
	conn    *network.Conn
	acks    partition.Acks
	img     *image.Image // replaced after a wait for a leader

	// These lead to the records, which the memory budget covers only until Handle returns. They are nil afterwards.
	call     *Call
	req      *kmsg.ProduceRequest
	verified map[*kmsg.ProduceRequestTopicPartition]*verified // the transactional batches, unless isUnverified

	check        confirmedCheck
	isUnverified bool      // a setting waives the verification of transactions
	isAbandoned  bool      // the request has ended while a batch waited for its check
	stallEnd     time.Time // see awaitEndOfStall

	turnWaits unbilledWaits // kept here, so that an append need not allocate its context

	res kmsg.ProduceResponse
	// rows backs the partitions of all of res.Topics. It never outgrows its capacity, so pointers to rows stay valid.
	rows    []kmsg.ProduceResponseTopicPartition
	failed  bool               // some row has an error other than the Checker's refusal
	leaders map[int32]struct{} // the brokers that error rows name

	// appended lists the replicas that have taken a batch. It is constant once appendAll has called RunAfterBurst,
	// because a timer may then read it.
	appended       []*partition.Replica
	commits        partition.CommitGroup
	waits          []commitWait    // one for each commit in commits
	sequenceErrors []sequenceError // provisional until confirmSequenceErrors

	// single backs the slices of a request with one partition, which then need no allocation.
	single struct {
		topics   [1]kmsg.ProduceResponseTopic
		rows     [1]kmsg.ProduceResponseTopicPartition
		appended [1]*partition.Replica
		waits    [1]commitWait
	}
}

// partitionWrite is one partition of a request.
type partitionWrite struct {
	topic *image.Topic
	part  *kmsg.ProduceRequestTopicPartition
	batch sequencedBatch
	row   *kmsg.ProduceResponseTopicPartition

	// These are valid after checkWrite has succeeded.
	replica *partition.Replica
	guard   producer.Guard
}

func newProduceState(p *Produce, c *Call, req *kmsg.ProduceRequest) *produceState {
	s := &produceState{handler: p, conn: c.Conn, acks: p.chooseAcks(req), call: c, req: req}
	s.img = p.Images.Image()
	s.commits.Owner = c.Conn
	s.res.Default()
	s.res.Version = req.Version
	partitions := countPartitions(req)
	s.res.Topics = withCapacity(s.single.topics[:], len(req.Topics))
	s.rows = withCapacity(s.single.rows[:], partitions)
	s.appended = withCapacity(s.single.appended[:], partitions)
	if s.acks == partition.AcksAll {
		s.waits = withCapacity(s.single.waits[:], partitions)
	}
	return s
}

// withCapacity returns an empty slice with room for n elements. It uses buffer if that is large enough.
func withCapacity[T any](buffer []T, n int) []T {
	if n <= len(buffer) {
		return buffer[:0]
	}
	return make([]T, 0, n)
}

// Handle appends each partition's batch in turn. Every wait before an append holds the connection, so that no later
// request overtakes this one. The wait for the commit does not.
func (p *Produce) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.ProduceRequest](r)
	s := newProduceState(p, c, req)
	if err := s.checkCutOff(); err != nil {
		return wire.Fail{Err: err}
	}
	requestErr := s.verifyTransaction(ctx)
	if errors.Is(requestErr, txnruntime.ErrStalled) {
		return wire.Fail{Err: requestErr}
	}
	s.appendAll(ctx, requestErr)
	if len(s.sequenceErrors) > 0 {
		s.confirmSequenceErrors(ctx)
	}
	s.call, s.req, s.verified, s.check = nil, nil, nil, confirmedCheck{}

	switch {
	case s.acks == partition.AcksNone && s.failed:
		// No response can carry the error. A closed connection makes the client refresh its metadata, as with Kafka. A
		// record that its topic refuses does not count, because new metadata would not help, and the valid requests
		// after it would be lost.
		return wire.Fail{Err: errors.New("produce with acks=0 failed: " + s.describeFirstError())}
	case s.acks == partition.AcksNone:
		return wire.NoAnswer{}
	case len(s.waits) == 0:
		return s.finishResponse()
	}
	timeout := max(produceTimeout(req), time.Nanosecond) // zero would wait forever
	done := s.commits.Seal()
	if s.waits[0].replica.Log().FlushesEveryRecord() {
		c.Conn.NoteSync(done)
	}
	return wire.Pending{Done: done, Canceled: ctx.Done(), Timeout: timeout, Finish: s.finishResponse}
}

// appendAll appends every partition's batch and starts their syncs, or refuses them all with requestErr if that is not
// nil.
func (s *produceState) appendAll(ctx context.Context, requestErr error) {
	repeats := findRepeats(s.req)
	for i := range s.req.Topics {
		s.appendTopic(ctx, &s.req.Topics[i], repeats, requestErr)
	}
	// Only a request that waits for its commit can be part of a burst. The syncs may then start from a later request of
	// the connection, or from a timer.
	if len(s.waits) > 0 {
		s.conn.RunAfterBurst(s.startSyncsAndNotify)
	} else {
		s.startSyncsAndNotify()
	}
}

func (s *produceState) appendTopic(
	ctx context.Context, t *kmsg.ProduceRequestTopic, repeats repeatedPartitions, requestErr error,
) {
	topic, err := s.lookup(t)
	if requestErr != nil {
		err = requestErr
	}
	firstRow := len(s.rows)
	for i := range t.Partitions {
		part := &t.Partitions[i]
		if repeats.isSuperseded(t, part) {
			continue
		}
		// If the broker has closed the connection while an earlier partition waited, as for a hung disk, the client may
		// have sent the rest again elsewhere. Appending it now could put it after the client's newer records.
		if s.conn.Severed() || s.isAbandoned {
			err = kerr.RequestTimedOut
		}
		w := partitionWrite{topic: topic, part: part, batch: identifyBatch(t, part), row: s.addRow(part.Partition)}
		if err == nil {
			s.write(ctx, &w)
		} else {
			s.fail(w.row, err)
		}
		s.handler.noteOutcome(w.batch, w.row.ErrorCode)
	}
	s.addTopic(t, firstRow)
}

// write checks one batch, appends it, and records the outcome in its row.
func (s *produceState) write(ctx context.Context, w *partitionWrite) {
	if err := s.checkWrite(w); err != nil {
		s.fail(w.row, err)
		return
	}
	if s.acks == partition.AcksAll && s.handler.CutOff.cannotCommit(w.replica) {
		hasEnded := s.awaitEndOfStall(ctx, w.replica)
		if !hasEnded {
			s.refuseStalled(w)
			return
		}
	}
	appended, err := s.appendBatch(ctx, w)
	if err != nil {
		s.isAbandoned = errors.Is(err, context.Canceled)
		s.recordRefusal(w, err)
		return
	}
	s.recordAppend(w, appended)
}

// startSyncsAndNotify starts the sync of the new records, and wakes the fetches that wait for them.
func (s *produceState) startSyncsAndNotify() {
	for _, r := range s.appended {
		r.StartSyncAndNotify()
	}
}
