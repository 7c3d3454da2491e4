package api

import (
	"cmp"
	"context"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
	"weir/internal/node/metadata/standing"
	"weir/internal/node/replication/partition"
)

// Metadata describes brokers and topics (API key 3), versions 0–13.
//
//	v0      no topics named: all topics
//	v1      null: all, empty: none; controller, racks, internal topics
//	v2      cluster id
//	v4      the client may forbid creating topics
//	v5      offline replicas; v7 leader epochs
//	v8–v10  authorized operations
//	v10     topic ids; v12 topics asked by id
//	v13     an error of the whole answer
//
// A missing topic is created when auto.create.topics.enable says so. The response waits until the topic has leaders,
// and describes it. Kafka reports UNKNOWN_TOPIC_OR_PARTITION, which some clients do not retry. A failed creation gets
// that error, unless a rule forbids the name, and is logged. The response also waits a moment when a leader
// that it would name has just died: clients ask at once when a connection ends, and some not again for seconds
// (franz-go: five) when they are told of the leader that they know.
type Metadata struct {
	Images     Images
	Controller Controller
	Waits      *ControllerWaits
	ClusterID  string
	NodeID     int32
	Clock      clock.Clock
	Logger     *slog.Logger
	// AutoCreate is auto.create.topics.enable.
	AutoCreate bool
	// FindReserved is called only while the cluster has links. It may be nil.
	FindReserved FindReserved
	CheckMemory  CheckMemory // may be nil
	// Created is the form of topics that are created so, and Internal that of
	// internal topics that clients may ask for first.
	Created  NewTopic
	Internal []InternalTopic
	// Gone tells whether this node has found a leader's process ended, before the
	// controller has given its partitions another leader.
	Gone func(*image.Broker) bool
	// Doubted tells whether it is worth to wait for another leader: this one has
	// ended, or closed its connections to this node, a moment ago. Nil: never.
	Doubted func(*image.Broker) bool
	Moving  Moving
	Ping    Ping // may be nil

	// FailureLines bounds the warnings about topics that could not be created.
	FailureLines *loggers.Limiter

	rows rowCache
	pace pacer
}

// NewTopic is what a broker's own configuration says of topics that it creates
// for clients (KafkaConfig.originals in DefaultAutoTopicCreationManager). With -1
// the active controller's num.partitions and default.replication.factor count.
type NewTopic struct {
	Partitions int32
	Replicas   int16
}

// maxCreated is the most topics that a controller creates for one request.
const maxCreated = 10_000

// createFailureLogInterval keeps clients that retry from flooding the log.
const createFailureLogInterval = 10 * time.Second

// Key is Metadata.
func (*Metadata) Key() kmsg.Key { return kmsg.Metadata }

// Handle answers from the image.
func (m *Metadata) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.MetadataRequest](r)
	res := responseTo[*kmsg.MetadataResponse](r)
	if req.Version < 12 && slices.ContainsFunc(req.Topics, lacksNameOrHasID) {
		return reply(invalidMetadata(req, res))
	}
	missing := m.create(ctx, c, req, m.Images.Image())
	m.awaitMovingTopics(ctx, req)
	img := settled(ctx, m.Clock, m.Images, m.Doubted, func(i *image.Image) iter.Seq[*image.Topic] { return topicsOf(i, req) })
	if rows := countRows(img, req); rows >= minPacedRows {
		c.Conn.Pause(func() { m.pace.wait(rows) })
		img = m.Images.Image()
	}
	shared := m.rows.lookup(img, m.Gone)
	d := describing{img: img, listener: c.Conn.Listener(), version: req.Version, gone: shared.isGone, shared: shared}
	d.self = m.NodeID
	d.cluster(res, m.ClusterID)
	res.AuthorizedOperations = c.operationsOnCluster(req.IncludeClusterAuthorizedOperations)
	switch {
	case wantsAll(req):
		for t := range img.Topics() {
			if !c.seesTopic(t.Name) {
				continue
			}
			res.Topics = append(res.Topics, d.topic(t))
			if err := c.reserveRow(&res.Topics[len(res.Topics)-1]); err != nil {
				return wire.Fail{Err: err}
			}
		}
	default:
		for _, q := range asked(req.Topics) {
			res.Topics = append(res.Topics, d.asked(c, q, missing))
			if err := c.reserveRow(&res.Topics[len(res.Topics)-1].Partitions); err != nil {
				return wire.Fail{Err: err}
			}
		}
	}
	for i := range res.Topics {
		if t := &res.Topics[i]; t.Topic != nil && t.ErrorCode != kerr.TopicAuthorizationFailed.Code {
			t.AuthorizedOperations = c.operations(req.IncludeTopicAuthorizedOperations, topicOperations, kmsg.ACLResourceTypeTopic, *t.Topic)
		}
	}
	return reply(res)
}

func lacksNameOrHasID(t kmsg.MetadataRequestTopic) bool {
	return t.Topic == nil || t.TopicID != uuid.Zero
}

// invalidMetadata refuses every topic of a request. Versions 10 and 11 have a field for topic ids, but their response cannot
// carry the null name of an unknown id.
func invalidMetadata(req *kmsg.MetadataRequest, res *kmsg.MetadataResponse) *kmsg.MetadataResponse {
	for _, q := range req.Topics {
		t := kmsg.NewMetadataResponseTopic()
		t.Topic, t.TopicID, t.ErrorCode = cmp.Or(q.Topic, new("")), q.TopicID, kerr.InvalidRequest.Code
		res.Topics = append(res.Topics, t)
	}
	return res
}

// wantsAll tells whether a request is for every topic.
func wantsAll(req *kmsg.MetadataRequest) bool {
	return req.Topics == nil || req.Version == 0 && len(req.Topics) == 0
}

// topicsOf lists the topics of an image that a request asks for.
func topicsOf(img *image.Image, req *kmsg.MetadataRequest) iter.Seq[*image.Topic] {
	if wantsAll(req) {
		return img.Topics()
	}
	return func(yield func(*image.Topic) bool) {
		for _, q := range req.Topics {
			t, ok := img.TopicByID(uuid.UUID(q.TopicID))
			if q.Topic != nil && !ok {
				t, ok = img.Topic(*q.Topic)
			}
			if ok && !yield(t) {
				return
			}
		}
	}
}

// asked is what a request asks for: each topic once, and those named by id alone
// when there are such, as in Kafka.
func asked(topics []kmsg.MetadataRequestTopic) []*kmsg.MetadataRequestTopic {
	type key struct {
		id   uuid.UUID
		name string
	}
	byID := slices.ContainsFunc(topics, func(t kmsg.MetadataRequestTopic) bool { return t.TopicID != uuid.Zero })
	seen := make(map[key]struct{}, len(topics))
	out := make([]*kmsg.MetadataRequestTopic, 0, len(topics))
	for i := range topics {
		q := &topics[i]
		k := key{id: q.TopicID}
		if !byID && q.Topic != nil {
			k.name = *q.Topic
		}
		if _, again := seen[k]; again || byID && q.TopicID == uuid.Zero {
			continue
		}
		seen[k] = struct{}{}
		out = append(out, q)
	}
	return out
}

// create creates the missing topics, if it may, and waits for their leaders. It returns the names that were missing,
// each with an error if the client may not create it.
func (m *Metadata) create(ctx context.Context, c *Call, req *kmsg.MetadataRequest, img *image.Image) map[string]error {
	if !m.AutoCreate || (req.Version >= 4 && !req.AllowAutoTopicCreation) {
		return nil
	}
	var want []kmsg.CreateTopicsRequestTopic
	missing := map[string]error{}
	for _, t := range req.Topics {
		if lacksNameOrHasID(t) {
			continue
		}
		name := *t.Topic
		_, seen := missing[name]
		if _, exists := img.Topic(name); exists || seen || !c.seesTopic(name) {
			continue
		}
		missing[name] = c.checkCreate(name)
		if missing[name] == nil && validTopicName(name) && len(want) <= maxCreated { // one more gets them refused
			want = append(want, m.created(name, img))
		}
	}
	if len(want) == 0 {
		return missing
	}
	creator := newAutoCreator(c, m.Controller)
	names := listTopicNames(want)
	limit := maxControllerWait
	if img.Mirrors().NumLinks() > 0 {
		limit += sourceLookupTimeout // a silent source must not use up the controller's time
	}
	failed := m.Waits.awaitChange(ctx, kmsg.Metadata, names, limit, func(ctx context.Context) failures {
		return m.createWithLeaders(ctx, creator, want)
	})
	m.awaitNewLeaders(ctx, names)
	rules := policy.ParseRules(img.Configs(image.ResourceBroker, ""))
	for _, name := range names {
		// Clients give up on this code. With an allowed name, they must be able to wait until the topic is created.
		if code(failed[name]) == kerr.PolicyViolation.Code && rules.CheckTopic(name, nil) != nil {
			missing[name] = kerr.PolicyViolation
		}
	}
	return missing
}

// createWithLeaders returns when each topic has failed, or has leaders in this broker's image.
func (m *Metadata) createWithLeaders(
	ctx context.Context, creator autoCreator, topics []kmsg.CreateTopicsRequestTopic,
) failures {
	names := listTopicNames(topics)
	failed := m.refuseReserved(ctx, names)
	maps.Copy(failed, m.refuseWithoutMemory(creator.client, topics))
	topics = slices.DeleteFunc(topics, func(t kmsg.CreateTopicsRequestTopic) bool { return failed[t.Topic] != nil })
	maps.Copy(failed, creator.create(ctx, topics))
	for _, name := range names {
		if failed[name] != nil {
			m.logCreateFailure(name, failed[name])
			continue
		}
		img := m.Images.WaitFor(ctx, func(i *image.Image) bool { return led(i, name) })
		if !led(img, name) {
			failed[name] = errControllerLate
		}
	}
	return failed
}

// logCreateFailure logs the cause that the client is not given, at most once per createFailureLogInterval.
func (m *Metadata) logCreateFailure(topic string, err error) {
	if _, ok := m.FailureLines.Admit(m.Clock.Now()); ok {
		m.Logger.Warn("automatic topic creation failed", "topic", topic, "err", kind(err).Message, "message", err)
	}
}

// created is the topic that a name stands for.
func (m *Metadata) created(name string, img *image.Image) kmsg.CreateTopicsRequestTopic {
	for i := range m.Internal {
		if name == m.Internal[i].Name {
			return m.Internal[i].request(img).Topics[0]
		}
	}
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, m.Created.Partitions, m.Created.Replicas
	return t
}

// led tells whether a topic exists and all its partitions have leaders.
func led(i *image.Image, name string) bool {
	t, ok := i.Topic(name)
	if !ok {
		return false
	}
	for _, p := range t.Partitions() {
		if p.Leader == partition.None {
			return false
		}
	}
	return true
}

// describing is one answer being made from one image.
type describing struct {
	img      *image.Image
	listener string
	version  int16
	gone     func(*image.Broker) bool // see Metadata.Gone; may be nil
	self     int32                    // it counts as gone while it asks to be fenced
	shared   *sharedRows              // may be nil
}

// cluster fills in brokers, controller and cluster id.
func (d *describing) cluster(res *kmsg.MetadataResponse, clusterID string) {
	res.ControllerID = -1
	for b := range d.img.Brokers() {
		if e, ok := b.Endpoint(d.listener); ok && !b.Fenced {
			n := kmsg.NewMetadataResponseBroker()
			n.NodeID, n.Host, n.Port, n.Rack = b.ID, e.Host, int32(e.Port), b.Rack
			res.Brokers = append(res.Brokers, n)
			res.ControllerID = chooseForAdmins(d.img, res.ControllerID, b.ID)
		}
	}
	res.ClusterID = &clusterID
}

// asked describes a topic named by the client, or says why not.
func (d *describing) asked(c *Call, q *kmsg.MetadataRequestTopic, missing map[string]error) kmsg.MetadataResponseTopic {
	r := kmsg.NewMetadataResponseTopic()
	if q.TopicID != uuid.Zero {
		r.TopicID = q.TopicID
		if err := c.checkTopicID(kmsg.ACLOperationDescribe, d.img, q.TopicID); err != nil {
			r.ErrorCode = code(err)
			return r
		}
		t, _ := d.img.TopicByID(q.TopicID)
		return d.topic(t)
	}
	name := ""
	if q.Topic != nil {
		name = *q.Topic
	}
	r.Topic = &name
	if err := c.checkTopic(kmsg.ACLOperationDescribe, name); err != nil {
		r.ErrorCode = code(err)
		return r
	}
	if t, ok := d.img.Topic(name); ok {
		return d.topic(t)
	}
	r.IsInternal = internal(name)
	r.ErrorCode = code(cmp.Or(missing[name], checkTopicName(name), errUnknownPartition))
	return r
}

func (d *describing) topic(t *image.Topic) kmsg.MetadataResponseTopic {
	r := kmsg.NewMetadataResponseTopic()
	r.Topic, r.TopicID, r.IsInternal = &t.Name, t.ID, internal(t.Name)
	r.Partitions = d.sharedPartitions(t)
	return r
}

func (d *describing) partitions(t *image.Topic) []kmsg.MetadataResponseTopicPartition {
	rows := make([]kmsg.MetadataResponseTopicPartition, 0, t.NumPartitions())
	first := map[*image.Partition]int{} // many partitions share their state
	for id, p := range t.Partitions() {
		if i, ok := first[p]; ok {
			rows = append(rows, rows[i])
			rows[len(rows)-1].Partition = id
			continue
		}
		first[p] = len(rows)
		rows = append(rows, d.partition(id, p))
	}
	return rows
}

func (d *describing) partition(id int32, p *image.Partition) kmsg.MetadataResponseTopicPartition {
	r := kmsg.NewMetadataResponseTopicPartition()
	r.Partition, r.Leader, r.LeaderEpoch = id, p.Leader, p.LeaderEpoch
	r.Replicas, r.ISR = p.Replicas, p.ISR
	r.OfflineReplicas = d.offline(p)
	if d.version == 0 {
		// v0 clients do not know brokers that are down (ErrorUnavailableEndpoints).
		r.Replicas, r.ISR = d.alive(p.Replicas), d.alive(p.ISR)
		if len(r.Replicas) < len(p.Replicas) {
			r.ErrorCode = kerr.ReplicaNotAvailable.Code
		}
	}
	if p.Leader == d.self && d.shared != nil && slices.Contains(d.shared.gone, d.self) {
		// A broker whose disk hangs cannot store the election, and so never sees it. It still has to name a leader,
		// because kafka-go fails writes without one. A wrong prediction costs a client one retry.
		r.Leader = standing.NextLeader(d.img, p)
	}
	switch b, ok := d.img.Broker(r.Leader); {
	case p.Leader == partition.None, !ok, b.Fenced, d.gone != nil && d.gone(b):
		r.ErrorCode = kerr.LeaderNotAvailable.Code
		r.Leader = partition.None
	default:
		if _, reachable := b.Endpoint(d.listener); !reachable {
			r.ErrorCode, r.Leader = kerr.ListenerNotFound.Code, partition.None
			if d.version < 6 {
				r.ErrorCode = kerr.LeaderNotAvailable.Code
			}
		}
	}
	return r
}

func (d *describing) alive(ids []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool {
		b, ok := d.img.Broker(id)
		return !ok || b.Fenced
	})
}

// offline lists replicas on brokers that are down or on directories that failed.
func (d *describing) offline(p *image.Partition) []int32 {
	out := []int32{}
	for _, id := range p.Replicas {
		if b, ok := d.img.Broker(id); !ok || b.Fenced || !b.HasOnlineDir(p.Directory(id)) {
			out = append(out, id)
		}
	}
	return out
}
