package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/bits"
	"path"
	"slices"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
)

// copies follows the committed records of the metadata topic, and checks them and the store against each other.
//
//   - A record adds a new segment, or moves a known one to a state that Apache Kafka accepts. A repeated or overtaken
//     update cannot be prevented, and both systems ignore it.
//   - An object belongs to a segment that the topic knows, and a copy whose objects had two contents is never finished.
//   - When a copy is finished, its objects hold exactly the committed records of its offsets, and all of those are decided.
//   - No object of a finished copy is deleted.
type copies struct {
	w       *World
	archive *archive.Archive       // reads the bucket directly
	byID    map[string]*remoteCopy // as the names of objects have it
	all     []*remoteCopy
}

// remoteCopy is one attempt to upload a segment.
type remoteCopy struct {
	tier.Segment
	l       *ledger
	batches []entry // once it is finished
	decided int64   // the last stable offset when it began; a power cut may take markers later
	// orphaned means that an upload has arrived after the deletion began. Its sender may be dead, so the object may stay.
	orphaned bool
	// rewritten means that a rehearsal has given one of its objects another content.
	rewritten bool
	// lost means that its objects were removed behind the brokers' backs.
	lost bool
}

func (c *remoteCopy) String() string {
	return fmt.Sprintf("the copy %s of %s (offsets %d to %d, state %d)", c.ID, c.Partition, c.StartOffset, c.EndOffset, c.State)
}

// learn takes a batch of the metadata topic that has just been committed.
func (cs *copies) learn(b batch.Batch) error {
	for r, err := range b.Records(nil) {
		var s *tier.Segment
		if err == nil {
			s, err = tier.ParseRecord(r.Value)
		}
		if err != nil || s == nil || r.Key != nil {
			return fmt.Errorf("offset %d holds no record about a segment: key %q, error %w", r.Offset, r.Key, err)
		}
		if err := cs.apply(s); err != nil {
			return fmt.Errorf("offset %d, from node %d: %w", r.Offset, s.Broker, err)
		}
	}
	return nil
}

func (cs *copies) apply(s *tier.Segment) error {
	w, c := cs.w, cs.byID[s.ID.String()]
	switch {
	case c == nil && s.State == tier.CopyStarted:
		c = &remoteCopy{Segment: *s, l: w.ledgerByID(s.Partition.TopicID, s.Partition.Index)}
		if c.l == nil || c.l.remote == nil || c.l.t.name != s.Partition.String() {
			return fmt.Errorf("%v belongs to no tiered topic", c)
		}
		cs.byID[s.ID.String()], cs.all = c, append(cs.all, c)
		c.decided = c.l.lastStable()
		c.l.remote.add(c)
	case c == nil:
		return fmt.Errorf("the unknown segment %s is moved to state %d", s.ID, s.State)
	case s.State == tier.CopyStarted || s.Partition != c.Partition:
		return fmt.Errorf("%v is added again, or updated as one of %s", c, s.Partition)
	case s.State <= c.State:
		w.count.StaleUpdates++
		return nil
	case s.State == tier.DeleteFinished && c.State != tier.DeleteStarted:
		return fmt.Errorf("%v is deleted without the state before", c)
	}
	was := c.State
	c.State = s.State
	w.logger.Info("- copy", "of", c.Partition, "id", c.ID, "start", c.StartOffset, "end", c.EndOffset, "state", c.State, "by", s.Broker)
	switch {
	case c.State == tier.CopyFinished:
		w.count.Uploads++
		c.Custom = s.Custom
		if err := cs.checkFinished(c); err != nil {
			return fmt.Errorf("%v: %w", c, err)
		}
		cs.maybeLose(c)
	case c.State == tier.DeleteStarted && was == tier.CopyFinished:
		w.count.RemoteDeletions++
		return c.l.checkCovered()
	case c.State == tier.DeleteStarted:
		w.count.FailedCopies++
	}
	return nil
}

// maybeLose removes the objects of some copies before any replica has seen them. Their records must stay on the disks until
// they are uploaded again. A follower that skips all uploads, or a replica that is elected uncleanly, may never have had them.
func (cs *copies) maybeLose(c *remoteCopy) {
	w := cs.w
	if w.healed || w.set.Mirrored || w.set.Tier.SkipCopied || c.l.t.wild || !w.oneIn(12) {
		return
	}
	marked, err := cs.archive.HasLease(context.Background(), w.clusterID(), c.Broker)
	if w.must(err); !marked { // the store could not be told from a wrong one
		return
	}
	w.logger.Info("- copy lost", "id", c.ID)
	w.count.Events.add("tiering: lost copies")
	c.lost = true
	maps.DeleteFunc(w.bucket.objects, func(key string, _ []byte) bool { return cs.ownerOf(key) == c })
}

func (cs *copies) checkFinished(c *remoteCopy) error {
	if c.rewritten {
		return errors.New("one of its objects was uploaded with two contents")
	}
	raw, err := cs.download(c)
	if err != nil {
		return err
	}
	l, next := c.l, c.StartOffset
	for len(raw) > 0 {
		var b batch.Batch
		if b, raw, err = batch.Next(raw); err != nil || !b.CheckCRC() {
			return fmt.Errorf("it is damaged at offset %d", next)
		}
		e := entryOf(b)
		if written := l.remote.written[epochOffset{e.epoch, e.base}]; !bytes.Equal(written, b) || e.base > next || e.last < next {
			return fmt.Errorf("it holds %v, which no leader wrote at offset %d", e, next)
		}
		if epoch, ok := c.Epochs.At(e.last); ok && epoch != e.epoch || !ok && e.last >= l.mayStart {
			return fmt.Errorf("its epochs %v do not describe %v", c.Epochs, e)
		}
		if b.MaxTimestamp() > c.MaxTimestamp {
			return fmt.Errorf("its largest timestamp is %d, but %v has %d", c.MaxTimestamp, e, b.MaxTimestamp())
		}
		c.batches, next = append(c.batches, e), e.last+1
	}
	switch {
	case next != c.EndOffset+1:
		return fmt.Errorf("its records end at %d", next)
	case l.t.wild || l.retired: // the model may have been rewound or stopped since the upload began
	case l.hasFlippedEpoch(c):
		cs.w.endChecks(flippedEpoch)
	case c.agreesUpTo(l.model) < next || l.firstUndecided(c) < next:
		return fmt.Errorf("only offsets below %d are committed and decided", min(c.agreesUpTo(l.model), l.firstUndecided(c)))
	}
	return nil
}

var flippedEpoch = allowance{name: "a flipped leader epoch was uploaded", perSeed: 0.001, perMirrorSeed: 0.001}

// hasFlippedEpoch reports whether a copy first differs from the model in one bit of a leader epoch, and not in the records.
// Recovery cannot always notice that; the comment of package storage lists the limit.
func (l *ledger) hasFlippedEpoch(c *remoteCopy) bool {
	offset := c.agreesUpTo(l.model)
	r, ok := l.at(offset)
	if !ok || offset > c.EndOffset {
		return false
	}
	epoch, _ := c.Epochs.At(offset)
	copied, committed := l.remote.written[epochOffset{epoch, offset}], l.remote.written[epochOffset{r.batch.leaderEpoch, offset}]
	return copied != nil && committed != nil && copied.CRC() == committed.CRC() && bits.OnesCount32(uint32(epoch^r.batch.leaderEpoch)) == 1
}

// firstUndecided returns the first offset of a transaction whose outcome the sender of a copy cannot know. It leaves out
// the records below the copy that may be deleted, which a replica that began at the log start never had.
func (l *ledger) firstUndecided(c *remoteCopy) int64 {
	offset, sender := max(l.lastStable(), c.decided, min(l.mayStart, c.StartOffset)), l.w.node(c.Broker)
	for r, ok := l.at(offset); ok; r, ok = l.at(offset) {
		if r.batch.visibility == pending && l.outcomeAhead(sender, r.batch.pid, math.MaxInt64) == pending {
			break
		}
		offset++
	}
	return offset
}

// download returns the records of a copy, and requires its indexes to be readable.
func (cs *copies) download(c *remoteCopy) ([]byte, error) {
	ctx := context.Background()
	remote, err := cs.archive.Open(ctx, &c.Segment)
	if err != nil {
		return nil, err
	}
	for _, kind := range []archive.IndexKind{archive.OffsetIndex, archive.TimeIndex, archive.ProducerSnapshot, archive.LeaderEpochs, archive.TxnIndex} {
		if _, err := remote.Index(ctx, kind); err != nil {
			return nil, err
		}
	}
	return remote.ReadLog(ctx, 0, c.Size, nil)
}

// agreesUpTo returns the first offset of a finished copy that holds another record than the model, or else its end.
func (c *remoteCopy) agreesUpTo(m *model) int64 {
	for _, e := range c.batches {
		if r, ok := m.at(e.base); ok && r.batch.leaderEpoch != e.epoch {
			return e.base
		}
	}
	return c.EndOffset + 1
}

// ownerOf returns the copy that an object belongs to, or nil. In both layouts its name begins with the base offset and the id.
func (cs *copies) ownerOf(key string) *remoteCopy {
	const from = len("00000000000000000000-")
	name, to := path.Base(key), from+len(uuid.Zero.String())
	if len(name) < to {
		return nil
	}
	return cs.byID[name[from:to]]
}

func (cs *copies) checkPut(key string, raw []byte) {
	c := cs.ownerOf(key)
	old, exists := cs.w.bucket.objects[key]
	changed := exists && !bytes.Equal(old, raw)
	if c == nil || changed && c.batches != nil {
		cs.w.fail("%s is changed after its copy was finished, or uploaded before the metadata topic knows its segment", key)
	} else if c.rewritten = c.rewritten || changed; c.State >= tier.DeleteStarted {
		c.orphaned = true
		cs.w.count.LateUploads++
	}
}

func (cs *copies) checkDelete(key string) {
	if c := cs.ownerOf(key); c.State == tier.CopyFinished && !c.l.retired {
		cs.w.fail("%s is deleted, but belongs to %v", key, c)
	}
}

// checkGone requires that the copies for which unwanted holds are deleted, and that deleted ones have left no object.
func (cs *copies) checkGone(unwanted func(*remoteCopy) bool) error {
	if i := slices.IndexFunc(cs.all, func(c *remoteCopy) bool { return c.State != tier.DeleteFinished && unwanted(c) }); i >= 0 {
		return fmt.Errorf("%v is not deleted", cs.all[i])
	}
	for _, key := range cs.w.bucket.keys() {
		if c := cs.ownerOf(key); c.State == tier.DeleteFinished && !c.orphaned {
			return fmt.Errorf("%s is left of %v", key, c)
		}
	}
	return nil
}
