package api

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/share"
	"weir/internal/node/share/delivery"
)

// SharePartitions is what ShareFetch and ShareAcknowledge have in common.
type SharePartitions struct {
	Images   Images
	Replicas Replicas
	Shares   *delivery.Manager
}

// shareDelivery is what members of share groups send to the leaders of partitions.
func (n *Node) shareDelivery() []Handler {
	common := SharePartitions{Images: n.Images, Replicas: n.Replicas, Shares: n.Delivery}
	return []Handler{&ShareFetch{SharePartitions: common, Clock: n.Clock, MaxBytes: n.FetchMaxBytes}, &ShareAcknowledge{common}}
}

const maxShareMemberID = 36

func (h *SharePartitions) check(group, member *string) error {
	switch {
	case h.Images.Image().Features().Level(image.FeatureShare) == 0:
		return kerr.UnsupportedVersion
	case group == nil, member == nil, *member == "", len(*member) > maxShareMemberID:
		return kerr.InvalidRequest
	}
	return nil
}

func (*SharePartitions) authorize(c *Call, group *string) error {
	if group == nil {
		return kerr.InvalidRequest
	}
	return c.checkGroup(kmsg.ACLOperationRead, *group)
}

// shareExchange is one request and the rows of its response.
type shareExchange struct {
	h       *SharePartitions
	c       *Call
	rows    []*shareRow
	byID    map[image.PartitionID]*shareRow
	access  map[uuid.UUID]error // of the topics that have been checked
	leaders map[int32]struct{}
}

type shareRow struct {
	id      image.PartitionID
	acks    []share.Ack
	receipt delivery.Receipt
	ackErr  error
	fetched *delivery.Row // nil if the row is only for acknowledgements
}

func (h *SharePartitions) begin(c *Call) *shareExchange {
	return &shareExchange{h: h, c: c, byID: map[image.PartitionID]*shareRow{}}
}

// row returns a partition's row. A partition that a request names twice has one, so its acknowledgements are checked together.
func (x *shareExchange) row(id image.PartitionID) *shareRow {
	row := x.byID[id]
	if row == nil {
		row = &shareRow{id: id}
		x.byID[id], x.rows = row, append(x.rows, row)
	}
	return row
}

// byTopic groups the rows, in the order in which they were added.
func (x *shareExchange) byTopic() (topics [][]*shareRow) {
	index := map[uuid.UUID]int{}
	for _, row := range x.rows {
		i, ok := index[row.id.Topic]
		if !ok {
			i, topics = len(topics), append(topics, nil)
			index[row.id.Topic] = i
		}
		topics[i] = append(topics[i], row)
	}
	return topics
}

// checkAccess refuses a partition that does not exist or that the client may not read.
func (x *shareExchange) checkAccess(id image.PartitionID) error {
	t, ok := x.h.Images.Image().TopicByID(id.Topic)
	if !ok {
		return kerr.UnknownTopicID
	}
	if x.c.authorizer != nil {
		if x.access == nil {
			x.access = map[uuid.UUID]error{}
		}
		if _, checked := x.access[t.ID]; !checked {
			x.access[t.ID] = x.c.checkTopic(kmsg.ACLOperationRead, t.Name)
		}
		if err := x.access[t.ID]; err != nil {
			return err
		}
	}
	if _, ok := t.Partition(id.Partition); !ok {
		return errUnknownPartition
	}
	return nil
}

// resolve returns the replica of a partition that the client may read and that this broker leads.
func (x *shareExchange) resolve(id image.PartitionID) (*partition.Replica, error) {
	if err := x.checkAccess(id); err != nil {
		return nil, err
	}
	r, err := x.h.Replicas.Replica(id.Topic, id.Partition)
	if err != nil {
		return nil, err
	}
	return r, r.CheckEpoch(partition.None)
}

// acknowledge applies the acknowledgements of all rows and waits until they are stored. With final it closes the session.
func (x *shareExchange) acknowledge(ctx context.Context, s *delivery.Session, renewal, final bool) {
	for _, row := range x.rows {
		if row.ackErr = share.Validate(row.acks, renewal); row.ackErr != nil {
			continue
		}
		if _, row.ackErr = x.resolve(row.id); row.ackErr == nil {
			row.receipt, row.ackErr = s.Acknowledge(row.id, row.acks)
		}
	}
	if final {
		s.Close()
	}
	for _, row := range x.rows {
		if row.ackErr == nil {
			row.ackErr = row.receipt.Wait(ctx)
		}
	}
}

// leaderHint returns a partition's leader if one of its error codes sends the client there, and notes that its address is needed.
func (x *shareExchange) leaderHint(id image.PartitionID, codes ...int16) (leader, epoch int32) {
	if !slices.Contains(codes, kerr.NotLeaderForPartition.Code) && !slices.Contains(codes, kerr.FencedLeaderEpoch.Code) {
		return 0, 0
	}
	leader, epoch = partition.None, partition.None
	if p := x.h.Images.Image().Partition(id); p != nil {
		leader, epoch = p.Leader, p.LeaderEpoch
	}
	// A replica takes its role just before the image is published.
	if r, err := x.h.Replicas.Replica(id.Topic, id.Partition); err == nil {
		if s := r.Status(); s.LeaderEpoch > epoch {
			leader, epoch = s.Leader, s.LeaderEpoch
		}
	}
	if x.leaders == nil {
		x.leaders = map[int32]struct{}{}
	}
	x.leaders[leader] = struct{}{}
	return leader, epoch
}

// shareError returns the code and message of a row.
func shareError(err error) (int16, *string) {
	if err == nil {
		return 0, nil
	}
	if e, ok := errors.AsType[*share.Error](err); ok {
		return e.Kind.Code, &e.Text
	}
	return code(err), nil
}
