package backup

import (
	"bytes"
	"encoding/binary"
	"errors"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/test/harness/testnode"
)

type outcome string

const (
	committed outcome = "committed"
	aborted   outcome = "aborted"
	unknown   outcome = "unknown" // the commit returned an error
)

// origin describes the request or transaction that wrote a record.
type origin struct {
	outcome    outcome
	ended      time.Time
	generation int // of scratchTopic
	group      string
	inputs     []*kgo.Record // whose offsets the group committed in the transaction
}

type entry struct {
	*kgo.Record
	origin
}

type position struct {
	topic     string
	partition int32
	offset    int64
}

func positionOf(r *kgo.Record) position { return position{r.Topic, r.Partition, r.Offset} }

// change is something that happened during one backup run. Earlier points must not show it, and later ones must.
type change struct {
	point  int64
	starts kadm.Offsets // of a trim
}

// history is what the source has acknowledged. Only add may be called while the load runs.
type history struct {
	mu                 sync.Mutex
	entries            []entry
	trims, recreations []change
}

func (h *history) add(from origin, records []*kgo.Record) {
	h.mu.Lock()
	defer h.mu.Unlock()
	from.ended = time.Now()
	for _, r := range records {
		h.entries = append(h.entries, entry{r, from})
	}
}

// comparison holds a restored point, and the history that it must match.
type comparison struct {
	*history
	t            *testing.T
	point        int64
	time         time.Time
	starts, ends kadm.ListedOffsets
	offsets      map[string]kadm.OffsetResponses // by group
	records      []*kgo.Record
}

func (h *history) compare(t *testing.T, restored *testnode.Cluster, point int64, at time.Time) {
	c := comparison{history: h, t: t, point: point, time: at, offsets: map[string]kadm.OffsetResponses{}}
	admin := kadm.NewClient(connect(t, restored))
	details := awaitReplicas(t, admin)
	topics := []string{inputTopic, outputTopic, stateTopic}
	if details.Has(scratchTopic) {
		topics = append(topics, scratchTopic)
	}
	testnode.Until(t, timeout, "the restored offsets", func() error {
		var startErr, endErr error
		c.starts, startErr = admin.ListStartOffsets(t.Context(), topics...)
		c.ends, endErr = admin.ListEndOffsets(t.Context(), topics...)
		return errors.Join(startErr, endErr, c.starts.Error(), c.ends.Error())
	})
	for _, group := range append([]string{scratchGroup}, groups...) {
		c.offsets[group] = fetchOffsets(t, admin, group)
	}
	c.records = readTopics(t, restored, topics...)

	entries := c.selectEntries()
	c.checkStarts()
	c.checkNothingAdded(entries)
	c.checkNothingLost(entries)
	c.checkGroups()
	c.checkSchemas(restored.Node(1).Registry(t))
	t.Logf("%d records match", len(c.records))
}

// selectEntries leaves out the generations of scratchTopic that the point does not hold.
func (c *comparison) selectEntries() []entry {
	generation := 0
	for _, recreation := range c.recreations {
		if recreation.point < c.point {
			generation++
		} else if recreation.point == c.point && !c.holdsGeneration(generation) {
			generation++
		}
	}
	return slices.DeleteFunc(slices.Clone(c.entries), func(e entry) bool {
		return e.Topic == scratchTopic && e.generation != generation
	})
}

func (c *comparison) holdsGeneration(generation int) bool {
	return slices.ContainsFunc(c.records, func(r *kgo.Record) bool {
		return r.Topic == scratchTopic && string(r.Value) == strconv.Itoa(generation)
	})
}

func (c *comparison) checkStarts() {
	c.starts.Each(func(start kadm.ListedOffset) {
		var before, after int64
		for _, trim := range c.trims {
			offset := trim.starts[start.Topic][start.Partition].At
			if trim.point < c.point {
				before = offset
			}
			if trim.point <= c.point {
				after = offset
			}
		}
		if start.Topic != stateTopic && start.Offset != before && start.Offset != after {
			c.t.Errorf("%s-%d starts at %d, want %d or %d", start.Topic, start.Partition, start.Offset, before, after)
		}
	})
}

func (c *comparison) checkNothingAdded(entries []entry) {
	written := map[position]entry{}
	for _, e := range entries {
		written[positionOf(e.Record)] = e
	}
	for _, r := range c.records {
		e, ok := written[positionOf(r)]
		switch {
		case !ok:
			c.t.Fatalf("%v was never acknowledged", positionOf(r))
		case e.outcome == aborted:
			c.t.Fatalf("%v was aborted", positionOf(r))
		case !isSameRecord(r, e.Record):
			c.t.Fatalf("got %+v, want %+v", r, e.Record)
		}
	}
}

func isSameRecord(a, b *kgo.Record) bool {
	isSameHeader := func(x, y kgo.RecordHeader) bool { return reflect.DeepEqual(x, y) }
	return bytes.Equal(a.Key, b.Key) && reflect.DeepEqual(a.Value, b.Value) &&
		a.Timestamp.UnixMilli() == b.Timestamp.UnixMilli() && slices.EqualFunc(a.Headers, b.Headers, isSameHeader)
}

func (c *comparison) checkNothingLost(entries []entry) {
	present := map[position]bool{}
	for _, r := range c.records {
		present[positionOf(r)] = true
	}
	latest := c.findLatestStates()
	for _, e := range entries {
		at := positionOf(e.Record)
		offset, hasState := latest[string(e.Key)]
		switch {
		case e.outcome != committed || present[at]:
		case e.Topic == outputTopic && e.Offset < c.starts[e.Topic][e.Partition].Offset:
		case e.Topic == stateTopic && hasState && offset >= e.Offset:
		case e.ended.Before(c.time):
			c.t.Fatalf("%v is missing, but was committed %v before the point", at, c.time.Sub(e.ended))
		case c.isConsumed(e.origin):
			c.t.Fatalf("%v is missing, but the group %s is past its input", at, e.group)
		case e.group == "" && e.Offset < c.ends[e.Topic][e.Partition].Offset:
			c.t.Fatalf("%v is missing before the partition's end", at)
		}
	}
}

// findLatestStates returns the offset of each key's restored state. For an absent key that is its last tombstone,
// which the cleaner may have removed.
func (c *comparison) findLatestStates() map[string]int64 {
	latest := map[string]int64{}
	for _, e := range c.entries {
		isTombstone := e.Topic == stateTopic && e.Value == nil && e.outcome != aborted
		if isTombstone && e.Offset < c.ends[e.Topic][e.Partition].Offset {
			latest[string(e.Key)] = e.Offset
		}
	}
	for _, r := range c.records {
		if r.Topic == stateTopic {
			latest[string(r.Key)] = r.Offset
		}
	}
	return latest
}

// isConsumed reports whether the restored group would skip any input of a transaction.
func (c *comparison) isConsumed(o origin) bool {
	return slices.ContainsFunc(o.inputs, func(in *kgo.Record) bool {
		return in.Offset < c.offsets[o.group][in.Topic][in.Partition].At
	})
}

func (c *comparison) checkGroups() {
	for group, offsets := range c.offsets {
		offsets.Each(func(o kadm.OffsetResponse) {
			if end := c.ends[o.Topic][o.Partition].Offset; o.At > end {
				c.t.Errorf("%s is at %d in %s-%d, which ends at %d", group, o.At, o.Topic, o.Partition, end)
			}
		})
	}
	for _, group := range groups {
		if len(c.offsets[group][inputTopic]) == 0 {
			c.t.Errorf("%s has lost its offsets", group)
		}
	}
}

func (c *comparison) checkSchemas(registry *sr.Client) {
	schemas := map[int]sr.Schema{}
	for _, r := range c.records {
		if r.Topic != inputTopic && r.Topic != outputTopic {
			continue
		}
		id := int(binary.BigEndian.Uint32(r.Value[1:]))
		if _, ok := schemas[id]; !ok {
			testnode.Until(c.t, testnode.Patience, "the schema of "+string(r.Key), func() (err error) {
				schemas[id], err = registry.SchemaByID(c.t.Context(), id)
				return err
			})
		}
		if schemas[id].Schema != schemaFor(r.Key) {
			c.t.Fatalf("%v has the schema %s, want %s", positionOf(r), schemas[id].Schema, schemaFor(r.Key))
		}
	}
}
