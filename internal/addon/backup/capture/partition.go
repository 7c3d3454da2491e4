package capture

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/query"
)

// unchecked is the SourceEpoch of a log that must be compared with its source.
const unchecked = -2

// comparedPerRun bounds the batches that a run fetches again from idle partitions.
const comparedPerRun = 64

const reasonDiverged = "the cluster no longer has the records that were copied last"

// partition is used by one task at a time.
type partition struct {
	topic         *topic
	index         int32
	leader, epoch int32
	inSync        int         // replicas
	previous      *backup.Log // in the previous point, or nil
	log           backup.Log  // its Run is 0 until the start is known

	start  int64     // of the source's log
	end    int64     // up to which to copy
	endAt  time.Time // when the source had nothing after end
	next   int64     // the offset after those that are stored or being stored
	stable int64     // the last stable offset
	size   int64     // of a compacted source in bytes, or 0
	// replica is the broker to fetch from.
	replica int32
	// wasOvertaken is set once the run has found the source's start beyond the end of the copy.
	wasOvertaken bool

	// isRenewed is set if the run has given up a copy that it could continue.
	isRenewed bool

	emptyFetches int
	stalledAt    int64 // next, when a response last had nothing new
	staleCopies  int

	err          error // of the current attempt
	failures     int   // since the last progress
	failingSince time.Time
	fault        error // why the run has given up
}

type partitionKey struct {
	topic string
	index int32
}

func (p *partition) key() partitionKey { return partitionKey{p.topic.Name, p.index} }

func (p *partition) String() string { return fmt.Sprintf("%s-%d", p.topic.Name, p.index) }

func (p *partition) checkLeader() error {
	if p.topic.unknown == nil && p.leader < 0 {
		return errNoLeader
	}
	return p.topic.unknown
}

// needsCheck reports whether the source may have replaced records that the log holds.
func (p *partition) needsCheck() bool { return p.log.TotalBytes > 0 && p.log.SourceEpoch != p.epoch }

func (p *partition) needsFetch() bool { return p.err == nil && (p.next < p.end || p.needsCheck()) }

func (p *partition) setStart(start int64) {
	p.start = start
	if p.log.Run != 0 && start > p.log.End {
		p.wasOvertaken = true
	}
}

// isShortLived reports whether records may be deleted right after they are read. Kafka Streams does that to its
// repartition topics, most of which can be told by their names before the first purge.
func (p *partition) isShortLived() bool {
	return p.wasOvertaken || p.topic.isRepartition()
}

func (t *topic) isRepartition() bool { return strings.HasSuffix(t.Name, "-repartition") }

// estimateBytes guesses how much is left to copy.
func (p *partition) estimateBytes() int64 {
	perOffset := int64(1 << 10)
	if p.log.End > p.log.Start {
		perOffset = 1 + p.log.Bytes()/(p.log.End-p.log.Start)
	}
	return min(max(p.end-p.log.End, 0), backup.ChunkBytes) * perOffset
}

func keep(parts []*partition, wanted func(*partition) bool) []*partition {
	return slices.DeleteFunc(slices.Clone(parts), func(p *partition) bool { return !wanted(p) })
}

func keepActive(parts []*partition) []*partition {
	return keep(parts, func(p *partition) bool { return p.fault == nil && !p.topic.deleted })
}

func keepSuccessful(parts []*partition) []*partition {
	return keep(parts, func(p *partition) bool { return p.err == nil })
}

// splitByTopic returns the runs of neighbours that belong to one topic.
func splitByTopic(parts []*partition) [][]*partition {
	var runs [][]*partition
	first := 0
	for i, p := range parts {
		if i+1 == len(parts) || parts[i+1].topic != p.topic {
			runs = append(runs, parts[first:i+1])
			first = i + 1
		}
	}
	return runs
}

func listIndexes(parts []*partition) []int32 {
	indexes := make([]int32, len(parts))
	for i, p := range parts {
		indexes[i] = p.index
	}
	return indexes
}

// restart gives up the partition's copy. The reason is empty if it is not worth a note.
func (r *run) restart(p *partition, reason string) {
	if reason != "" && !p.log.IsEmpty() {
		r.notes.add("Partitions were copied afresh, because "+reason, p.String())
	}
	p.log = r.writer.Restart(p.log, p.start)
	p.next = p.start
}

// The offsets of a partition that a backup looks up. Later versions add only lookups in remote storage.
var (
	logStart      = query.Lookup{Version: 7, Timestamp: query.Earliest}
	highWatermark = query.Lookup{Version: 7, Timestamp: query.Latest}
	lastStable    = query.Lookup{Version: 7, Timestamp: query.Latest, ReadCommitted: true}
)

// listOffsets makes one attempt. For each partition it either calls use, concurrently, or sets err.
func (r *run) listOffsets(ctx context.Context, parts []*partition, l query.Lookup, use func(*partition, int64)) {
	r.askLeaders(parts, func(leader int32, led []*partition) {
		var partitions []query.Partition
		for _, p := range led {
			partitions = append(partitions, query.Partition{Topic: p.topic.Name, Index: p.index, LeaderEpoch: p.epoch})
		}
		offsets, _ := r.connect(leader).ListOffsets(ctx, l, partitions...) // each result repeats the error
		for i, p := range led {
			if offsets[i].Err != nil {
				p.err = offsets[i].Err
			} else {
				use(p, offsets[i].Value)
			}
		}
	})
}

// readStarts makes the logs begin where their sources do.
func (r *run) readStarts(ctx context.Context, parts []*partition) {
	r.retryPartitions(ctx, parts, func(parts []*partition) {
		r.listOffsets(ctx, parts, logStart, func(p *partition, start int64) {
			p.setStart(start)
			if p.log.Run == 0 || (p.log.IsEmpty() && start < p.log.Start) {
				r.restart(p, "")
			}
		})
	})
	moved := keep(keepActive(parts), func(p *partition) bool { return p.start > p.log.Start })
	clock.All(r.Clock, len(moved), parallelRequests, func(i int) {
		p := moved[i]
		trimmed, err := r.writer.Trim(ctx, &p.topic.Topic, p.log, p.start)
		if err != nil {
			r.abort(err)
			return
		}
		p.log = trimmed
	})
}

// readEnds makes the high watermarks the offsets up to which to copy. It reports whether one attempt sufficed.
func (r *run) readEnds(ctx context.Context, parts []*partition) (atOnce bool) {
	attempts := 0
	r.retryPartitions(ctx, parts, func(parts []*partition) {
		attempts++
		now := r.Clock.Now()
		r.listOffsets(ctx, parts, highWatermark, func(p *partition, end int64) {
			p.end = end
			p.endAt = now
		})
	})
	return attempts <= 1
}

// relocate finds out whether a trim or a truncation keeps the partitions from continuing.
func (r *run) relocate(ctx context.Context, parts []*partition) {
	r.listOffsets(ctx, parts, logStart, func(p *partition, start int64) {
		p.setStart(start)
		if start > p.log.End || (p.needsCheck() && start > p.log.Last.LastOffset) {
			r.restart(p, "")
		}
	})
	r.listOffsets(ctx, keepSuccessful(parts), highWatermark, func(p *partition, end int64) {
		p.end = min(p.end, end)
		if end < p.log.End {
			r.restart(p, reasonDiverged)
		}
	})
}

// restartBroken gives up the copies that have lost chunks.
func (r *run) restartBroken(ctx context.Context, parts []*partition) {
	logs, err := r.writer.FindBroken(ctx)
	if err != nil {
		r.abort(err)
		return
	}
	broken := map[partitionKey]bool{}
	for _, l := range logs {
		broken[partitionKey{l.Topic.Name, l.Log.Partition}] = true
	}
	for _, p := range keepActive(parts) {
		if broken[p.key()] && !p.log.IsEmpty() {
			r.restart(p, "earlier points have lost objects, which weir backup verify names")
		}
	}
}

// chooseCompared makes the logs take turns in being compared with their sources, even if those seem unchanged.
// A cluster that was rolled back to a snapshot of its disks can reach the same end in the same epoch again.
func (r *run) chooseCompared(parts []*partition) {
	// A copy that ends in a hole has no last batch to fetch.
	parts = keep(parts, func(p *partition) bool { return !p.log.IsEmpty() && p.log.Last.LastOffset+1 == p.log.End })
	turns := int64(len(parts)+comparedPerRun-1) / comparedPerRun
	for i, p := range parts {
		if int64(i)%turns == r.writer.Number%turns {
			p.log.SourceEpoch = unchecked
		}
	}
}
