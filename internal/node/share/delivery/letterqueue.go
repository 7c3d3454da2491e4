package delivery

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/peer"
)

const (
	enableKey = "errors.deadletterqueue.group.enable"
	prefixKey = "errors.deadletterqueue.topic.name.prefix"
	createKey = "errors.deadletterqueue.auto.create.topics.enable"

	// toController is the node of a shipment whose queue has to be created first.
	toController int32 = -1
	// queueTimeout is how long the other node may take. The response may take twice as long.
	queueTimeout = 5 * time.Second
)

// Controller takes a request to the active controller.
type Controller interface {
	Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
}

type controllerNode struct{ Controller }

func (controllerNode) Close() {}

func (m *Manager) connect(node int32) coordinator.Node {
	if node == toController {
		return controllerNode{m.o.Controller}
	}
	return m.o.Connect(node)
}

// unusableError is a failure that lasts until somebody changes something. Its text names no topic, because not everybody who may
// see a group's notices may see its queue.
type unusableError string

func (e unusableError) Error() string { return string(e) }

var errQueueCreated = errors.New("the topic is being created")

// target is the partition of a dead-letter queue that a share partition writes to.
type target struct {
	node     int32
	id       image.PartitionID
	maxBytes int // of a batch
}

// findTarget checks that the group's queue may be used.
func (s *shipment) findTarget() (target, error) {
	img, broker, name := s.q.m.o.Image(), s.q.m.o.Config(), s.settings.Queue
	prefix, _ := broker.Value(prefixKey)
	if !strings.HasPrefix(name, prefix) {
		return target{}, unusableError(fmt.Sprintf("the topic's name does not begin with %q (%s)", prefix, prefixKey))
	}
	if strings.HasPrefix(name, "__") {
		return target{}, unusableError("the topic's name begins with __")
	}
	t, exists := img.Topic(name)
	if !exists {
		if create, _ := broker.Value(createKey); !config.IsTrue(create) {
			return target{}, unusableError("the topic does not exist, and " + createKey + " is false")
		}
		return target{node: toController}, nil
	}
	overrides := img.Configs(image.ResourceTopic, name)
	if !config.IsTrue(overrides[enableKey]) {
		return target{}, unusableError("the topic does not have " + enableKey + "=true")
	}
	id := image.PartitionID{Topic: t.ID, Partition: s.q.key.Partition % int32(max(t.NumPartitions(), 1))}
	p := img.Partition(id)
	if p == nil || p.Leader == image.NoLeader {
		return target{}, kerr.LeaderNotAvailable
	}
	return target{node: p.Leader, id: id, maxBytes: maxBatchBytes(broker, overrides)}, nil
}

func maxBatchBytes(broker *config.Effective, overrides map[string]string) int {
	t, _ := broker.StoredTopic(overrides) // the topic's own brokers warn of invalid values
	return int(t.MaxMessageBytes)
}

// shipAll sends the shipments that wait for one node, one after the other.
func shipAll(n coordinator.Node, waiting []*shipment) []*shipment {
	for _, s := range waiting {
		s.finish(s.ship(n))
	}
	return nil
}

// ship returns how many of the letters all in-sync replicas of the queue have.
func (s *shipment) ship(n coordinator.Node) (int, error) {
	to, err := s.findTarget() // again, because the shipment may have waited
	switch {
	case err != nil:
		return 0, err
	case to.node != s.node, !s.q.leads():
		return 0, kerr.NotLeaderForPartition
	case to.node == toController:
		return 0, s.createQueue(n)
	}
	letters, copying := s.letters, s.settings.CopyRecords
	for {
		b, err := s.build(letters, copying, to.maxBytes)
		if err != nil {
			return 0, fmt.Errorf("reading the records: %w", err)
		}
		err = s.produce(n, to, b.raw)
		s.q.m.letterCounts.add(s.q.m.o.Image(), s.q.key.Group, b.letters, err)
		// Only the queue's leader knows for certain what fits: it may have other defaults, or compress differently.
		tooLarge := isTooLarge(err, b.raw)
		switch {
		case tooLarge && b.letters > 1:
			letters = letters[:b.letters/2]
		case tooLarge && copying:
			letters, copying = letters[:1], false
		case err != nil:
			return 0, describeRefusal(err)
		default:
			if copying != s.settings.CopyRecords {
				b.omit(letters[0].Offset, causeTooLarge)
			}
			if b.omitted > 0 {
				s.q.report(notice.DeadLettersEmpty, "queue", s.settings.Queue, "offset", b.firstOmitted, "records", b.omitted, "cause", b.cause)
			}
			return b.letters, nil
		}
	}
}

// isTooLarge reports whether a batch was refused for its size. A record that is too large after decompression gives INVALID_RECORD.
func isTooLarge(err error, sent batch.Batch) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) || peer.KindOf(err) == peer.TooLarge ||
		errors.Is(err, kerr.InvalidRecord) && sent.Codec() != batch.None
}

// describeRefusal adds what to do about the errors that do not pass.
func describeRefusal(err error) error {
	kind, ok := errors.AsType[*kerr.Error](err)
	switch {
	case !ok || kind.Retriable:
		return err
	case kind == kerr.TopicAuthorizationFailed:
		return unusableError(kind.Message + ": the brokers' principal needs WRITE on the topic, and CREATE to create it")
	case kind == kerr.InvalidRecord:
		return unusableError(kind.Message + ": the topic must neither be compacted nor require a schema")
	}
	return unusableError(kind.Error())
}

func (s *shipment) request(n coordinator.Node, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := clock.WithTimeout(s.q.ctx, s.q.m.o.Clock, 2*queueTimeout)
	defer cancel()
	req.SetVersion(req.MaxVersion())
	return n.Do(ctx, req)
}

func (s *shipment) produce(n coordinator.Node, to target, records []byte) error {
	res, err := s.request(n, &kmsg.ProduceRequest{
		Acks: -1, TimeoutMillis: int32(queueTimeout.Milliseconds()),
		Topics: []kmsg.ProduceRequestTopic{{
			Topic: s.settings.Queue, TopicID: to.id.Topic,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: to.id.Partition, Records: records}},
		}},
	})
	if err != nil {
		return err
	}
	r, ok := res.(*kmsg.ProduceResponse)
	if !ok || len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return errors.New("the response lacks the partition")
	}
	return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
}

// createQueue always returns an error, because the letters are still to be sent.
func (s *shipment) createQueue(n coordinator.Node) error {
	res, err := s.request(n, &kmsg.CreateTopicsRequest{
		TimeoutMillis: int32(queueTimeout.Milliseconds()),
		Topics: []kmsg.CreateTopicsRequestTopic{{
			Topic: s.settings.Queue, NumPartitions: -1, ReplicationFactor: -1,
			Configs: []kmsg.CreateTopicsRequestTopicConfig{
				{Name: enableKey, Value: new("true")}, {Name: "message.timestamp.type", Value: new("CreateTime")},
			},
		}},
	})
	if r, ok := res.(*kmsg.CreateTopicsResponse); err == nil && ok && len(r.Topics) == 1 {
		err = kerr.ErrorForCode(r.Topics[0].ErrorCode)
	}
	if err == nil || errors.Is(err, kerr.TopicAlreadyExists) {
		return errQueueCreated
	}
	return fmt.Errorf("creating the topic: %w", describeRefusal(err))
}
