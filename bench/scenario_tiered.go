package bench

import "fmt"

// earliestLocal is the timestamp of ListOffsets for the local log start.
const earliestLocal = -4

// tieredRead reads a partition that only the store holds.
func tieredRead(b *Bench) func() {
	tp, localStarts := b.fillTiered(amount[int64](b, gb, 8<<20), amount[int64](b, 128<<20, 9<<20))
	b.bucket.delay.Store(int64(amount(b, storeDelay, 0)))
	return func() {
		before := b.bucket.sent.Load()
		b.measureRead(tp, 1, localStarts, fetchBytes)
		downloaded := float64(b.bucket.sent.Load() - before)
		b.put(figure{Name: "Downloaded for each byte read", Unit: "bytes", Neutral: true}, downloaded/float64(sum(localStarts)<<10))
	}
}

// startTiered starts three nodes and their object store.
func (b *Bench) startTiered() {
	b.bucket = startBucket(b.T)
	b.startTrio(map[string]string{
		"weir.remote.storage.url":                  "s3://bench/?region=us-east-1&endpoint=" + b.bucket.url,
		"rsm.config.storage.aws.access.key.id":     "unchecked",
		"rsm.config.storage.aws.secret.access.key": "unchecked",
		// These only shorten the preparation.
		"remote.log.manager.task.interval.ms": "200",
		"log.retention.check.interval.ms":     "500",
	})
}

// fillTiered writes a partition until so many bytes are only in the store, and returns its local start.
// It lets the uploads keep up, so that the replicas need little disk space.
func (b *Bench) fillTiered(bytes, segmentBytes int64) (topic, []int64) {
	tp := b.topic(1, members, "remote.storage.enable=true", "local.retention.bytes=1", fmt.Sprint("segment.bytes=", segmentBytes))
	ps := newProducers(b.T, tp, load{valueBytes: 1 << 10, batchBytes: 100 << 10, acks: -1}, 1)
	defer ps.close()
	var records int64
	var starts []int64
	for sum(starts)<<10 < bytes {
		records += ps.run(b.T, segmentBytes+segmentBytes/50).records
		pollEvery(b.T, 5*askEvery, clusterLimit, "closed segments leave the disks", func() (err error) {
			if starts, err = tp.offsets(earliestLocal); err == nil && (records-sum(starts))<<10 > segmentBytes {
				err = fmt.Errorf("%d of %d records are local", records-sum(starts), records)
			}
			return err
		})
	}
	return tp, starts
}
