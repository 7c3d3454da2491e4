package backup

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/tier/store"
)

// Retention says which points to keep.
type Retention struct {
	// Keep is how far back a restore must be able to go. It must be positive.
	Keep time.Duration
	// AllowShrink lets a point expire although the cluster has since lost most of its records.
	AllowShrink bool
}

// Expiry is the result of Expire.
type Expiry struct {
	Points int
	Bytes  int64
	// Held has the points that do not expire, because the cluster lost most of its records after them.
	Held []int64
	// Topics names those whose last copy went with the points.
	Topics []string
}

// Expire deletes the points that are no longer needed, and then the chunks that no point names. The lock must be held.
//
// A point is needed until a later, complete one is older than Keep. Finding the chunks takes a listing of the whole
// backup, so points go in batches, up to a tenth of Keep late. The next batch finishes an interrupted one.
func (r *Repository) Expire(ctx context.Context, newest *Point, rule Retention) (Expiry, error) {
	if rule.Keep <= 0 {
		return Expiry{}, errors.New("the time to keep points must be positive")
	}
	cutoff := newest.Time.Add(-rule.Keep)
	old, err := r.listUntil(ctx, cutoff)
	if err != nil {
		return Expiry{}, err
	}
	plan, needed, err := r.prepareExpiry(ctx, old, newest.Summary, rule)
	result := Expiry{Held: plan.held}
	if err != nil || len(plan.expired) == 0 {
		return result, err
	}
	for _, number := range plan.expired {
		// The spare goes first, so that what an interruption leaves is not taken for damage.
		keys := pointKeys(number)
		for _, key := range slices.Backward(keys[:]) {
			if err := r.o.Store.Delete(ctx, r.o.Prefix+key); err != nil {
				return result, err
			}
		}
		result.Points++
	}
	result.Bytes, result.Topics, err = r.sweep(ctx, needed)
	return result, err
}

// prepareExpiry makes a plan whose kept points can be read. An earlier point stays in place of a damaged one.
func (r *Repository) prepareExpiry(ctx context.Context, old []Listed, newest Summary, rule Retention,
) (expiryPlan, *neededChunks, error) {
	plan := planExpiry(old, newest, rule)
	if len(plan.expired) == 0 {
		return plan, nil, nil
	}
	needed := &neededChunks{oldestRun: plan.oldest, ranges: map[string][]chunkRange{}, topics: map[string]bool{}}
	for i, l := range old {
		if l.Number != plan.oldest && !slices.Contains(plan.held, l.Number) {
			continue
		}
		p, err := r.ReadPoint(ctx, l.Number)
		if damage := AsDamage(err); damage != nil {
			old[i].Damage = damage
			return r.prepareExpiry(ctx, old, newest, rule)
		}
		if err != nil {
			return plan, nil, err
		}
		needed.add(p)
	}
	return plan, needed, nil
}

// listUntil returns the points before the first that is later than a time.
func (r *Repository) listUntil(ctx context.Context, cutoff time.Time) ([]Listed, error) {
	numbers, err := r.listNumbers(ctx)
	if err != nil {
		return nil, err
	}
	var old []Listed
	for _, number := range numbers {
		l, err := r.readSummary(ctx, number)
		if err != nil {
			return nil, err
		}
		if l.Time.After(cutoff) {
			break
		}
		old = append(old, l)
	}
	return old, nil
}

type expiryPlan struct {
	// oldest stays with all later points.
	oldest  int64
	held    []int64
	expired []int64
}

// planExpiry decides about the points that are older than Keep.
func planExpiry(old []Listed, newest Summary, rule Retention) expiryPlan {
	var plan expiryPlan
	if !rule.AllowShrink {
		held := []int64{findLastBeforeEmptying(old, newest), findLastGood(old, newest)}
		plan.held = slices.DeleteFunc(slices.Compact(held), func(number int64) bool { return number == 0 })
	}
	overdue := newest.Time.Add(-rule.Keep).Add(-rule.Keep / 10)
	due := false
	for _, l := range slices.Backward(old) {
		switch {
		case plan.oldest == 0:
			if l.Damage == nil && !l.Incomplete {
				plan.oldest = l.Number
			}
		case slices.Contains(plan.held, l.Number):
		default:
			plan.expired = append(plan.expired, l.Number)
			due = due || l.Time.Before(overdue)
		}
	}
	// Retention also shrinks a cluster, which is worth no alert while the point would stay anyway.
	plan.held = slices.DeleteFunc(plan.held, func(number int64) bool {
		return number >= plan.oldest && number > newest.EmptiedAfter
	})
	if !due {
		plan.expired = nil
	}
	slices.Reverse(plan.expired)
	return plan
}

// hasShrunk reports whether nine tenths of some bytes are gone.
func hasShrunk(before, after int64) bool { return before > 10*after }

// findLastBeforeEmptying returns EmptiedAfter or, if that point is damaged, the last readable one before it, or 0.
func findLastBeforeEmptying(old []Listed, newest Summary) int64 {
	if len(old) == 0 || old[len(old)-1].Number < newest.EmptiedAfter {
		return newest.EmptiedAfter
	}
	for _, l := range slices.Backward(old) {
		if l.Number <= newest.EmptiedAfter && l.Damage == nil {
			return l.Number
		}
	}
	return 0
}

// findLastGood returns the number of the last point before the cluster lost nine tenths of its records, or 0.
func findLastGood(old []Listed, newest Summary) int64 {
	old = slices.DeleteFunc(slices.Clone(old), func(l Listed) bool { return l.Damage != nil })
	var peak int64
	for _, l := range old {
		peak = max(peak, l.Bytes)
	}
	if !hasShrunk(peak, newest.Bytes) {
		return 0
	}
	var good int64
	for _, l := range old {
		if l.Bytes >= peak-peak/10 {
			good = l.Number
		}
	}
	return good
}

// neededChunks are those of the points that stay. A later point than the oldest only continues that one's series, or
// has series of later runs, so it need not be read.
type neededChunks struct {
	oldestRun int64
	ranges    map[string][]chunkRange // by the name of the series
	topics    map[string]bool         // by id
}

type chunkRange struct{ first, next int64 }

func (n *neededChunks) add(p *Point) {
	for _, t := range p.Topics {
		n.topics[t.ID.String()] = true
		for _, l := range t.Logs {
			chunks := chunkRange{first: l.First, next: l.Next}
			if p.Number == n.oldestRun {
				chunks.next = math.MaxInt64
			}
			name := seriesName(&t, l)
			n.ranges[name] = append(n.ranges[name], chunks)
		}
	}
}

func (n *neededChunks) has(c chunkName) bool {
	return c.run > n.oldestRun || slices.ContainsFunc(n.ranges[c.series], func(r chunkRange) bool {
		return r.first <= c.number && c.number < r.next
	})
}

// chunkName is what a chunk's key says.
type chunkName struct {
	topic, topicID, series string
	run, number            int64
}

// parseChunkKey returns false for any other object, which is never deleted.
func parseChunkKey(key string) (chunkName, bool) {
	path := strings.Split(strings.TrimPrefix(key, logsFolder), "/")
	if len(path) != 3 {
		return chunkName{}, false
	}
	fields := strings.Split(path[1], ".")
	stem, isChunk := strings.CutSuffix(path[2], ".chunk")
	if len(fields) != 4 || !isChunk {
		return chunkName{}, false
	}
	run, runErr := strconv.ParseInt(fields[1], 10, 64)
	number, numberErr := strconv.ParseInt(stem, 10, 64)
	name := chunkName{topic: path[0], topicID: fields[3], series: path[1], run: run, number: number}
	return name, runErr == nil && numberErr == nil
}

// sweep deletes the other chunks. It returns their size, and the topics of which nothing is left.
func (r *Repository) sweep(ctx context.Context, needed *neededChunks) (bytes int64, topics []string, err error) {
	const batchSize = 1000
	var pending []string
	deletePending := func() error {
		keys := pending
		pending = nil
		return r.runParallel(ctx, len(keys), func(ctx context.Context, i int) error {
			return r.o.Store.Delete(ctx, keys[i])
		})
	}
	touched := map[string]string{}
	err = r.o.Store.List(ctx, r.o.Prefix+logsFolder, func(o store.Object) error {
		name, ok := parseChunkKey(strings.TrimPrefix(o.Key, r.o.Prefix))
		if !ok {
			return nil
		}
		if needed.has(name) {
			needed.topics[name.topicID] = true
			return nil
		}
		touched[name.topicID] = name.topic
		bytes += o.Size
		pending = append(pending, o.Key)
		if len(pending) < batchSize {
			return nil
		}
		return deletePending()
	})
	if err == nil {
		err = deletePending()
	}
	maps.DeleteFunc(touched, func(id, _ string) bool { return needed.topics[id] })
	return bytes, slices.Compact(slices.Sorted(maps.Values(touched))), err
}
