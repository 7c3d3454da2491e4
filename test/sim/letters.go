package sim

import (
	"slices"
	"strconv"
	"time"

	"weir/internal/common/protocol/batch"
)

// The promises of a dead-letter queue, which deliveries checks:
//
//   - The start offset passes a record that nobody has accepted only when the queue has committed it.
//   - A letter has the content of a record that was rejected or exhausted, or none if it was deleted. That record is not
//     delivered again.
//   - A confirmed reject reaches the queue even if no member fetches any more.

const queueTopic = "dlq.sim"

// letterHistory is what concerns the queue in the history of one record.
type letterHistory struct {
	content   string
	accepted  bool // a broker has received an accept, whatever came of it
	skipped   bool // it was deleted while no member held it, so a late reject may have been ignored
	writtenAt time.Time
}

// lacksLetter reports whether a record is neither accepted nor known to have reached the queue.
func (d *deliveries) lacksLetter(r *shared) bool {
	return d.w.set.DeadLetters && !r.letter.accepted && r.letter.writtenAt.IsZero() && !d.w.check.byID[d.queue.id].lostSince(r.lastFetch)
}

// owesLetter reports whether a confirmed reject has not reached the queue yet.
func (d *deliveries) owesLetter(r *shared) bool {
	return r.confirmed >= 0 && !r.inherited && !r.letter.skipped && !d.stateLostSince(r.confirmation) && d.lacksLetter(r)
}

// learn looks at a batch that has just been committed.
func (d *deliveries) learn(in part, b batch.Batch) {
	if in != d.queue && !slices.Contains(d.w.inputs, in) {
		return
	}
	for r, err := range b.Records(nil) {
		content := string(r.Key) + "=" + string(r.Value)
		switch {
		case err != nil:
			d.w.fail("%s: a committed batch cannot be read: %v", in.name, err)
		case in == d.queue:
			d.checkLetter(r.Headers, content)
		default:
			d.record(in.id.Partition, r.Offset).letter.content = content
		}
	}
}

func (d *deliveries) checkLetter(headers batch.Headers, content string) {
	numbers := map[string]int64{}
	for h := range headers.All {
		if n, err := strconv.ParseInt(string(h.Value), 10, 64); err == nil {
			numbers[string(h.Key)] = n
		}
	}
	partition, offset := int32(numbers["__dlq.errors.partition"]), numbers["__dlq.errors.offset"]
	r := d.record(partition, offset)
	matches := content == r.letter.content || content == "=" && d.deleted(partition, offset)
	mayBeLost := offset >= d.input(partition).lower(offset+1, 0)
	switch {
	case mayBeLost && (!matches || content == "=" && r.verdicts == 0 && !r.exhausted): // of the record that had the offset before
	case r.verdicts == 0 && !r.exhausted:
		d.broken(partition, offset, "is in the dead-letter queue, but was neither rejected nor exhausted")
	case !matches:
		d.broken(partition, offset, "is %q, but its dead letter is %q", r.letter.content, content)
	case r.letter.writtenAt.IsZero():
		r.letter.writtenAt = d.w.clock.Now()
		d.w.count.Letters++
	default:
		d.w.count.LettersTwice++
	}
}

// disturbLetters sometimes kills one end of a write to the queue, and then keeps the members from waking the next leader.
func (d *deliveries) disturbLetters(from, to *node) {
	w := d.w
	if w.healed || w.dice.IntN(12) > 0 {
		return
	}
	victim := []*node{from, from, to}[w.dice.IntN(3)]
	w.after(w.between(0, 2*w.set.DelayMs), func() {
		if w.healed {
			return
		}
		if w.crash(victim, false); !victim.up && d.owesLetters() {
			d.away = true
			w.count.LettersLeft++
		}
	})
}

// keepsMembersAway holds until the letters are written, so a run in which that needs a member does not end.
func (d *deliveries) keepsMembersAway() bool {
	d.away = d.away && d.owesLetters()
	return d.away
}

// owesLetters reports whether the queue lacks a record whose reject was confirmed.
func (d *deliveries) owesLetters() bool {
	for _, records := range d.records {
		for _, r := range records {
			if d.owesLetter(r) {
				return true
			}
		}
	}
	return false
}
