package bench

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/vfs"
	"weir/internal/protocol/batch"
	"weir/internal/storage/checkpoint"
)

// compaction writes a log, then turns compaction on and measures until the cleaner's checkpoint has passed the records.
func compaction(b *Bench) func() {
	const versions = 3
	keys := volume(b, 500_000, 2000)
	// In random order, so that the cleaner must rewrite batches and cannot just drop them.
	order := rand.New(rand.NewPCG(2, 2)).Perm(versions * keys)
	events := b.writeEvents(len(order), func(line int) string { return fmt.Sprint("key-", order[line]%keys) })
	extra := b.writeEvents(1, func(int) string { return "key-0" })

	// Only for this workload, because a cleaner that looks for work so often costs CPU time.
	const backoff = "log.cleaner.backoff.ms"
	b.setConfig(kmsg.ConfigResourceTypeBroker, "", backoff, "100")
	b.Cleanup(func() {
		if !b.Failed() {
			b.setConfig(kmsg.ConfigResourceTypeBroker, "", backoff, "15000")
		}
	})
	return func() {
		tp := b.topic(1, 1)
		b.sendEvents(tp, events, batch.Lz4)
		b.ends(tp, events.records)
		b.check(checkCodec(b.storedBatches(tp), batch.Lz4))
		limit := b.closeSegment(tp, extra)
		b.quiesce()
		b.throughput(goals{rate: 1, cpu: 0.4}, func() work {
			start := time.Now()
			b.setConfig(kmsg.ConfigResourceTypeTopic, tp.name, "cleanup.policy", "compact")
			b.awaitCleaned(tp, limit)
			return work{bytes: events.bytes, records: events.records, took: time.Since(start)}
		})
		left := 0
		for _, stored := range b.storedBatches(tp) {
			if stored.BaseOffset() < limit {
				left += int(stored.Count())
			}
		}
		if left != keys {
			b.Fatalf("compaction left %d records of %d keys", left, keys)
		}
		b.drop(tp)
	}
}

// closeSegment appends the extra records until the topic's only segment rolls, and returns the new one's base offset.
func (b *Bench) closeSegment(tp topic, extra eventFile) int64 {
	b.Helper()
	b.setConfig(kmsg.ConfigResourceTypeTopic, tp.name, "segment.ms", "1")
	var paths []string
	pollEvery(b.T, askEvery, patience, "a new segment", func() error {
		b.sendEvents(tp, extra, batch.Lz4)
		if paths = b.liveSegments(tp); len(paths) < 2 {
			return fmt.Errorf("%s has %v", tp.name, paths)
		}
		return nil
	})
	base, err := strconv.ParseInt(strings.TrimSuffix(filepath.Base(paths[len(paths)-1]), ".log"), 10, 64)
	b.check(err)
	return base
}

func (b *Bench) awaitCleaned(tp topic, limit int64) {
	b.Helper()
	path := filepath.Join(b.System.(oneNode).LogDirs[0], checkpoint.CleanerOffsetFile)
	pollEvery(b.T, askEvery, patience, "compaction of "+tp.name, func() error {
		offsets, err := checkpoint.ReadOffsets(vfs.OS(), path)
		if at := offsets[checkpoint.TopicPartition{Topic: tp.name}]; err == nil && at < limit {
			err = fmt.Errorf("the cleaner is at offset %d of %d", at, limit)
		}
		return err
	})
}

// setConfig changes one key of a resource.
func (b *Bench) setConfig(kind kmsg.ConfigResourceType, name, key, value string) {
	b.Helper()
	c := mustDial(b.T, b.System)
	defer c.close()
	req := &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kind, ResourceName: name,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
	}}}
	var res kmsg.IncrementalAlterConfigsResponse
	b.check(c.ask(req, &res))
	b.check(kerr.ErrorForCode(res.Resources[0].ErrorCode))
}
