package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

const (
	// minCensusIDs spares small topics the sample.
	minCensusIDs = 100
	// censusSample is about how many producers of a topic are sampled.
	censusSample = 2000
)

// ReportProducers returns a function that describes a topic's producers on the broker self. Like DescribeProducers, it
// needs READ on the topic, and otherwise returns nil.
func (c *Call) ReportProducers(img *image.Image, replicas Replicas, self int32) func(*image.Topic) any {
	return func(t *image.Topic) any {
		isAllowed := c.permits(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, t.Name)
		if !isAllowed || c.Header.Version < longValuesVersion {
			return nil
		}
		return reportProducers(img, replicas, self, t)
	}
}

func reportProducers(img *image.Image, replicas Replicas, self int32, t *image.Topic) (report producer.Report) {
	var led []*storage.Producers
	ids := 0
	for id, p := range t.Partitions() {
		replica, err := find(img, replicas, t, id)
		if err != nil {
			continue // it is missing from Known, so DescribeProducers tells the client why
		}
		producers := replica.Log().Producers()
		if open, err := producers.OpenTransactions(); err == nil {
			report.AddOpen(id, open)
		}
		if p.Leader == self {
			led = append(led, producers)
			ids += producers.Count()
		}
	}
	if ids < minCensusIDs {
		report.Census.IDs = ids
		return report
	}
	seen := map[int64]bool{}
	for _, producers := range led {
		report.Census.Add(producers.TakeCensus(censusSample/len(led)+1, seen))
	}
	return report
}
