package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	repo "weir/internal/addon/backup"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// pointChecker reads a backup's bucket directly, without faults.
type pointChecker struct {
	w          *World
	repository *repo.Repository
	kept       []int64 // the points at the last check
	expired    []int64
	// isGood says for each topic of each point whether it has no faults.
	isGood map[int64]map[uuid.UUID]bool
}

func newPointChecker(w *World, b *bucket) *pointChecker {
	repository := repo.New(repo.Options{Store: b, Clock: w.clock})
	return &pointChecker{w: w, repository: repository, isGood: map[int64]map[uuid.UUID]bool{}}
}

// checkAll verifies every point, and compares the new ones with the cluster's history.
func (c *pointChecker) checkAll() {
	w, ctx := c.w, context.Background()
	listed, err := c.repository.List(ctx)
	w.must(err)
	var numbers, old []int64
	for _, l := range listed {
		// A late request can bring back an expired point, because the simulation keeps points so briefly.
		if slices.Contains(c.expired, l.Number) {
			continue
		}
		numbers = append(numbers, l.Number)
		if w.clock.Now().Sub(l.Time) >= keepPoints {
			old = append(old, l.Number)
		}
	}
	verified, err := c.repository.Verify(ctx, numbers, func(int64) {})
	w.must(err)
	for _, f := range verified.Findings {
		w.fail("points %v of %v are damaged: %v", f.Points, numbers, f.Damage)
	}
	for _, number := range subtract(numbers, c.kept) {
		if err := c.checkPoint(ctx, number); err != nil {
			w.fail("point %d: %v", number, err)
		}
	}
	for _, number := range subtract(c.kept, numbers) {
		w.count.ExpiredPoints++
		c.expired = append(c.expired, number)
		if !c.isReplaced(number, old) {
			w.fail("point %d has expired, but the points %v, which are old enough, do not replace it", number, old)
		}
	}
	c.kept = numbers
}

// isReplaced reports whether each good topic of a point is good or gone in a later one of the old points.
func (c *pointChecker) isReplaced(number int64, old []int64) bool {
	first, _ := slices.BinarySearch(old, number)
	for id, wasGood := range c.isGood[number] {
		replaces := func(later int64) bool {
			isGood, exists := c.isGood[later][id]
			return isGood || !exists
		}
		if wasGood && !slices.ContainsFunc(old[first:], replaces) {
			return false
		}
	}
	return first < len(old)
}

func subtract(all, some []int64) []int64 {
	return slices.DeleteFunc(slices.Clone(all), func(n int64) bool { return slices.Contains(some, n) })
}

func (c *pointChecker) checkPoint(ctx context.Context, number int64) error {
	p, err := c.repository.ReadPoint(ctx, number)
	if err != nil {
		return err
	}
	c.isGood[number] = map[uuid.UUID]bool{}
	for _, t := range p.Topics {
		c.isGood[number][t.ID] = len(p.ListFaults(&t)) == 0
	}
	for _, t := range c.w.check.parts {
		if err := c.checkLog(ctx, p, t); err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
	}
	if p.Incomplete {
		c.w.count.Events.add("incomplete points of backups")
		return nil
	}
	c.w.count.Points++
	return errors.Join(c.checkCurrent(p, false), c.checkWorkers(p))
}

// findLog returns a point's copy of a partition. The topic is nil if it has none.
func findLog(p *repo.Point, id image.PartitionID) (*repo.Topic, repo.Log) {
	for i, t := range p.Topics {
		if t.ID == id.Topic && int(id.Partition) < len(t.Logs) {
			return &p.Topics[i], t.Logs[id.Partition]
		}
	}
	return nil, repo.Log{}
}

func (c *pointChecker) readLog(ctx context.Context, t *repo.Topic, l repo.Log) ([]batch.Batch, error) {
	reader := c.repository.NewReader(t, l)
	var batches []batch.Batch
	for {
		piece, err := reader.Next(ctx, new(repo.Buffer))
		if errors.Is(err, io.EOF) {
			return batches, nil
		}
		if err != nil {
			return nil, err
		}
		batches = append(batches, splitBatches(piece.Entries)...)
	}
}

// checkLog compares what read_committed shows of a restored log, and of the history that ends where that log does.
func (c *pointChecker) checkLog(ctx context.Context, p *repo.Point, t *truth) error {
	topic, l := findLog(p, t.id)
	if topic == nil {
		return nil
	}
	c.w.logger.Info("- copy", "point", p.Number, "partition", t.name, "log", l)
	for _, g := range p.Groups {
		for _, o := range g.Offsets {
			if o.Topic == t.topic && o.Partition == l.Partition && o.Offset > l.End {
				return fmt.Errorf("group %s is at offset %d, but the records end at %d", g.ID, o.Offset, l.End)
			}
		}
	}
	restored, err := c.readLog(ctx, topic, l)
	if err != nil {
		return err
	}
	visible, open := selectCommitted(restored)
	if open > 0 {
		return fmt.Errorf("%d transactions stay open after a restore", open)
	}
	committed, _ := selectCommitted(t.lineage.find(l.Last.LeaderEpoch, l.End-1).listBatches())
	got, want := c.indexRecords(visible, l.Start), c.indexRecords(committed, l.Start)
	for _, offset := range slices.Sorted(maps.Keys(got)) {
		if got[offset] != want[offset] {
			return fmt.Errorf("a restore shows %+v at offset %d; committed is %+v", got[offset], offset, want[offset])
		}
	}
	if c.w.set.policy(topicKind(t.topic)).compacted {
		if len(p.ListFaults(topic)) > 0 { // the copy may end before the record that replaced a compacted one
			return nil
		}
		got, want = keepFinalValues(got), keepFinalValues(want)
	}
	for offset := l.Start; offset < l.End; offset++ {
		if got[offset] != want[offset] {
			return fmt.Errorf("a restore leaves %+v at offset %d, instead of %+v", got[offset], offset, want[offset])
		}
	}
	return nil
}

// selectCommitted returns the batches that are neither aborted nor undecided, and the number of open transactions.
func selectCommitted(log []batch.Batch) (committed []batch.Batch, open int) {
	waiting := map[int64][]batch.Batch{}
	for _, b := range log {
		switch producer := b.ProducerID(); {
		case b.Count() == 0:
		case b.IsControl():
			if outcomeOf(b) == shown {
				committed = append(committed, waiting[producer]...)
			}
			delete(waiting, producer)
		case b.IsTransactional():
			waiting[producer] = append(waiting[producer], b)
		default:
			committed = append(committed, b)
		}
	}
	return committed, len(waiting)
}

type restoredRecord struct {
	key, value string
	tombstone  bool
	sentBatch
}

// indexRecords returns the records from an offset on, by their offsets.
func (c *pointChecker) indexRecords(batches []batch.Batch, start int64) map[int64]restoredRecord {
	byOffset := map[int64]restoredRecord{}
	for _, b := range batches {
		for r, err := range b.Records(nil) {
			c.w.must(err)
			if r.Offset >= start {
				byOffset[r.Offset] = restoredRecord{string(r.Key), string(r.Value), r.Value == nil, identify(b)}
			}
		}
	}
	return byOffset
}

// keepFinalValues returns what a full compaction leaves.
func keepFinalValues(byOffset map[int64]restoredRecord) map[int64]restoredRecord {
	newest := map[string]int64{}
	for offset, r := range byOffset {
		newest[r.key] = max(newest[r.key], offset)
	}
	final := maps.Clone(byOffset)
	maps.DeleteFunc(final, func(offset int64, r restoredRecord) bool { return r.tombstone || offset < newest[r.key] })
	return final
}

// checkCurrent requires a complete point to hold all that was committed before its time. After an unclean election,
// only the point of an idle cluster is sure to belong to the present history.
func (c *pointChecker) checkCurrent(p *repo.Point, isIdle bool) error {
	for _, t := range c.w.check.parts {
		isDeleted := c.w.check.meta.image.Partition(t.id) == nil
		if isDeleted || mirror.IsInternal(t.topic) || t.unclean >= 0 && !isIdle {
			continue
		}
		_, l := findLog(p, t.id)
		if allowed := c.findAllowedStart(t); t.unclean < 0 && l.Start > allowed {
			return fmt.Errorf("%s starts at %d, but only records below %d were allowed to go", t.name, l.Start, allowed)
		}
		for a := t.lineage.latest[t.end()-1]; a != nil && a.LastOffset() >= l.End; a = a.parent {
			if a.committedAt.Before(p.Time) {
				return fmt.Errorf("%s ends at %d, but offset %d was committed before", t.name, l.End, a.LastOffset())
			}
		}
		isPresent := l.End <= t.end() && t.lineage.find(l.Last.LeaderEpoch, l.End-1) == t.lineage.latest[l.End-1]
		if !l.IsEmpty() && !isPresent {
			return fmt.Errorf("%s ends with %+v, which the cluster does not have", t.name, l.Last)
		}
	}
	return nil
}

func (c *pointChecker) findAllowedStart(t *truth) int64 {
	for _, l := range c.w.ledgers {
		if l.t == t {
			return l.mayStart
		}
	}
	return t.deleted
}

// checkWorkers requires the output of all input that the workers' offsets pass. As in the cluster itself, that holds
// until one of their logs loses its tail.
func (c *pointChecker) checkWorkers(p *repo.Point) error {
	w := c.w
	group := slices.IndexFunc(p.Groups, func(g repo.Group) bool { return g.ID == workers })
	if group < 0 || w.check.lostIn(0, w.output, w.offsets, w.states) {
		return nil
	}
	_, l := findLog(p, w.output)
	output, _ := selectCommitted(w.check.byID[w.output].lineage.find(l.Last.LeaderEpoch, l.End-1).listBatches())
	processed := map[int32]int64{}
	for _, b := range output {
		txn, _ := w.check.outcomes.parse(b)
		for _, r := range txn.ranges {
			processed[r.partition] = max(processed[r.partition], r.to)
		}
	}
	for _, o := range p.Groups[group].Offsets {
		_, input := findLog(p, w.inputs[o.Partition].id)
		if o.Offset > max(processed[o.Partition], input.Start) {
			return fmt.Errorf("the workers resume at %+v, but their output reaches only %d", o, processed[o.Partition])
		}
	}
	return nil
}
