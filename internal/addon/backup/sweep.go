package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"weir/internal/addon/tier/store"
	"weir/internal/common/protocol/uuid"
)

const (
	deletionsPerBatch = 256
	// maxFailedDeletions ends a sweep in a store that refuses them all.
	maxFailedDeletions = 100
)

// neededChunks are those of the points that stay. A later point than the oldest only continues that one's series, or
// has series of later runs, so it need not be read.
type neededChunks struct {
	// knownUpTo is the last point that was read. The series of later runs stay.
	knownUpTo int64
	// spans and held are by the name of the series. The latter has the logs of points before the oldest.
	spans map[string]span
	held  map[string][]Log
	// wanted has the ids of the topics whose chunks from the failed run stay. If it is nil, all do.
	wanted map[string]bool
	topics map[string]bool // by id
}

// span is a series from one point to another.
type span struct {
	first, last Log
	// isOpen is set if later points may continue the series.
	isOpen bool
}

func (s span) has(c chunkID) bool {
	if s.last.isOlderThan(c) {
		return s.isOpen
	}
	if c.appends > 0 {
		return s.first.has(c) || s.first.isOlderThan(c)
	}
	return c.number > s.first.First || (c.number == s.first.First && c.from >= s.first.FirstFrom)
}

func newNeededChunks(oldest int64) *neededChunks {
	return &neededChunks{
		knownUpTo: oldest, spans: map[string]span{}, held: map[string][]Log{}, topics: map[string]bool{},
	}
}

// add takes the oldest point, or one before it.
func (n *neededChunks) add(p *Point) {
	for _, t := range p.Topics {
		n.topics[t.ID.String()] = true
		for _, l := range t.Logs {
			name := seriesName(&t, l)
			if p.Number == n.knownUpTo {
				n.spans[name] = span{first: l, last: l, isOpen: true}
			} else {
				n.held[name] = append(n.held[name], l)
			}
		}
	}
}

func (n *neededChunks) has(c chunkName) bool {
	if c.run > n.knownUpTo {
		return n.wanted == nil || n.wanted[c.topicID] || c.run > n.knownUpTo+1
	}
	if s, found := n.spans[c.series]; found && s.has(c.chunkID) {
		return true
	}
	return slices.ContainsFunc(n.held[c.series], func(l Log) bool { return l.has(c.chunkID) })
}

// readKept reads all points from the oldest on, to tell their chunks from those of failed runs. After an error it has
// changed nothing.
func (r *Repository) readKept(ctx context.Context, n *neededChunks, numbers []int64, wanted map[uuid.UUID]bool,
) error {
	spans := map[string]span{}
	var newest int64
	for i, number := range numbers {
		if number < n.knownUpTo {
			continue
		}
		p, err := r.ReadPoint(ctx, number)
		if err != nil {
			return fmt.Errorf("the chunks of failed runs stay, because point %d cannot be read: %w", number, err)
		}
		newest = number
		for _, t := range p.Topics {
			for _, l := range t.Logs {
				name := seriesName(&t, l)
				s, found := spans[name]
				if !found {
					s.first = l
				}
				s.last = l
				s.isOpen = i == len(numbers)-1 && wanted[t.ID]
				spans[name] = s
			}
		}
	}
	n.knownUpTo = newest
	n.spans = spans
	n.wanted = map[string]bool{}
	for id := range wanted {
		n.wanted[id.String()] = true
	}
	return nil
}

// sweep deletes the other chunks. It returns their size, and the topics of which nothing is left.
func (r *Repository) sweep(ctx context.Context, needed *neededChunks, withoutLease bool,
) (bytes int64, topics []string, err error) {
	list := r.o.Store.List
	if directory, ok := r.o.Store.(*store.Directory); ok {
		list = directory.ListWithUnfinished
	}
	d := &deletion{repository: r}
	flush := func() error {
		if withoutLease && needed.wanted != nil {
			if err := r.checkNoWriter(ctx, needed.knownUpTo); err != nil {
				return err
			}
		}
		return d.flush(ctx)
	}
	touched := map[string]string{}
	visit := func(o store.Object) error {
		o.Key = strings.TrimPrefix(o.Key, r.o.Prefix)
		name, ok := parseChunkKey(o.Key)
		if !ok {
			return nil
		}
		if needed.has(name) {
			needed.topics[name.topicID] = true
			return nil
		}
		if name.run <= needed.knownUpTo { // otherwise no point has had the chunk
			touched[name.topicID] = name.topic
		}
		d.pending = append(d.pending, o)
		if len(d.pending) < deletionsPerBatch {
			return nil
		}
		return flush()
	}
	err = r.retry(ctx, func() error {
		d.pending = nil
		return list(ctx, r.o.Prefix+logsFolder, visit)
	})
	if err == nil {
		err = flush()
	}
	if err != nil || len(d.failures) > 0 {
		return d.bytes, nil, cmp.Or(err, cmp.Or(d.failures...))
	}
	maps.DeleteFunc(touched, func(id, _ string) bool { return needed.topics[id] })
	return d.bytes, slices.Compact(slices.Sorted(maps.Values(touched))), nil
}

// deletion deletes chunks in batches, and goes on after one that the store refuses to delete.
type deletion struct {
	repository *Repository
	pending    []store.Object
	bytes      int64
	failures   []error
}

func (d *deletion) flush(ctx context.Context) error {
	objects := d.pending
	d.pending = nil
	errs := make([]error, len(objects))
	err := d.repository.runParallel(ctx, len(objects), func(ctx context.Context, i int) error {
		errs[i] = d.repository.delete(ctx, objects[i].Key)
		if errs[i] == nil || errors.Is(errs[i], store.ErrDenied) {
			return nil
		}
		if errors.Is(errs[i], store.ErrInternal) && d.repository.canReadOther(ctx, objects[i].Key) {
			return nil
		}
		return errs[i]
	})
	if err != nil {
		return err
	}
	for i, err := range errs {
		if err == nil {
			d.bytes += objects[i].Size
		} else {
			d.failures = append(d.failures, err)
		}
	}
	if len(d.failures) >= maxFailedDeletions {
		return d.failures[0]
	}
	return nil
}
