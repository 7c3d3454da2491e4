package follower

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
)

const (
	// maxSmallResponse takes a few milliseconds to receive and append on a busy machine.
	maxSmallResponse = 256 << 10
	// minLargeResponses is the length of a series of large responses that shows a lasting load. One or two follow
	// any short pause of either broker.
	minLargeResponses = 3
	// maxSeriesGapMs is the longest time between two large responses of a series, if a small one lies between them.
	maxSeriesGapMs = 1000
)

// largeSeries counts the large responses that have followed each other closely.
type largeSeries struct {
	count     int
	lastMs    int64
	lastRound int64
}

// FindHeavy returns the partitions that keep making responses large, so that the others wait for them. The driver
// calls it once for each response.
func (c *Core) FindHeavy(nowMs int64, res *kmsg.FetchResponse) []image.PartitionID {
	bytes, rows := CountRecordBytes(res)
	// With a small replica.fetch.max.bytes, a partition with a backlog could otherwise never count.
	maxSmall := min(maxSmallResponse, int(c.o.PartitionMax)/4)
	// A response that is large only because the leader waited for min bytes shows no load.
	maxSmall = max(maxSmall, 2*int(c.o.MinBytes))
	if bytes <= maxSmall {
		return nil
	}
	followsDirectly := c.round == c.large.lastRound+1 // on a slow link, one response takes longer than the gap
	if !followsDirectly && nowMs-c.large.lastMs > maxSeriesGapMs {
		c.large.count = 0
	}
	c.large.count++
	c.large.lastMs, c.large.lastRound = nowMs, c.round
	if c.large.count < minLargeResponses {
		return nil
	}
	// The limit is relative, because a load that is spread over many partitions sends little for each.
	// One that makes a response large by itself counts beside any other, or it would change lanes again and again.
	maxLight := min(bytes/rows/2, maxSmall)
	var heavy []image.PartitionID
	for i := range res.Topics {
		t := &res.Topics[i]
		for j := range t.Partitions {
			if len(t.Partitions[j].RecordBatches) > maxLight {
				heavy = append(heavy, image.PartitionID{Topic: t.TopicID, Partition: t.Partitions[j].Partition})
			}
		}
	}
	return heavy
}

// CountRecordBytes returns the size of a response's records, and the number of partitions that have some.
func CountRecordBytes(res *kmsg.FetchResponse) (bytes, partitions int) {
	for i := range res.Topics {
		t := &res.Topics[i]
		for j := range t.Partitions {
			if size := len(t.Partitions[j].RecordBatches); size > 0 {
				bytes += size
				partitions++
			}
		}
	}
	return bytes, partitions
}
