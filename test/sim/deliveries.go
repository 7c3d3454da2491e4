package sim

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/share"
	"weir/internal/node/share/delivery"
)

// deliveries checks the promises of a share group. It looks at requests and responses at the brokers, since either can be lost.
//
//   - The start offset passes a record only after a member has accepted or rejected it, or its last delivery, or its deletion.
//     Without a limit or a dead-letter queue, no delivery is the last one.
//   - A delivery count is never above the limit or the number of real deliveries, and rises within a leader epoch.
//   - A locked record goes to nobody else within a leader epoch.
//   - A record whose accept or reject was confirmed is not delivered again. An earlier leader that has not yet learned
//     of its successor may still do so, but only for a fetch that arrives within delivery.MaxConfirmationAge of the
//     confirmation.
type deliveries struct {
	w       *World
	state   part // of __share_group_state
	queue   part // of the dead-letter queue
	away    bool // the members wait for the dead letters
	members []*sharer
	records []map[int64]*shared // by partition and offset
	starts  []shareStart        // by partition
}

// shared is the history of one record.
type shared struct {
	times       int
	exhausted   bool  // it was delivered with the highest count
	verdicts    int   // accepts and rejects that a leader has received and not refused
	confirmed   int32 // the leader epoch of the first confirmed one; -1 for none
	confirmedAt time.Time
	letter      letterHistory
	inherited   bool // an unclean leader had it already, so its history is unknown

	firstFetch, lastFetch, confirmation moment

	// Of the delivery by the newest leader.
	epoch       int32
	count       int16
	holder      string
	lockedUntil time.Time
}

// acknowledgement is of one offset.
type acknowledgement struct {
	partition int32
	offset    int64
	record    *shared
	epoch     int32
	at        moment
	held      bool // by its sender
}

func (d *deliveries) record(partition int32, offset int64) *shared {
	r := d.records[partition][offset]
	if r == nil {
		r = &shared{confirmed: -1, epoch: -1}
		d.records[partition][offset] = r
	}
	return r
}

func (d *deliveries) leaderEpoch(n *node, partition int32) int32 {
	r, err := n.replicas.Replica(d.w.inputs[partition].id.Topic, partition)
	if err != nil {
		return -1
	}
	return r.Status().LeaderEpoch
}

// serve handles a request, and checks it if it is one of a share session.
func (d *deliveries) serve(n *node, req kmsg.Request) kmsg.Response {
	verdicts, arrived, at := d.arrive(n, req), d.w.clock.Now(), d.w.check.now()
	res := n.handle(req)
	switch r := res.(type) {
	case *kmsg.ShareAcknowledgeResponse:
		d.refuse(verdicts, r.ErrorCode)
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				d.conclude(verdicts, p.Partition, p.ErrorCode)
			}
		}
	case *kmsg.ShareFetchResponse:
		d.refuse(verdicts, r.ErrorCode)
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				d.conclude(verdicts, p.Partition, p.AcknowledgeErrorCode)
				d.deliver(n, *req.(*kmsg.ShareFetchRequest).MemberID, &p, arrived, at)
			}
		}
	}
	return res
}

// arrive ends the locks that a request may end, and returns its accepts and rejects.
func (d *deliveries) arrive(n *node, req kmsg.Request) (verdicts []acknowledgement) {
	note := func(member string, partition int32, first int64, types []int8) {
		for i, kind := range types {
			offset := first + int64(i)
			if d.lost(partition, offset, d.leaderEpoch(n, partition)) {
				continue
			}
			r := d.record(partition, offset)
			held := r.holder == member && r.epoch == d.leaderEpoch(n, partition) && d.w.clock.Now().Before(r.lockedUntil)
			if r.holder == member && kind != share.Renew {
				r.holder = ""
			}
			r.letter.accepted = r.letter.accepted || kind == share.Accept
			if kind == share.Accept || kind == share.Reject {
				r.verdicts++
				verdicts = append(verdicts, acknowledgement{partition, offset, r, d.leaderEpoch(n, partition), d.w.check.now(), held})
			}
		}
	}
	switch q := req.(type) {
	case *kmsg.ShareFetchRequest:
		for _, p := range q.Topics[0].Partitions {
			for _, b := range p.AcknowledgementBatches {
				note(*q.MemberID, p.Partition, b.FirstOffset, b.AcknowledgeTypes)
			}
		}
	case *kmsg.ShareAcknowledgeRequest:
		for _, p := range q.Topics[0].Partitions {
			for _, b := range p.AcknowledgementBatches {
				note(*q.MemberID, p.Partition, b.FirstOffset, b.AcknowledgeTypes)
			}
		}
		if q.ShareSessionEpoch == delivery.FinalEpoch {
			d.unlock(*q.MemberID)
		}
	}
	return verdicts
}

func (d *deliveries) unlock(member string) {
	for _, records := range d.records {
		for _, r := range records {
			if r.holder == member {
				r.holder = ""
			}
		}
	}
}

// refuse takes back the verdicts of a request that has failed as a whole.
func (d *deliveries) refuse(verdicts []acknowledgement, code int16) {
	for _, a := range verdicts {
		if code != 0 {
			a.record.verdicts--
		}
	}
}

// conclude notes the outcome of a partition's verdicts. After most errors they may have been stored or not.
func (d *deliveries) conclude(verdicts []acknowledgement, partition int32, code int16) {
	for _, a := range verdicts {
		switch r := a.record; {
		case a.partition != partition:
		case code == kerr.InvalidRecordState.Code, code == kerr.InvalidRequest.Code:
			r.verdicts--
		case code == 0 && (r.confirmed < 0 || d.stateLostSince(r.confirmation)):
			r.confirmed, r.confirmedAt, r.confirmation = a.epoch, d.w.clock.Now(), a.at
			d.noteWritten(a)
			r.letter.skipped = !a.held && d.deleted(partition, a.offset)
			d.w.count.ShareConfirmed++
			if r.epoch > a.epoch && !d.stateLostSince(min(a.at, r.lastFetch)) {
				d.broken(partition, a.offset, "is confirmed in leader epoch %d, but was delivered in epoch %d", a.epoch, r.epoch)
			}
		}
	}
}

func (d *deliveries) deliver(n *node, member string, p *kmsg.ShareFetchResponseTopicPartition, arrived time.Time, at moment) {
	d.w.check.node(n) // the leader or the high watermark may have changed within this step
	epoch, now, sent := d.leaderEpoch(n, p.Partition), d.w.clock.Now(), d.sentOffsets(n, p)
	for _, a := range p.AcquiredRecords {
		for offset := a.FirstOffset; offset <= a.LastOffset; offset++ {
			if d.lost(p.Partition, offset, epoch) {
				continue
			}
			r := d.record(p.Partition, offset)
			if r.times++; r.times == 1 {
				r.firstFetch = at
			}
			if !sent[offset] {
				d.broken(p.Partition, offset, "is acquired, but is not in the response")
			}
			if err := d.checkDelivery(r, a.DeliveryCount, epoch, arrived); err != nil {
				d.broken(p.Partition, offset, "goes to %s in leader epoch %d: %v", member, epoch, err)
			}
			if r.epoch >= 0 && r.epoch < epoch {
				d.w.count.ShareMoved++
			}
			if !r.exhausted && int(a.DeliveryCount) == d.w.set.deliveryLimit() {
				r.exhausted = true
				d.w.count.ShareExhausted++
			}
			if a.DeliveryCount > share.UsualDeliveries {
				d.w.count.Events.add("deliveries beyond the usual limit")
			}
			if r.epoch <= epoch { // the product counts whole milliseconds
				r.epoch, r.count, r.holder, r.lockedUntil = epoch, a.DeliveryCount, member, now.Add((shareLockMs-1)*time.Millisecond)
				r.lastFetch = at
			}
		}
	}
}

// checkDelivery compares a delivery with the record's history.
func (d *deliveries) checkDelivery(r *shared, count int16, epoch int32, arrived time.Time) error {
	isTooOld := func(since time.Time) bool { return arrived.Sub(since) > delivery.MaxConfirmationAge+time.Millisecond }
	remembered := r.epoch == epoch && !d.stateLostSince(r.lastFetch)
	switch {
	case r.confirmed >= 0 && !d.stateLostSince(r.confirmation) && (r.confirmed <= epoch || isTooOld(r.confirmedAt)):
		return fmt.Errorf("an accept or reject was confirmed in epoch %d", r.confirmed)
	case !r.letter.writtenAt.IsZero() && !d.stateLostSince(r.firstFetch) && isTooOld(r.letter.writtenAt):
		return errors.New("it is in the dead-letter queue")
	case int(count) > min(r.times, d.w.set.deliveryLimit()), count < 1, remembered && count <= r.count:
		return fmt.Errorf("it has the count %d at delivery %d, after %d in epoch %d", count, r.times, r.count, r.epoch)
	case remembered && r.holder != "" && d.w.clock.Now().Before(r.lockedUntil):
		return fmt.Errorf("%s holds it", r.holder)
	}
	return nil
}

// sentOffsets returns the offsets of a response's batches, which must be committed.
func (d *deliveries) sentOffsets(n *node, p *kmsg.ShareFetchResponseTopicPartition) map[int64]bool {
	sent, t := map[int64]bool{}, d.w.check.byID[d.w.inputs[p.Partition].id]
	for raw := p.Records; len(raw) > 0; {
		b, rest, err := batch.Next(raw)
		if err != nil {
			d.w.fail("%s: a share fetch returns a broken batch: %v", t.name, err)
			break
		}
		e := entryOf(b)
		if at := t.at(e.base); at != any(e) && !d.mayDiffer(n, p.Partition, e) {
			d.w.fail("%s: a share fetch returns %s; committed is %v", t.name, e, at)
		}
		for offset := e.base; offset <= e.last; offset++ {
			sent[offset] = true
		}
		raw = rest
	}
	return sent
}

// passed checks the records below a stored start offset.
func (d *deliveries) passed(partition int32, start int64) {
	s := &d.starts[partition]
	for s.last = start; s.checked < start; s.checked++ {
		if r := d.record(partition, s.checked); d.deleted(partition, s.checked) && !d.owesLetter(r) {
			continue
		} else if d.mayBeNew(s, s.checked) {
			d.w.count.Events.add("offsets unchecked because a share group may be new")
		} else if r.times == 0 || r.verdicts == 0 && !r.exhausted {
			d.broken(partition, s.checked, "is lost: the start offset is %d, and nobody has accepted or rejected it in %d deliveries",
				start, r.times)
		} else if d.lacksLetter(r) {
			d.broken(partition, s.checked, "is lost: the start offset is %d, and it is neither accepted nor in the dead-letter queue", start)
		}
	}
}

// deleted reports whether a record may have been deleted.
func (d *deliveries) deleted(partition int32, offset int64) bool {
	return offset < d.w.check.byID[d.w.inputs[partition].id].deleted
}

// drained reports whether the start offsets have passed every record.
func (d *deliveries) drained() bool {
	for p, in := range d.w.inputs {
		if d.starts[p].last != d.w.check.byID[in.id].end() {
			return false
		}
	}
	return true
}

// sumBacklog counts the records that the start offsets have yet to pass.
func (d *deliveries) sumBacklog() (records int64) {
	for p, in := range d.w.inputs {
		records += d.w.check.byID[in.id].end() - d.starts[p].last
	}
	return records
}

func (d *deliveries) broken(partition int32, offset int64, format string, args ...any) {
	if d.record(partition, offset).inherited {
		return
	}
	d.w.fail("share group: offset %d of %s %s", offset, d.w.inputs[partition].name, fmt.Sprintf(format, args...))
}

// String describes what the group waits for.
func (d *deliveries) String() string {
	text := fmt.Sprintf("share group: start offsets %v", d.starts)
	for p, start := range d.starts {
		text += fmt.Sprintf("; %+v", *d.record(int32(p), start.last))
	}
	for _, c := range d.members {
		text += fmt.Sprintf("; %s in epoch %d has %v and sends %s", c.member, c.epoch, c.assigned, c.doing)
	}
	return text
}
