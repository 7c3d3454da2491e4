package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"weir/internal/protocol/uuid"
	"weir/internal/tier/store"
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
	// Number is that of the point. A run that follows an interrupted one has the same number, and so finds its chunks.
	Number int64
	// Previous is the newest point, or nil. Only its logs may be continued, because Expire assumes that a series
	// which one point has dropped never returns.
	Previous *Point
	// Damage is set if the newest point cannot be read, so that everything must be copied again.
	Damage *Damage
}

// Begin starts a run.
func (r *Repository) Begin(ctx context.Context, clusterID string) (*Writer, error) {
	numbers, err := r.listNumbers(ctx)
	if err != nil {
		return nil, err
	}
	w := &Writer{repository: r, clusterID: clusterID, earlier: numbers, Number: 1}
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
	return w, nil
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
// It is a *batch.CorruptError if the entries are damaged.
func (w *Writer) Append(ctx context.Context, t *Topic, l Log, entries []byte, end int64) (Log, error) {
	after, err := l.advance(entries)
	if err != nil {
		return l, err
	}
	after.End = max(after.End, end)
	if after.End == l.End {
		return l, nil
	}
	h := header{Key: chunkKey(t, l, l.Next), Compressed: w.repository.o.Compress, Before: l.State, After: after}
	if err := w.repository.createObject(ctx, h, entries); err != nil {
		return l, err
	}
	return l.extend(after), nil
}

// Resume adds the chunks that an interrupted run has left after the log's last. If they do not continue it, it
// restarts the log. The caller must then compare the log with its source, as it does for one of the previous point.
func (w *Writer) Resume(ctx context.Context, t *Topic, l Log) (Log, error) {
	resumed := l
	for {
		h, err := w.repository.readHeader(ctx, chunkKey(t, l, resumed.Next))
		damage := AsDamage(err)
		if damage == nil && err != nil {
			return l, err
		}
		if damage != nil && damage.Missing {
			return w.Trim(ctx, t, resumed, l.Start)
		}
		// The interrupted run may have begun before retention moved the partition's start.
		beginsEarlier := resumed.Next == 0 && h.Before.End <= l.Start
		if damage != nil || (!beginsEarlier && !h.Before.isAt(resumed.State)) {
			return w.Restart(l, l.Start), nil
		}
		resumed = resumed.extend(h.After)
	}
}

// Trim moves the log's start forward, and drops the chunks below it. Earlier points keep them.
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
	for trimmed.FirstEnd <= start {
		trimmed.First++
		h, err := w.repository.readHeader(ctx, chunkKey(t, l, trimmed.First))
		if AsDamage(err) != nil { // the source still has what the point needs
			return w.Restart(l, start), nil
		}
		if err != nil {
			return l, err
		}
		trimmed.FirstEnd = h.After.End
		trimmed.DroppedBytes = h.Before.TotalBytes
	}
	return trimmed, nil
}

// Commit ends the run with its point. It fills in the summary, except the Time.
func (w *Writer) Commit(ctx context.Context, p *Point) error {
	p.Number = w.Number
	p.ClusterID = w.clusterID
	p.summarize()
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
		err := w.repository.createObject(ctx, header{Key: key, Compressed: true, Point: p.Summary}, body)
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
		if err != nil || marked.Bytes > last.Bytes {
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
