package quota

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/wire"
	"weir/test/harness/testnode"
)

// client is one connection. It ignores throttle times, so any delay is the server's doing.
type client struct {
	t      *testing.T
	conn   net.Conn
	format *kmsg.RequestFormatter
}

func dial(t *testing.T, addr, clientID string) *client {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return &client{t: t, conn: conn, format: kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID))}
}

func (c *client) write(req kmsg.Request) error {
	_, err := c.conn.Write(c.format.AppendRequest(nil, req, 1))
	return err
}

func (c *client) read(req kmsg.Request, limit time.Duration) (kmsg.Response, error) {
	if err := c.conn.SetReadDeadline(time.Now().Add(limit)); err != nil {
		return nil, err
	}
	var size [4]byte
	if _, err := io.ReadFull(c.conn, size[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(c.conn, frame); err != nil {
		return nil, err
	}
	_, body, err := wire.ParseResponseHeader(frame, req.Key(), req.GetVersion())
	if err != nil {
		return nil, err
	}
	res := req.ResponseKind()
	return res, res.ReadFrom(body)
}

func (c *client) send(req kmsg.Request) {
	c.t.Helper()
	if err := c.write(req); err != nil {
		c.t.Fatal(err)
	}
}

func (c *client) receive(req kmsg.Request) kmsg.Response {
	c.t.Helper()
	res, err := c.read(req, testnode.Patience)
	if err != nil {
		c.t.Fatalf("%s: %v", wire.Name(req.Key()), err)
	}
	return res
}

func (c *client) do(req kmsg.Request) kmsg.Response {
	c.t.Helper()
	c.send(req)
	return c.receive(req)
}

// muted reports whether the server leaves a further request unanswered for a moment.
func (c *client) muted() bool {
	c.t.Helper()
	req := metadataRequest()
	c.send(req)
	_, err := c.read(req, 200*time.Millisecond)
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout()
}

func throttleOf(res kmsg.Response) time.Duration {
	ms, _ := res.(kmsg.ThrottleResponse).Throttle()
	return time.Duration(ms) * time.Millisecond
}

// entity maps entity types to names; nil is the default.
type entity map[string]*string

func clientID(id string) entity { return entity{"client-id": &id} }

// setQuota returns when the node enforces the quota. A value of 0 removes it.
func setQuota(t *testing.T, addr string, e entity, key string, value float64) {
	t.Helper()
	c := dial(t, addr, "")
	c.alterQuota(e, key, value)
	// Kafka describes a quota just before it enforces it, but not after it has begun with the next change.
	c.alterQuota(clientID("barrier"), "producer_byte_rate", float64(time.Now().UnixMicro()))
}

func (c *client) alterQuota(e entity, key string, value float64) {
	c.t.Helper()
	entry := kmsg.AlterClientQuotasRequestEntry{Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: key, Value: value, Remove: value == 0}}}
	describe := &kmsg.DescribeClientQuotasRequest{Version: 1, Strict: true}
	for kind, name := range e {
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: name})
		part := kmsg.DescribeClientQuotasRequestComponent{EntityType: kind, Match: name}
		if name == nil {
			part.MatchType = kmsg.QuotasMatchTypeDefault
		}
		describe.Components = append(describe.Components, part)
	}
	res := c.do(&kmsg.AlterClientQuotasRequest{Version: 1, Entries: []kmsg.AlterClientQuotasRequestEntry{entry}})
	c.check(res.(*kmsg.AlterClientQuotasResponse).Entries[0].ErrorCode)
	testnode.Until(c.t, testnode.Patience, "the quota is described", func() error {
		got := 0.0
		for _, entry := range c.do(describe).(*kmsg.DescribeClientQuotasResponse).Entries {
			for _, v := range entry.Values {
				if v.Key == key {
					got = v.Value
				}
			}
		}
		if got != value {
			return fmt.Errorf("%s is %v", key, got)
		}
		return nil
	})
}

func (c *client) check(code int16) {
	c.t.Helper()
	if err := kerr.ErrorForCode(code); err != nil {
		c.t.Fatal(err)
	}
}

// newTopic creates a topic whose partitions each hold so many batches of size bytes.
func newTopic(t *testing.T, addr, topic string, partitions int32, batches, size int) {
	t.Helper()
	c := dial(t, addr, "")
	c.check(c.do(createRequest(7, topic, partitions)).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
	for p := range partitions {
		req := produceRequest(topic, 1, size)
		req.Topics[0].Partitions[0].Partition = p
		for range batches {
			testnode.Until(t, testnode.Patience, "the partition accepts records", func() error {
				return kerr.ErrorForCode(c.do(req).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
			})
		}
	}
}

func (c *client) endOffset(topic string) int64 {
	c.t.Helper()
	part := kmsg.NewListOffsetsRequestTopicPartition()
	part.Timestamp = -1
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version, req.Topics = 7, []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{part}}}
	row := c.do(req).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
	c.check(row.ErrorCode)
	return row.Offset
}

// produceRequest has one record of size bytes.
func produceRequest(topic string, acks int16, size int) *kmsg.ProduceRequest {
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(time.Now().UnixMilli(), nil, make([]byte, size), nil)
	return &kmsg.ProduceRequest{Version: 11, Acks: acks, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}}},
	}}
}

// fetchRequest starts a session and asks for one batch; offsets has an entry for each partition.
func fetchRequest(topic string, offsets ...int64) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.ReplicaID, req.MaxBytes, req.SessionEpoch = 12, -1, 1, 0
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic}}
	for p, offset := range offsets {
		part := kmsg.NewFetchRequestTopicPartition()
		part.Partition, part.FetchOffset, part.PartitionMaxBytes = int32(p), offset, 50<<20
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, part)
	}
	return req
}

func recordBytes(res *kmsg.FetchResponse) (n int) {
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			n += len(p.RecordBatches)
		}
	}
	return n
}

func createRequest(version int16, topic string, partitions int32) *kmsg.CreateTopicsRequest {
	return &kmsg.CreateTopicsRequest{Version: version, TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: topic, NumPartitions: partitions, ReplicationFactor: 1},
	}}
}

func growRequest(version int16, topic string, partitions int32) *kmsg.CreatePartitionsRequest {
	return &kmsg.CreatePartitionsRequest{Version: version, TimeoutMillis: 30_000, Topics: []kmsg.CreatePartitionsRequestTopic{
		{Topic: topic, Count: partitions},
	}}
}

func deleteRequest(version int16, topic string) *kmsg.DeleteTopicsRequest {
	return &kmsg.DeleteTopicsRequest{
		Version: version, TimeoutMillis: 30_000, TopicNames: []string{topic}, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &topic}},
	}
}

// mutationResult returns the error code and message of a response's only topic.
func mutationResult(res kmsg.Response) (int16, *string) {
	switch r := res.(type) {
	case *kmsg.CreateTopicsResponse:
		return r.Topics[0].ErrorCode, r.Topics[0].ErrorMessage
	case *kmsg.CreatePartitionsResponse:
		return r.Topics[0].ErrorCode, r.Topics[0].ErrorMessage
	}
	row := res.(*kmsg.DeleteTopicsResponse).Topics[0]
	return row.ErrorCode, row.ErrorMessage
}

// metadataRequest creates the topics that it names.
func metadataRequest(topics ...string) *kmsg.MetadataRequest {
	req := &kmsg.MetadataRequest{Version: 12, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{}}
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	return req
}
