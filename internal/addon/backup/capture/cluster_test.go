package capture

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
)

const producerID = 7

// fakeTopic has one partition, led by broker 1, and one record in each batch.
type fakeTopic struct {
	id         uuid.UUID
	epoch      int32
	start, end int64
	batches    []batch.Batch
	configs    map[string]string
	openAt     int64 // the first offset of the open transaction, or -1
	committed  int64 // by the one group, or -1
	fetchCode  int16
	hasMoved   bool // to broker 2
}

// write appends a record for each letter. A "t" is transactional, and a "T" its marker.
func (t *fakeTopic) write(letters string) {
	for _, letter := range []byte(letters) {
		o := batch.NewOptions()
		o.BaseOffset = t.end
		o.LeaderEpoch = t.epoch
		o.ProducerID = producerID
		o.Control = letter == 'T'
		o.Transactional = letter == 't' || o.Control
		if o.Control {
			t.openAt = -1
		} else if o.Transactional && t.openAt < 0 {
			t.openAt = t.end
		}
		b := batch.NewBuilder(o)
		b.Append(1, []byte{0, 0, 0, 1}, []byte{letter}, nil)
		t.batches = append(t.batches, b.Build())
		t.end++
	}
}

func (t *fakeTopic) remove(from, to int64) {
	t.batches = slices.DeleteFunc(t.batches, func(b batch.Batch) bool {
		return from <= b.BaseOffset() && b.BaseOffset() < to
	})
}

// fakeCluster has two brokers.
type fakeCluster struct {
	mu       sync.Mutex
	topics   map[string]*fakeTopic
	txnState string // empty if the producer is not listed
	isOld    bool   // it cannot list transactions
	calls    map[kmsg.Key]int
	// after sees each response, and may change it or the cluster.
	after func(broker string, res kmsg.Response)
}

type fakeConn struct {
	*fakeCluster
	address string
}

func (c *fakeCluster) dial(_ context.Context, to source.Endpoint) (source.Conn, error) {
	return fakeConn{c, to.Address}, nil
}

func (fakeConn) Close() {}

func (c fakeConn) MaxVersion(key kmsg.Key) int16 {
	if c.isOld && key == kmsg.ListTransactions {
		return -1
	}
	return key.Request().MaxVersion()
}

func (c fakeConn) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls[kmsg.Key(req.Key())]++
	res := req.ResponseKind()
	res.SetVersion(req.MaxVersion())
	switch req := req.(type) {
	case *kmsg.MetadataRequest:
		c.describe(req, res.(*kmsg.MetadataResponse))
	case *kmsg.ListOffsetsRequest:
		c.listOffsets(req, res.(*kmsg.ListOffsetsResponse))
	case *kmsg.FetchRequest:
		c.fetch(req, res.(*kmsg.FetchResponse))
	case *kmsg.DescribeConfigsRequest:
		c.describeConfigs(req, res.(*kmsg.DescribeConfigsResponse))
	case *kmsg.OffsetForLeaderEpochRequest:
		c.findEpoch(req.Topics[0], res.(*kmsg.OffsetForLeaderEpochResponse))
	default:
		c.fillListing(res)
	}
	if c.after != nil {
		c.after(c.address, res)
	}
	return res, ctx.Err()
}

func (c *fakeCluster) describe(req *kmsg.MetadataRequest, res *kmsg.MetadataResponse) {
	res.ClusterID = new("cluster")
	for _, id := range []int32{1, 2} {
		res.Brokers = append(res.Brokers, kmsg.MetadataResponseBroker{NodeID: id, Host: fmt.Sprint("b", id), Port: 1})
	}
	for _, asked := range req.Topics {
		row := kmsg.MetadataResponseTopic{Topic: asked.Topic, ErrorCode: kerr.UnknownTopicOrPartition.Code}
		res.Topics = append(res.Topics, row)
	}
	if req.Topics != nil {
		return
	}
	for name, t := range c.topics {
		parts := []kmsg.MetadataResponseTopicPartition{{Leader: 1, LeaderEpoch: t.epoch}}
		if t.hasMoved {
			parts[0].Leader = 2
		}
		parts[0].Replicas = []int32{1, 2}
		parts[0].ISR = []int32{parts[0].Leader}
		res.Topics = append(res.Topics, kmsg.MetadataResponseTopic{Topic: &name, TopicID: t.id, Partitions: parts})
	}
}

func (c *fakeCluster) listOffsets(req *kmsg.ListOffsetsRequest, res *kmsg.ListOffsetsResponse) {
	for _, asked := range req.Topics {
		rows := make([]kmsg.ListOffsetsResponseTopicPartition, 1)
		switch t := c.topics[asked.Topic]; {
		case t == nil:
			rows[0].ErrorCode = kerr.UnknownTopicOrPartition.Code
		case asked.Partitions[0].Timestamp == -2:
			rows[0].Offset = t.start
		case req.IsolationLevel == 1 && t.openAt >= 0:
			rows[0].Offset = t.openAt
		default:
			rows[0].Offset = t.end
		}
		res.Topics = append(res.Topics, kmsg.ListOffsetsResponseTopic{Topic: asked.Topic, Partitions: rows})
	}
}

func (c *fakeCluster) fetch(req *kmsg.FetchRequest, res *kmsg.FetchResponse) {
	total := 0
	for _, asked := range req.Topics {
		row := kmsg.NewFetchResponseTopicPartition()
		q := asked.Partitions[0]
		switch t := c.topics[asked.Topic]; {
		case t == nil || t.id != asked.TopicID:
			row.ErrorCode = kerr.UnknownTopicID.Code
		case t.fetchCode != 0:
			row.ErrorCode = t.fetchCode
		case q.CurrentLeaderEpoch != t.epoch:
			row.ErrorCode = kerr.FencedLeaderEpoch.Code
		case q.FetchOffset < t.start || q.FetchOffset > t.end:
			row.ErrorCode = kerr.OffsetOutOfRange.Code
		default:
			row.HighWatermark = t.end
			for _, b := range t.batches {
				if b.BaseOffset() >= q.FetchOffset && (total == 0 || total+len(b) <= int(req.MaxBytes)) {
					row.RecordBatches = append(row.RecordBatches, b...)
					total += len(b)
				}
			}
		}
		res.Topics = append(res.Topics, kmsg.FetchResponseTopic{TopicID: asked.TopicID, Partitions: []fetchRow{row}})
	}
}

func (c *fakeCluster) describeConfigs(req *kmsg.DescribeConfigsRequest, res *kmsg.DescribeConfigsResponse) {
	for _, asked := range req.Resources {
		row := kmsg.DescribeConfigsResponseResource{ResourceName: asked.ResourceName}
		if t := c.topics[asked.ResourceName]; t != nil {
			for key, value := range t.configs {
				entry := configRow{Name: key, Value: &value, Source: kmsg.ConfigSourceDynamicTopicConfig}
				row.Configs = append(row.Configs, entry)
			}
		}
		res.Resources = append(res.Resources, row)
	}
}

func (c *fakeCluster) findEpoch(asked kmsg.OffsetForLeaderEpochRequestTopic, res *kmsg.OffsetForLeaderEpochResponse) {
	t := c.topics[asked.Topic]
	epoch := asked.Partitions[0].LeaderEpoch
	rows := []kmsg.OffsetForLeaderEpochResponseTopicPartition{{LeaderEpoch: epoch, EndOffset: t.end}}
	for _, b := range t.batches {
		if b.LeaderEpoch() > epoch {
			rows[0].EndOffset = min(rows[0].EndOffset, b.BaseOffset())
		}
	}
	res.Topics = []kmsg.OffsetForLeaderEpochResponseTopic{{Partitions: rows}}
}

func (c *fakeCluster) fillListing(res kmsg.Response) {
	switch res := res.(type) {
	case *kmsg.ListGroupsResponse:
		res.Groups = []kmsg.ListGroupsResponseGroup{{Group: "g"}}
	case *kmsg.FindCoordinatorResponse:
		res.NodeID = 1
	case *kmsg.OffsetFetchResponse:
		g := kmsg.OffsetFetchResponseGroup{Group: "g"}
		for name, t := range c.topics {
			rows := []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: t.committed}}
			g.Topics = append(g.Topics, kmsg.OffsetFetchResponseGroupTopic{Topic: name, Partitions: rows})
		}
		res.Groups = append(res.Groups, g)
	case *kmsg.ListTransactionsResponse:
		row := kmsg.ListTransactionsResponseTransactionState{ProducerID: producerID, TransactionState: c.txnState}
		if c.txnState != "" {
			res.TransactionStates = append(res.TransactionStates, row)
		}
	case *kmsg.DescribeProducersResponse:
		for name, t := range c.topics {
			producers := []producerState{{ProducerID: producerID, CurrentTxnStartOffset: t.openAt}}
			rows := []kmsg.DescribeProducersResponseTopicPartition{{ActiveProducers: producers}}
			res.Topics = append(res.Topics, kmsg.DescribeProducersResponseTopic{Topic: name, Partitions: rows})
		}
	case *kmsg.DescribeLogDirsResponse:
		var dir kmsg.DescribeLogDirsResponseDir
		for name, t := range c.topics {
			rows := []kmsg.DescribeLogDirsResponseDirTopicPartition{{Size: int64(len(slices.Concat(t.batches...)))}}
			dir.Topics = append(dir.Topics, kmsg.DescribeLogDirsResponseDirTopic{Topic: name, Partitions: rows})
		}
		res.Dirs = append(res.Dirs, dir)
	case *kmsg.DescribeDelegationTokenResponse:
		res.ErrorCode = kerr.DelegationTokenAuthDisabled.Code
	}
}
