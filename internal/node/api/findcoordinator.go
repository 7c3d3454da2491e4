package api

import (
	"context"
	"log/slog"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/metadata/standing"
)

// Kinds of coordinators, as FindCoordinator numbers them.
const (
	groupCoordinator int8 = 0
	txnCoordinator   int8 = 1
	shareCoordinator int8 = 2
)

// FindCoordinator tells which broker coordinates a group (API key 10), versions 0–6.
//
//	v1  the kind of coordinator, and an error message
//	v4  several keys at once (KIP-699)
//	v6  share coordinators (KIP-932)
//
// The topic that a coordinator keeps its state in is created by the first request;
// until it has leaders the answer is COORDINATOR_NOT_AVAILABLE.
type FindCoordinator struct {
	Clock        clock.Clock
	Images       Images
	Controller   Controller
	Groups, Txns Coordinated
	Shares       Coordinated
	Logger       *slog.Logger
	FencedItself func(*image.Broker) bool // see DescribeCluster
	CutOff       CutOff
}

// Coordinated is one kind of coordinator.
type Coordinated struct {
	// Keys tells which partition of the topic a key belongs to.
	Keys interface{ Partition(id string) int32 }
	// Topic is how the coordinator's topic is created.
	Topic InternalTopic
	// creating: a request to the controller is on its way.
	creating *atomic.Bool
}

// NewCoordinated makes a kind of coordinator.
func NewCoordinated(keys interface{ Partition(id string) int32 }, topic InternalTopic) Coordinated {
	return Coordinated{Keys: keys, Topic: topic, creating: new(atomic.Bool)}
}

// InternalTopic is how an internal topic is created.
type InternalTopic struct {
	Name       string
	Partitions int32
	// Replicas is the replication factor of the configuration file, 0 when it has
	// none: then min(3, live brokers).
	Replicas int16
	Configs  map[string]string
}

// defaultReplicas is how many replicas an internal topic should have.
const defaultReplicas = 3

// Key is FindCoordinator.
func (*FindCoordinator) Key() kmsg.Key { return kmsg.FindCoordinator }

// Handle looks each key up.
func (h *FindCoordinator) Handle(_ context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.FindCoordinatorRequest](r)
	res := responseTo[*kmsg.FindCoordinatorResponse](r)
	if req.Version >= 4 {
		for _, key := range req.CoordinatorKeys {
			res.Coordinators = append(res.Coordinators, h.find(c, key, req))
		}
		return reply(res)
	}
	f := h.find(c, req.CoordinatorKey, req)
	res.NodeID, res.Host, res.Port, res.ErrorCode, res.ErrorMessage = f.NodeID, f.Host, f.Port, f.ErrorCode, f.ErrorMessage
	if req.Version >= 1 && res.ErrorCode == 0 {
		none := "NONE" // Kafka's text for no error, which it tells here
		res.ErrorMessage = &none
	}
	return reply(res)
}

func (h *FindCoordinator) find(c *Call, key string, req *kmsg.FindCoordinatorRequest) kmsg.FindCoordinatorResponseCoordinator {
	f := kmsg.NewFindCoordinatorResponseCoordinator()
	none := ""
	f.Key, f.NodeID, f.Port, f.ErrorMessage = key, -1, -1, &none
	fail := func(err *kerr.Error, text string) kmsg.FindCoordinatorResponseCoordinator {
		f.ErrorCode, f.ErrorMessage = err.Code, &text
		return f
	}
	// From v4 on some errors are told by their code alone.
	notAvailable, share := "", ""
	if req.Version < 4 {
		notAvailable, share = kerr.CoordinatorNotAvailable.Description, kerr.InvalidRequest.Description
	}
	of := h.Groups
	switch kind := req.CoordinatorType; {
	case kind == groupCoordinator:
	case kind == txnCoordinator:
		of = h.Txns
	case kind == shareCoordinator:
		k, ok := parseShareKey(key)
		if !ok || req.Version < 6 {
			return fail(kerr.InvalidRequest, share)
		}
		of, key = h.Shares, k.String()
	default:
		return fail(kerr.InvalidRequest, kerr.InvalidRequest.Description)
	}
	img := h.Images.Image()
	t, ok := img.Topic(of.Topic.Name)
	if !ok {
		of.CreateTopic(h.Clock, h.Images, c.logging(h.Controller), h.Logger)
		return fail(kerr.CoordinatorNotAvailable, notAvailable)
	}
	p, ok := t.Partition(of.Keys.Partition(key))
	if !ok {
		return fail(kerr.CoordinatorNotAvailable, notAvailable)
	}
	b, ok := img.Broker(p.Leader)
	hasFencedItself := ok && h.FencedItself != nil && h.FencedItself(b)
	if hasFencedItself || h.CutOff.mayHaveLost(img, p) {
		// This broker cannot see the election. Without a coordinator, kafka-go would lose its place in a group.
		if next := standing.NextLeader(img, p); next != image.NoLeader {
			b, ok = img.Broker(next)
		}
	}
	if !ok || b.Fenced {
		return fail(kerr.CoordinatorNotAvailable, notAvailable)
	}
	e, ok := b.Endpoint(c.Conn.Listener())
	if !ok {
		return fail(kerr.CoordinatorNotAvailable, notAvailable)
	}
	f.NodeID, f.Host, f.Port = b.ID, e.Host, int32(e.Port)
	return f
}

// parseShareKey parses "group:topic id:partition". The group id may contain colons.
func parseShareKey(key string) (sharestate.Key, bool) {
	rest, number, ok := cutLast(key, ":")
	group, id, more := cutLast(rest, ":")
	partition, numberErr := strconv.ParseInt(number, 10, 32)
	topic, idErr := uuid.Parse(id)
	return sharestate.Key{Group: group, Topic: topic, Partition: int32(partition)}, ok && more && group != "" && numberErr == nil && idErr == nil
}

// cutLast cuts s around the last sep.
func cutLast(s, sep string) (before, after string, found bool) {
	i := strings.LastIndex(s, sep)
	if i < 0 {
		return s, "", false
	}
	return s[:i], s[i+len(sep):], true
}

// CreateTopic asks the controller for the topic. The client asks again, and is not
// made to wait here: it may name several keys.
func (of Coordinated) CreateTopic(c clock.Clock, images Images, controller Controller, logger *slog.Logger) {
	if !of.creating.CompareAndSwap(false, true) {
		return
	}
	clock.Go(c, func() {
		defer of.creating.Store(false)
		ctx, cancel := clock.WithTimeout(context.Background(), c, changeTimeout)
		defer cancel()
		res, err := controller.Do(ctx, of.Topic.request(images.Image()))
		if err != nil {
			notice.Report(logger, notice.InternalTopicMissing, of.Topic.Name, "err", err)
			return
		}
		for _, t := range res.(*kmsg.CreateTopicsResponse).Topics {
			if t.ErrorCode != 0 && t.ErrorCode != kerr.TopicAlreadyExists.Code {
				text := ""
				if t.ErrorMessage != nil {
					text = *t.ErrorMessage
				}
				notice.Report(logger, notice.InternalTopicMissing, of.Topic.Name, "err", kerr.ErrorForCode(t.ErrorCode), "message", text)
			}
		}
		exists := func(i *image.Image) bool { _, ok := i.Topic(of.Topic.Name); return ok }
		if exists(images.WaitFor(ctx, exists)) {
			notice.Forget(logger, notice.InternalTopicMissing, of.Topic.Name)
		}
	})
}

func (t *InternalTopic) request(img *image.Image) *kmsg.CreateTopicsRequest {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = req.MaxVersion()
	req.TimeoutMillis = int32(changeTimeout.Milliseconds())
	one := kmsg.NewCreateTopicsRequestTopic()
	one.Topic, one.NumPartitions, one.ReplicationFactor = t.Name, t.Partitions, t.Replicas
	if t.Replicas == 0 {
		for b := range img.Brokers() {
			if b.Active() && one.ReplicationFactor < defaultReplicas {
				one.ReplicationFactor++
			}
		}
		one.ReplicationFactor = max(one.ReplicationFactor, 1, int16(racks.InternalReplicas(img)))
	}
	for k, v := range t.Configs {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = k, &v
		one.Configs = append(one.Configs, c)
	}
	req.Topics = append(req.Topics, one)
	return req
}
