package partition

import (
	"context"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

// Acks is how many replicas must have a record before its producer is answered.
type Acks int16

// The values of acks. AcksLeader has Apache Kafka's meaning here: by default, package api passes AcksAll in its place.
const (
	AcksNone   Acks = 0
	AcksLeader Acks = 1
	AcksAll    Acks = -1
)

// AppendRequest is one partition's part of a Produce request.
type AppendRequest struct {
	// Records is one record batch v2, or a message set before Produce v3. It is
	// patched in place and must stay untouched until AppendAsLeader returns.
	Records []byte
	// Version is that of the Produce request. Coordinators use the highest.
	Version int16
	Acks    Acks
	Origin  producer.Origin
	Guard   producer.Guard
	// TxnVersion is the transaction.version of a marker; see storage.Append.
	TxnVersion int16
	// Unverified lets transactional batches in without a guard
	// (transaction.partition.verification.enable=false).
	Unverified bool
	// AfterGap accepts any sequence number; see FollowsLostBatches.
	AfterGap bool
	// CallerStartsSync leaves the call of StartSyncAndNotify to the caller. A request for several replicas can then
	// have them synced together, and wakes each reader once.
	CallerStartsSync bool
	// InEpoch, when set, refuses the append in any other leader epoch. It is for
	// records that were decided on from what the log held in that epoch.
	InEpoch *int32
	// Client names the producer if its batch has to wait for memory to be decompressed.
	Client string
	// Wanted, if set, ends the wait for a turn to check the batch, which can be long if the topic's other batches are
	// costly to decompress.
	Wanted context.Context
	// Inspector, if set, sees the records and may refuse them.
	Inspector batch.Inspector
	// Commits, if set, gets a wait for the batch's commit. A later WaitCommitted would fail if the leader changed in
	// between, although the write may still succeed.
	Commits *CommitGroup
}

// Appended is what AppendAsLeader did.
type Appended struct {
	storage.Appended
	LeaderEpoch int32
	// Commit is the wait that AppendRequest.Commits asks for, or nil if there is nothing to wait for.
	Commit *Commit
}

// AppendAsLeader validates a batch by the topic's rules, appends it, and starts its sync, unless q.CallerStartsSync is
// set. It does not wait for the commit. Only with AcksLeader does it wait for the sync.
//
// The error is a *NotLeaderError, *NotEnoughReplicasError, *batch.InvalidRecordError or *batch.CorruptError, or comes
// from the Gate, the Inspector, Wanted, or packages producer and storage. Nothing has been appended then, unless it is
// the error of that sync.
func (r *Replica) AppendAsLeader(q AppendRequest) (Appended, error) {
	if err := r.CheckLeading(); err != nil {
		return Appended{}, err
	}
	cfg := r.Log().Config()
	buf := r.buffers.GetFor(q.Client)
	defer r.buffers.Put(buf)
	policy := r.policy(cfg, q)
	checked, err := r.check(q, &policy, buf)
	if err != nil {
		return Appended{}, err
	}
	out, err := r.append(q, checked)
	if err != nil {
		r.report(err)
		return Appended{}, err
	}
	return out, nil
}

// StartVerification begins the verification of a transactional batch; see storage.Producers.StartVerification. It
// returns a *NotLeaderError unless the replica leads.
func (r *Replica) StartVerification(id int64, sequence int32, epoch int16, epochBump bool) (producer.Guard, error) {
	if err := r.CheckLeading(); err != nil {
		return producer.NoGuard, err
	}
	if err := r.checkGate(Write{ProducerID: id, Transactional: true}); err != nil {
		return producer.NoGuard, err
	}
	return r.Log().Producers().StartVerification(id, sequence, epoch, epochBump)
}

// append writes a validated batch as the leader.
func (r *Replica) append(q AppendRequest, checked batch.Checked) (Appended, error) {
	r.role.RLock()
	defer r.role.RUnlock()
	s := r.status.Load()
	if !s.Leading || q.InEpoch != nil && *q.InEpoch != s.LeaderEpoch {
		return Appended{}, r.notLeader(s)
	}
	if err := r.CheckWritable(checked.Batch); err != nil {
		return Appended{}, err
	}
	if q.Acks == AcksAll {
		if err := r.CheckMinISR(); err != nil {
			return Appended{}, err
		}
	}
	// The log returns an inspector's refusal only after its check for duplicates, so that the retry of a stored batch
	// still succeeds.
	var refusal error
	if q.Inspector != nil {
		refusal = q.Inspector.Refusal()
	}
	a, err := r.Log().Append(checked.Batch, storage.Append{
		LeaderEpoch: s.LeaderEpoch, Origin: q.Origin, Assign: true, Guard: q.Guard, TxnVersion: q.TxnVersion, Unverified: q.Unverified,
		AfterGap: q.AfterGap, Refusal: refusal,
		// With AcksLeader the response waits for no commit, so the append itself must wait for the sync.
		DeferSync: q.Acks != AcksLeader,
	})
	if err == nil && a.Duplicate {
		err = r.checkGate(Write{ProducerID: checked.Batch.ProducerID(), Duplicate: true, Original: a.LastOffset})
	}
	if err != nil {
		return Appended{}, err
	}
	if !a.Duplicate {
		r.NoteAppended()
		r.stats.MessagesIn.Add(int64(checked.Count))
		r.stats.BytesIn.Add(int64(len(checked.Batch)))
		if checked.Recompressed {
			r.stats.Recompressed.Add(1)
		}
	}
	// A duplicate starts a sync too, because that of its original may have failed.
	if !q.CallerStartsSync {
		r.StartSyncAndNotify()
	}
	out := Appended{Appended: a, LeaderEpoch: s.LeaderEpoch}
	if q.Commits != nil && a.FirstOffset <= a.LastOffset {
		out.Commit = r.addWait(q.Commits, out)
	}
	return out, nil
}

// check validates what a client sent, as its version of Produce demands.
func (r *Replica) check(q AppendRequest, p *batch.Policy, buf *batch.Buffers) (batch.Checked, error) {
	if q.Version < 3 {
		r.stats.ProduceConversions.Add(1)
		return batch.UpConvert(q.Records, p, buf)
	}
	b, err := batch.Single(q.Records, q.Version)
	if err != nil {
		return batch.Checked{}, err
	}
	return batch.Validate(b, p, buf)
}

func (r *Replica) policy(c *config.Topic, q AppendRequest) batch.Policy {
	p := batch.Policy{
		Topic: r.topic, Partition: r.id, Now: r.clock.Now().UnixMilli(),
		BeforeMaxMs: c.TimestampBeforeMaxMs, AfterMaxMs: c.TimestampAfterMaxMs,
		Compacted: c.CleanupCompact, MaxBatch: c.MaxMessageBytes, MaxDecompressed: c.MaxDecompressedBytes, Target: target(c),
		Inspector: q.Inspector, Wanted: q.Wanted,
	}
	if c.TimestampType == "LogAppendTime" {
		p.TimestampType = batch.LogAppendTime
	}
	if q.Origin == producer.OriginCoordinator {
		p.Origin = batch.Coordinator
	}
	return p
}

// target is the compression that the topic demands.
func target(c *config.Topic) batch.Target {
	codec, ok := batch.ParseCodec(c.CompressionType)
	if !ok { // "producer"
		return batch.Target{}
	}
	t := batch.Target{Recompress: true, Codec: codec, Level: batch.LevelDefault}
	switch codec {
	case batch.Gzip:
		t.Level = c.GzipLevel
	case batch.Lz4:
		t.Level = c.Lz4Level
	case batch.Zstd:
		t.Level = c.ZstdLevel
	}
	return t
}

// CheckLeading returns a *NotLeaderError unless the replica leads.
func (r *Replica) CheckLeading() error {
	if s := r.status.Load(); !s.Leading {
		return r.notLeader(s)
	}
	return nil
}

func (r *Replica) notLeader(s *Status) error {
	return &NotLeaderError{Topic: r.topic, Partition: r.id, Leader: s.Leader, LeaderEpoch: s.LeaderEpoch}
}

// CheckMinISR checks the ISR before an append with acks=all. The replica must lead; see RunAsLeader.
func (r *Replica) CheckMinISR() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.leader.Enough() {
		return nil
	}
	return r.notEnoughLocked(false)
}

// StartSyncAndNotify follows a leader's append. It starts the sync of the new records in the background, if the topic
// needs one, and wakes the fetches that wait for them. The followers thus copy the records while the leader syncs.
func (r *Replica) StartSyncAndNotify() {
	if r.Log().AwaitsFlush() {
		r.syncer.startSync(r)
	}
	r.NotifyWatchers()
}

// NotifyWatchers wakes the fetches that wait for records of this replica.
func (r *Replica) NotifyWatchers() { r.notify(Readable) }

// NoteAppended tells package isr about the log's new end. It reads that end under mu, so that concurrent appends report
// it in order.
func (r *Replica) NoteAppended() {
	r.mu.Lock()
	r.advanceLocked()
	r.unlockChanged()
}

// advanceLocked brings a leader up to date with its log, and reports whether the high watermark has moved.
func (r *Replica) advanceLocked() bool {
	l := r.mu.leader
	if l == nil {
		return false
	}
	end := r.Log().LogEnd()
	moved := r.applyCommitLimitLocked()
	if moved = l.Appended(end, r.clock.Now()) || moved; moved {
		r.publishLocked()
	}
	return moved
}

// CommitFlushed raises a leader's high watermark over records that were synced without the Syncer, such as by a
// checkpoint or by the log's Tick. The owner calls it for logs that have changed.
func (r *Replica) CommitFlushed() {
	if r.Log().FlushesEveryRecord() && r.status.Load().Leading {
		r.NoteAppended()
		r.notify(Readable)
	}
}
