package clients

import (
	"context"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"weir/internal/common/protocol/batch"
)

const feedTopic = "feed"

// startFeed writes the consumers' topic. It offers each record to every broker, so that no producer's timeout adds to
// their pauses. options let it log in.
func (m *meter) startFeed(t *testing.T, interval time.Duration, options ...kgo.Opt) {
	var work sync.WaitGroup
	t.Cleanup(work.Wait)
	options = append([]kgo.Opt{
		kgo.MaxVersions(kversion.V3_0_0()), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()),
	}, options...)
	for _, n := range m.Nodes {
		broker := n.Client(t, options...).SeedBrokers()[0]
		work.Go(func() {
			for tick := time.Tick(interval); t.Context().Err() == nil; <-tick {
				m.offerRecord(t.Context(), broker)
			}
		})
	}
}

func (m *meter) offerRecord(ctx context.Context, broker *kgo.Broker) {
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(time.Now().UnixMilli(), nil, strconv.AppendInt(nil, time.Now().UnixMicro(), 10), nil)
	offer, records := kmsg.ProduceRequestTopic{Topic: feedTopic}, b.Build()
	for p := range m.partitionCount {
		offer.Partitions = append(offer.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: records})
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	request := &kmsg.ProduceRequest{Topics: []kmsg.ProduceRequestTopic{offer}}
	_, _ = broker.Request(ctx, request) // a failure shows as a pause
}
