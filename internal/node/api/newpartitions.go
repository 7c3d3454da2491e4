package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/software"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// awaitPartitions catches up with the controller if a client's request names an unknown partition. A client can hear of
// a new partition before this broker does, and some do not retry, or use acks=0.
func (t *Table) awaitPartitions(ctx context.Context, c *Call, req kmsg.Request) {
	findUnknown := func() []string {
		u := unknownTopics{call: c, img: t.images.Image()}
		u.checkRequest(req)
		return u.names
	}
	unknown := findUnknown()
	if len(unknown) > 0 && !alwaysRetries(c, req) {
		t.waits.awaitTopics(ctx, kmsg.Key(req.Key()), unknown, findUnknown)
	}
}

// alwaysRetries recognizes followers and Weir's nodes. A wait would hold up the many clients that they serve.
func alwaysRetries(c *Call, req kmsg.Request) bool {
	if fetch, ok := req.(*kmsg.FetchRequest); ok && asksAsFollower(fetch) {
		return true
	}
	return c.Conn.Quirks().Has(software.IsNode)
}

// unknownTopics collects the topics in which a request names a partition that may be newer than the image.
type unknownTopics struct {
	call  *Call
	img   *image.Image
	names []string // or ids, depending on the request's version
}

// checkRequest knows the APIs in which a broker refuses an unknown partition.
func (u *unknownTopics) checkRequest(r kmsg.Request) {
	switch req := r.(type) {
	case *kmsg.ProduceRequest:
		for _, t := range req.Topics {
			u.check(t.Topic, t.TopicID, len(t.Partitions), func(i int) int32 { return t.Partitions[i].Partition })
		}
	case *kmsg.FetchRequest:
		for _, t := range req.Topics {
			u.check(t.Topic, t.TopicID, len(t.Partitions), func(i int) int32 { return t.Partitions[i].Partition })
		}
	case *kmsg.ShareFetchRequest:
		for _, t := range req.Topics {
			u.check("", t.TopicID, len(t.Partitions), func(i int) int32 { return t.Partitions[i].Partition })
		}
	case *kmsg.ListOffsetsRequest:
		for _, t := range req.Topics {
			u.check(t.Topic, uuid.Zero, len(t.Partitions), func(i int) int32 { return t.Partitions[i].Partition })
		}
	case *kmsg.OffsetForLeaderEpochRequest:
		for _, t := range req.Topics {
			u.check(t.Topic, uuid.Zero, len(t.Partitions), func(i int) int32 { return t.Partitions[i].Partition })
		}
	case *kmsg.DeleteRecordsRequest:
		for _, t := range req.Topics {
			u.check(t.Topic, uuid.Zero, len(t.Partitions), func(i int) int32 { return t.Partitions[i].Partition })
		}
	case *kmsg.DescribeProducersRequest:
		for _, t := range req.Topics {
			u.check(t.Topic, uuid.Zero, len(t.Partitions), func(i int) int32 { return t.Partitions[i] })
		}
	case *kmsg.AlterReplicaLogDirsRequest:
		for _, dir := range req.Dirs {
			for _, t := range dir.Topics {
				u.check(t.Topic, uuid.Zero, len(t.Partitions), func(i int) int32 { return t.Partitions[i] })
			}
		}
	default:
		u.checkCoordinatorRequest(r)
	}
}

func (u *unknownTopics) checkCoordinatorRequest(r kmsg.Request) {
	switch req := r.(type) {
	case *kmsg.AddPartitionsToTxnRequest:
		for _, t := range req.Topics {
			u.check(t.Topic, uuid.Zero, len(t.Partitions), func(i int) int32 { return t.Partitions[i] })
		}
	case *kmsg.OffsetCommitRequest:
		for _, t := range req.Topics {
			u.check(t.Topic, t.TopicID, len(t.Partitions), func(i int) int32 { return t.Partitions[i].Partition })
		}
	case *kmsg.TxnOffsetCommitRequest:
		for _, t := range req.Topics {
			u.check(t.Topic, t.TopicID, len(t.Partitions), func(i int) int32 { return t.Partitions[i].Partition })
		}
	case *kmsg.OffsetDeleteRequest:
		for _, t := range req.Topics {
			u.check(t.Topic, uuid.Zero, len(t.Partitions), func(i int) int32 { return t.Partitions[i].Partition })
		}
	case *kmsg.AlterShareGroupOffsetsRequest:
		for _, t := range req.Topics {
			u.check(t.Topic, uuid.Zero, len(t.Partitions), func(i int) int32 { return t.Partitions[i].Partition })
		}
	case *kmsg.OffsetFetchRequest:
		for _, group := range req.Groups {
			for _, t := range group.Topics { // only an unknown id is an error
				u.check("", t.TopicID, len(t.Partitions), func(i int) int32 { return t.Partitions[i] })
			}
		}
	}
}

// check takes one topic of a request, which has a name or an id.
func (u *unknownTopics) check(name string, id [16]byte, count int, partitionAt func(int) int32) {
	byID := id != uuid.Zero
	t, err := named(u.img, byID, &name, &id)
	known := err == nil
	for i := 0; known && i < count; i++ {
		known = int(partitionAt(i)) < t.NumPartitions()
	}
	switch {
	case known, len(u.names) == maxMisses:
	case byID:
		u.names = append(u.names, uuid.UUID(id).String())
	case validTopicName(name) && u.call.seesTopic(name): // or the wait would reveal whether a hidden topic exists
		u.names = append(u.names, name)
	}
}
