package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"weir/internal/addon/tier/layout"
	"weir/internal/addon/tier/store"
	"weir/internal/common/protocol/uuid"
)

// ChunkBytes is the size that the entries of one chunk should not exceed, unless they are one batch.
const ChunkBytes = 4 << 20

// ErrOtherCluster means that a backup holds the points of another cluster.
var ErrOtherCluster = errors.New("each cluster needs its own URL")

// Writer adds one point to a backup whose lock is held. Different logs may be written concurrently.
type Writer struct {
	repository *Repository
	clusterID  string
	earlier    []int64 // the numbers of the stored points
	// Number is that of the point. A run after an interrupted one has the same number, and can use its chunks.
	Number int64
	// Previous is the newest point, or nil. Only its logs may be continued, because Expire assumes that a series
	// which one point has dropped never returns.
	Previous *Point
	// Damage is set if the newest point cannot be read, so that everything must be copied again.
	Damage *Damage
	// SealBytes is the size from which a chunk is never merged with later ones. The caller may change it.
	SealBytes int64
}

// Begin starts a run.
func (r *Repository) Begin(ctx context.Context, clusterID string) (*Writer, error) {
	numbers, err := r.listNumbers(ctx)
	if err != nil {
		return nil, err
	}
	w := &Writer{repository: r, clusterID: clusterID, earlier: numbers, Number: 1, SealBytes: ChunkBytes / 3}
	if len(numbers) == 0 {
		return w, nil
	}
	if err := r.checkCluster(ctx, numbers, clusterID); err != nil {
		return nil, err
	}
	newest := numbers[len(numbers)-1]
	w.Number = newest + 1
	w.Previous, err = r.ReadPoint(ctx, newest)
	w.Damage = AsDamage(err)
	if err != nil && w.Damage == nil {
		return nil, err
	}
	if w.Previous != nil && w.Previous.DroppedSince == 0 {
		assumeTrimmed(w.Previous)
	}
	return w, nil
}

// assumeTrimmed completes a point of release 0.5, which did not note when a log's start had moved.
func assumeTrimmed(p *Point) {
	for _, t := range p.Topics {
		for i, l := range t.Logs {
			if l.Start > 0 && !l.IsEmpty() {
				t.Logs[i].TrimmedAt = p.Time
			}
		}
	}
}

func (r *Repository) checkCluster(ctx context.Context, numbers []int64, clusterID string) error {
	for _, number := range slices.Backward(numbers) {
		l, err := r.readSummary(ctx, number)
		if err != nil {
			return err
		}
		if l.Damage != nil {
			continue
		}
		if l.ClusterID != clusterID {
			return fmt.Errorf("%s is the backup of cluster %.100q, but this is cluster %.100q: %w",
				r, l.ClusterID, clusterID, ErrOtherCluster)
		}
		return nil
	}
	return fmt.Errorf("no point in %s can be read, so its cluster is unknown; use a new URL", r)
}

// Restart returns an empty log that begins at an offset, in place of l. For a new partition, l has only its Partition.
func (w *Writer) Restart(l Log, start int64) Log {
	fresh := Log{Partition: l.Partition, Run: w.Number, Start: start}
	fresh.End = start
	fresh.Current = w.repository.o.Clock.Now().UTC()
	if l.Run == w.Number {
		fresh.Attempt = l.Attempt + 1
	}
	return fresh
}

// Append stores whole entries as the log's next chunk. The log then ends after them, or at end if that is later.
//
// The error is store.ErrExists if an interrupted run or request has stored that chunk already; call Resume then.
// It is a *batch.CorruptError if the entries are damaged, and a Damage if a chunk that it must merge is.
func (w *Writer) Append(ctx context.Context, t *Topic, l Log, entries []byte, end int64) (Log, error) {
	after, err := l.advance(entries)
	if err != nil {
		return l, err
	}
	after.End = max(after.End, end)
	if after.End == l.End {
		return l, nil
	}
	if l.Appends > 0 && l.TailBytes+int64(len(entries)) > ChunkBytes {
		sealed := l.extend(l.State, true)
		if err := w.writeLast(ctx, t, l, sealed, nil); err != nil {
			return l, err
		}
		l = sealed
	}
	isSealed := l.TailBytes+int64(len(entries)) >= w.SealBytes || l.Appends+1 == maxAppends
	extended := l.extend(after, isSealed)
	if err := w.writeLast(ctx, t, l, extended, entries); err != nil {
		return l, err
	}
	return extended, nil
}

// Resume adds the chunks that an interrupted run has left after the log's last. If they do not continue it, it
// restarts the log. The caller must then compare the log with its source, as it does for one of the previous point.
func (w *Writer) Resume(ctx context.Context, t *Topic, l Log) (Log, error) {
	resumed := l
	for {
		next, found, err := w.adopt(ctx, t, resumed, true)
		if err == nil && !found {
			next, found, err = w.adopt(ctx, t, resumed, false)
		}
		switch {
		case AsDamage(err) != nil:
			return w.Restart(l, l.Start), nil
		case err != nil:
			return l, err
		case !found:
			return w.Trim(ctx, t, resumed, l.Start)
		}
		resumed = next
	}
}

// adopt extends a log with its next sealed or small chunk, if the store has that.
func (w *Writer) adopt(ctx context.Context, t *Topic, l Log, isSealed bool) (extended Log, found bool, err error) {
	extended = l.extend(l.State, isSealed)
	position := extended.Next - 1
	h, err := w.repository.readHeader(ctx, chunkKey(t, extended, position))
	if damage := AsDamage(err); damage != nil && damage.Missing {
		return l, false, nil
	}
	replaced := header{Before: l.State}
	if err == nil && position < l.Next {
		replaced, err = w.repository.readHeader(ctx, chunkKey(t, l, position))
	}
	if err != nil {
		return l, false, err
	}
	// The interrupted run may have begun before retention moved the partition's start.
	beginsEarlier := position == 0 && h.Before.End < l.Start
	if !beginsEarlier && !h.Before.isAt(replaced.Before) {
		return l, false, &Damage{Key: h.Key, Reason: "it does not continue the log"}
	}
	// A sealed chunk can lie unnoticed while later runs add other records to the tail.
	if h.After.End < l.End && h.After.End < w.findCommittedEnd(t, l) {
		return l, false, &Damage{Key: h.Key, Reason: "it lacks records of the previous point"}
	}
	if beginsEarlier && l.TrimmedAt.IsZero() {
		l.TrimmedAt = w.repository.o.Clock.Now().UTC()
	}
	return l.extend(h.After, isSealed), true, nil
}

// findCommittedEnd returns where a log's series ends in the previous point, or 0 for a new series.
func (w *Writer) findCommittedEnd(t *Topic, l Log) int64 {
	if l.Run == w.Number {
		return 0
	}
	for _, previous := range w.Previous.Topics {
		if previous.ID == t.ID {
			return previous.Logs[l.Partition].End
		}
	}
	return 0
}

// Trim moves the log's start forward, and drops the sealed chunks below it. Earlier points keep them.
// The tail stays whole, because later appends merge it.
func (w *Writer) Trim(ctx context.Context, t *Topic, l Log, start int64) (Log, error) {
	start = max(start, l.Start)
	if l.IsEmpty() && start == l.End {
		return l, nil
	}
	if start >= l.End {
		return w.Restart(l, start), nil
	}
	trimmed := l
	trimmed.Start = start
	for trimmed.FirstEnd <= start && trimmed.First < l.findTail() {
		trimmed.First++
		trimmed.FirstFrom = 0
		key := chunkKey(t, l, trimmed.First)
		h, err := w.repository.readHeader(ctx, key)
		err = w.classify(ctx, key, err)
		if AsDamage(err) != nil { // the source still has what the point needs
			return w.Restart(l, start), nil
		}
		if err != nil {
			return l, err
		}
		trimmed.FirstEnd = h.After.End
		trimmed.DroppedBytes = h.Before.TotalBytes
	}
	if trimmed.First > l.First || (start > l.Start && l.TrimmedAt.IsZero()) {
		trimmed.TrimmedAt = w.repository.o.Clock.Now().UTC()
	}
	return trimmed, nil
}

// classify turns the error of an old chunk into damage if this writer may not read it or lacks its key. That is no loss
// for a reader, but the writer can copy the records again, and must not stop all points for one chunk.
func (w *Writer) classify(ctx context.Context, key string, err error) error {
	if errors.Is(err, layout.ErrNoKey) || (errors.Is(err, store.ErrDenied) && w.repository.canReadOther(ctx, key)) {
		return &Damage{Key: key, Unreadable: true, Reason: err.Error()}
	}
	return err
}

// Commit ends the run with its point. It fills in the summary, except Time and Keep.
func (w *Writer) Commit(ctx context.Context, p *Point) error {
	p.Number = w.Number
	p.ClusterID = w.clusterID
	p.summarize()
	p.linkTo(w.Previous)
	if err := p.check(); err != nil {
		return fmt.Errorf("point %d is invalid: %w", p.Number, err)
	}
	if err := w.markEmptied(ctx, p); err != nil {
		return err
	}
	body, err := json.Marshal(p)
	if err != nil {
		return err
	}
	for _, key := range pointKeys(p.Number) {
		h := header{Version: pointVersion, Key: key, Compressed: true, Point: p.Summary}
		err := w.repository.createObject(ctx, h, body)
		if errors.Is(err, store.ErrExists) {
			err = w.checkOwnPoint(ctx, key, body)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// markEmptied sets a point's EmptiedAfter. Of two such events, the one that took more records counts.
func (w *Writer) markEmptied(ctx context.Context, p *Point) error {
	last, err := w.readLastPoint(ctx)
	if err != nil || last == nil {
		return err
	}
	if last.EmptiedAfter >= w.earlier[0] {
		p.EmptiedAfter = last.EmptiedAfter
	}
	if !hasShrunk(last.Bytes, countSurvivingBytes(last, p)) {
		return nil
	}
	if p.EmptiedAfter != 0 {
		marked, err := w.repository.readSummary(ctx, p.EmptiedAfter)
		if err != nil || marked.Bytes > last.Bytes || marked.isUnreadable() {
			return err
		}
	}
	p.EmptiedAfter = last.Number
	return nil
}

// readLastPoint returns the newest point that is not damaged, or nil.
func (w *Writer) readLastPoint(ctx context.Context) (*Point, error) {
	if w.Previous != nil {
		return w.Previous, nil
	}
	for _, number := range slices.Backward(w.earlier) {
		p, err := w.repository.ReadPoint(ctx, number)
		if AsDamage(err) == nil {
			return p, err
		}
	}
	return nil, nil
}

// countSurvivingBytes returns the size, in an earlier point, of the topics that a later one still has.
func countSurvivingBytes(earlier, later *Point) int64 {
	survives := make(map[uuid.UUID]bool, len(later.Topics))
	for _, t := range later.Topics {
		survives[t.ID] = true
	}
	var bytes int64
	for _, t := range earlier.Topics {
		if survives[t.ID] {
			bytes += t.CountBytes()
		}
	}
	return bytes
}

// checkOwnPoint tells a request that was repeated from another writer's.
func (w *Writer) checkOwnPoint(ctx context.Context, key string, body []byte) error {
	_, stored, err := w.repository.readObject(ctx, key, new(Buffer))
	if err != nil {
		return err
	}
	if !slices.Equal(stored, body) {
		return fmt.Errorf("another run has written %s meanwhile", key)
	}
	return nil
}
