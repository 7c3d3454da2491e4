package sim

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/coordinator/sharestore"
	"weir/internal/node/coordinator/txnruntime"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/checkpoint"
)

// The topics: of one, nothing may be lost; of the other, leaders may be elected uncleanly. With workers there is no
// wild one, but the topic that they write, and those of the coordinators.
const (
	safeTopic = "safe"
	wildTopic = "wild"
	outTopic  = "out"
)

// topics are those of a run, safeTopic first.
func (w *World) topics() []string {
	if w.set.Storage {
		var names []string
		for _, kind := range w.set.Logs.Topics {
			names = append(names, string(kind))
		}
		return names
	}
	if w.set.Workers {
		return []string{safeTopic, outTopic, groupruntime.OffsetsTopic, txnruntime.Topic}
	}
	if w.set.DeadLetters {
		return []string{safeTopic, groupruntime.OffsetsTopic, sharestore.Topic, queueTopic}
	}
	if w.set.Shares {
		return []string{safeTopic, groupruntime.OffsetsTopic, sharestore.Topic}
	}
	return []string{safeTopic, wildTopic}
}

// part is a partition that clients use.
type part struct {
	id    image.PartitionID
	topic string
	name  string
	wild  bool
}

func (p part) key() checkpoint.TopicPartition {
	return checkpoint.TopicPartition{Topic: p.topic, Partition: p.id.Partition}
}

// admin makes the topics, and then changes the metadata now and then.
type admin struct {
	w       *World
	ready   bool
	waiting bool
	changes int
}

func (a *admin) step() {
	w := a.w
	if a.ready && w.set.Storage {
		return
	}
	defer func() { w.after(w.between(20, 80), a.step) }()
	n := w.newest()
	if n == nil || a.waiting || a.ready && w.healed {
		return
	}
	img := n.q.Images().Image()
	if !a.ready {
		a.lookAt(img)
	}
	leader := n.q.Leader().ID
	if leader == kraft.None || a.ready && (w.set.Storage || w.random().IntN(2) == 0) {
		return
	}
	var req kmsg.Request
	switch active := activeBrokers(img); {
	case a.ready && w.set.ResetLatest && w.check.shares.maySwitchToLatest(img):
		req = w.configureShareGroup("latest")
	case a.ready:
		req = a.change()
	case active < w.set.controllers() || !w.readyForTopics(img):
		return
	case !w.set.Storage && img.NextProducerID() <= 0: // the producers take their ids from the first block
		req = &kmsg.AllocateProducerIDsRequest{BrokerID: n.id, BrokerEpoch: n.member.Epoch()}
	case w.set.Shares && len(img.Configs(image.ResourceGroup, shareGroup)) == 0:
		req = w.configureShareGroup("")
	default:
		if _, ok := img.Topic(w.topics()[0]); ok {
			return
		}
		req = w.createTopics()
	}
	a.waiting = true
	w.ask(laneKey{-1, leader, "admin"}, func(dst *node, reply func(any)) { dst.serveController(req, reply) }, func(any, error) { a.waiting = false })
}

func activeBrokers(img *image.Image) (n int) {
	for b := range img.Brokers() {
		if b.Active() {
			n++
		}
	}
	return n
}

// lookAt takes note of the topics once they are there.
func (a *admin) lookAt(img *image.Image) {
	var parts []part
	for _, name := range a.w.topics() {
		t, ok := img.Topic(name)
		if !ok {
			return
		}
		for p := range t.Partitions() {
			id := image.PartitionID{Topic: t.ID, Partition: p}
			parts = append(parts, part{id: id, topic: name, name: fmt.Sprintf("%s-%d", name, p), wild: a.w.set.allowsUnclean(name)})
		}
	}
	if a.ready = true; a.w.side != nil { // it follows all topics
		return
	}
	a.w.check.follow(parts)
	if a.w.set.Storage {
		a.w.startWriters()
	}
	written := parts
	if a.w.set.Workers {
		written = parts[:2]
		a.w.startWorkers(parts)
	}
	if a.w.set.Shares {
		written = parts[:2]
		a.w.startSharers(parts)
	}
	for _, p := range a.w.producers {
		p.begin(written)
	}
	for _, c := range a.w.consumers {
		c.begin(parts)
	}
}

func (w *World) createTopics() *kmsg.CreateTopicsRequest {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = req.MaxVersion(), 1000
	for i, name := range w.topics() {
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = name, 1, w.set.replicas()
		if i == 0 {
			t.NumPartitions = 2
		}
		if i == 0 && w.set.hasManyPartitions() {
			t.NumPartitions = manyPartitions
		}
		set := func(key, value string) {
			c := kmsg.NewCreateTopicsRequestTopicConfig()
			c.Name, c.Value = key, &value
			t.Configs = append(t.Configs, c)
		}
		if name == queueTopic {
			set("errors.deadletterqueue.group.enable", "true")
			set("internal.segment.bytes", "2000") // so that it refuses some batches as too large
		} else if w.set.SegmentBytes < 1<<20 && name != sharestore.Topic && name != string(copiesTopic) { // a snapshot of share state can exceed a small segment
			set("internal.segment.bytes", fmt.Sprint(w.set.SegmentBytes))
		}
		if w.set.Storage && name == wildTopic {
			set("min.insync.replicas", "1")
		} else if !w.set.leavesMinISRUnset() || config.HasOwnMinISR(name) {
			set("min.insync.replicas", fmt.Sprint(w.set.MinISR))
		}
		if isSynced := w.set.ownSyncSetting(name); isSynced != "" {
			set(config.KeySync, isSynced)
		}
		if w.set.Storage {
			w.configureStorageTopic(&t)
			w.pinRetention(&t)
		}
		if w.set.allowsUnclean(name) {
			set("unclean.leader.election.enable", "true")
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}

// change alters settings that mean nothing here, so that there is metadata.
func (a *admin) change() kmsg.Request {
	a.changes++
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Version = req.MaxVersion()
	for _, topic := range a.w.topics()[:2] {
		r := kmsg.NewIncrementalAlterConfigsRequestResource()
		r.ResourceType, r.ResourceName = 2, topic
		for i, key := range []string{"segment.jitter.ms", "retention.ms", "max.compaction.lag.ms", "delete.retention.ms"} {
			c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
			v := fmt.Sprint(600_000_000 + a.changes*10 + i)
			c.Name, c.Value = key, &v
			r.Configs = append(r.Configs, c)
		}
		req.Resources = append(req.Resources, r)
	}
	return req
}

// leaderOf is who leads a partition and in which epoch, as some node knows: clients
// ask any.
func (w *World) leaderOf(id image.PartitionID) (leader, epoch int32) {
	n := w.nodes[w.dice.IntN(len(w.nodes))]
	if w.set.Detection.scripted() { // the write gap is to be the cluster's, without a client's timeouts on stale metadata
		n = w.newest()
	}
	if n == nil || !n.up {
		return -1, -1
	}
	p := n.q.Images().Image().Partition(id)
	if p == nil {
		return -1, -1
	}
	return p.Leader, p.LeaderEpoch
}

// A producer sends numbered batches to one partition, up to Settings.Window at once. With
// acks=all it is idempotent and goes on until each batch is acked; with acks=1 it tries
// each once.
type producer struct {
	w      *World
	index  int
	acks   partition.Acks
	part   part
	pid    int64
	seq    int32 // of the next batch
	open   []*sending
	to     int32 // the leader that it is connected to, -1
	try    int   // counts connections, so that answers of earlier ones are known
	resend bool
	begun  bool   // a batch of this pid was acked
	err    error  // of the last attempt
	acked  moment // of the last acknowledged attempt
	odd    int    // refusals for an unexpected sequence, in a row
}

// sending is one batch on its way.
type sending struct {
	seq, count int32
	sent       bool
	at         moment // of the last attempt
	crc        uint32 // of the last attempt's batch
}

func (w *World) startClients() {
	partitions := 3
	if w.set.hasManyPartitions() {
		partitions = manyPartitions + 1
	}
	for i := range partitions * w.set.Producers {
		acks := partition.AcksAll
		if i >= partitions {
			acks = []partition.Acks{partition.AcksAll, partition.AcksLeader}[w.dice.IntN(2)]
		}
		w.producers = append(w.producers, &producer{w: w, index: i, acks: acks, pid: int64(100 * (i + 1)), to: -1})
	}
	consumers := 2
	if w.set.coordinated() {
		consumers = 1 // others read what the workers write, or in the share group
	}
	for i := range consumers {
		w.consumers = append(w.consumers, &consumer{w: w, index: i})
	}
}

func (p *producer) begin(parts []part) {
	p.part = parts[p.index%len(parts)]
	p.w.after(p.w.between(0, 30), p.tick)
}

// tick makes a new batch now and then, and sends what is to be sent.
func (p *producer) tick() {
	w := p.w
	if len(p.open) < w.set.Window && !w.isEnding {
		s := &sending{seq: p.seq, count: int32(1 + w.dice.IntN(3))}
		p.seq += s.count
		p.open = append(p.open, s)
	}
	p.send()
	pace := int(w.set.Pace.Milliseconds())
	w.after(w.between(pace/2, pace*2), p.tick)
}

func (p *producer) key() laneKey { return laneKey{-int32(10 + p.index), p.to, "produce"} }

// send sends every batch that is not under way, in order. After a failure all of them
// are sent again.
func (p *producer) send() {
	w := p.w
	if p.resend {
		p.resend = false
		p.try++
		for _, s := range p.open {
			s.sent = false
		}
		p.to = -1
	}
	if p.to < 0 {
		if p.to, _ = w.leaderOf(p.part.id); p.to < 0 {
			return
		}
	}
	for i, s := range p.open {
		if s.sent {
			continue
		}
		if i > 0 && !p.begun { // a log that does not know the producer takes any sequence as its first
			break
		}
		s.sent, s.at = true, w.check.now()
		try := p.try
		w.request(p.key(), p.request(s), func(a answer, err error) { p.answered(s, try, a.res, err) })
	}
}

func (p *producer) request(s *sending) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = req.MaxVersion(), int16(p.acks), requestMs*2/3
	req.Topics = []kmsg.ProduceRequestTopic{{
		TopicID:    p.part.id.Topic,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.part.id.Partition, Records: p.batch(s)}},
	}}
	return req
}

func (p *producer) batch(s *sending) []byte {
	o := batch.NewOptions()
	if p.acks == partition.AcksAll {
		o.ProducerID, o.ProducerEpoch, o.BaseSequence = p.pid, 0, s.seq
	}
	b := batch.NewBuilder(o)
	for i := range s.count {
		b.Append(p.w.clock.Now().UnixMilli(), nil, fmt.Appendf(nil, "%d/%d", p.pid, s.seq+i), nil)
	}
	built := b.Build()
	s.crc = built.CRC()
	return built
}

func (p *producer) answered(s *sending, try int, res kmsg.Response, err error) {
	w := p.w
	var first int64
	if err == nil {
		row := &res.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		first, err = row.BaseOffset, kerr.ErrorForCode(row.ErrorCode)
	}
	if p.acks != partition.AcksAll {
		p.remove(s)
		if err != nil {
			p.to = -1
		} else {
			w.check.acked(p, s, first)
		}
		return
	}
	if try != p.try || p.resend {
		return // of an attempt that was given up
	}
	if err == nil {
		w.count.Acked++
		p.begun, p.acked = true, s.at
		w.check.acked(p, s, first)
		p.odd = 0
		p.remove(s)
		return
	}
	p.err = err
	if refused, ok := errors.AsType[*kerr.Error](err); ok && !refused.Retriable && !errors.Is(err, kerr.OutOfOrderSequenceNumber) {
		w.fail("%s: producer %d gets a fatal error: %v", p.part.name, p.pid, err)
	}
	if errors.Is(err, kerr.OutOfOrderSequenceNumber) && len(p.open) > 0 && p.open[0] == s && w.check.present(p.part.id, p.to) {
		if p.odd++; p.odd > 8 {
			// What was acked before may be lost, after an unclean election. And a log that was
			// loaded from a producer snapshot knows the last batch of each producer alone, as the
			// format has it: a batch before that one, sent again, is then not known as a duplicate.
			if t := w.check.byID[p.part.id]; w.set.Window == 1 && !t.lostSince(p.acked) && !t.forgot {
				w.fail("%s: producer %d is refused for ever: %v", p.part.name, p.pid, err)
			}
			p.pid, p.odd, p.begun = p.pid+1, 0, false
			first := p.open[0].seq
			for _, o := range p.open {
				o.seq -= first
			}
			p.seq -= first
		}
	}
	p.resend = true
	if err != errCut && err != errTimeout && err != errRefused {
		w.cut(p.key(), errCut)
	}
	w.after(w.between(5, 30), p.send)
}

func (p *producer) remove(s *sending) {
	for i, o := range p.open {
		if o == s {
			p.open = append(p.open[:i:i], p.open[i+1:]...)
			return
		}
	}
}

// consumer reads partitions from their leaders, from the beginning on.
type consumer struct {
	w      *World
	index  int
	parts  []part
	next   []int64 // by partition
	latest []int64
	epoch  []int32 // the highest leader epoch that it has heard of, as Kafka's consumers keep it
	asked  []moment
	turn   int
}

func (c *consumer) begin(parts []part) {
	c.parts, c.asked = parts, make([]moment, len(parts))
	c.next, c.latest, c.epoch = make([]int64, len(parts)), make([]int64, len(parts)), make([]int32, len(parts))
	c.w.after(c.w.between(0, 30), c.tick)
}

func (c *consumer) tick() {
	w := c.w
	c.turn = (c.turn + 1) % len(c.parts)
	i := c.turn
	p := c.parts[i]
	again := func() { w.after(w.between(10, 60), c.tick) }
	to, epoch := w.leaderOf(p.id)
	if to < 0 || epoch < c.epoch[i] {
		again()
		return
	}
	c.epoch[i] = epoch
	t := w.check.byID[p.id]
	if t.lostSince(c.asked[i]) { // as a consumer does that validates its position by leader epoch
		c.next[i], c.latest[i] = t.lower(c.next[i], c.asked[i]), 0
	}
	c.asked[i] = w.check.now()
	offset := c.next[i]
	w.ask(laneKey{-int32(50 + c.index), to, "consume"}, func(dst *node, reply func(any)) {
		dst.serveConsumer(p.id, offset, epoch, partition.ReadUncommitted, reply)
	}, func(res any, err error) {
		if r, ok := res.(consumed); ok && err == nil && !t.lostSince(c.asked[i]) {
			c.take(i, r)
		}
		again()
	})
}

func (c *consumer) take(i int, r consumed) {
	w, p := c.w, c.parts[i]
	switch {
	case r.latest < 0:
	case r.latest < c.latest[i]:
		w.fail("consumer %d: the latest offset of %s went back from %d to %d", c.index, p.name, c.latest[i], r.latest)
	default:
		c.latest[i] = r.latest
	}
	if errors.Is(r.err, kerr.OffsetOutOfRange) {
		if t := w.check.byID[p.id]; c.next[i] < t.deleted {
			c.next[i] = t.pastDeletions()
		} else {
			w.fail("consumer %d: %s: offset %d, below the high watermark before, is out of range", c.index, p.name, c.next[i])
		}
	}
	for raw := r.raw; len(raw) > 0; {
		b, rest, err := batch.Next(raw)
		if err != nil {
			return // the last one is cut
		}
		raw = rest
		if b.LastOffset() < c.next[i] {
			continue
		}
		w.check.consumed(c, p, b, c.next[i])
		c.next[i] = b.NextOffset()
		w.count.Read++
	}
}
