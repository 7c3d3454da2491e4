package watch

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

const (
	// History is how far back the samples of throughput reach.
	History = 5 * time.Minute

	silenceLimit = 1200 * time.Millisecond // a broker whose response takes longer is Silent
	// briefPause is a gap in watching so short that a change during it still gets a useful time.
	briefPause = 2 * time.Second
)

// model is not safe for concurrent use.
type model struct {
	at        time.Time
	err       error
	clusterID string
	topics    []admin.Topic
	quorum    Quorum
	since     time.Time
	samples   []Sample
	timeline

	brokers    map[int32]*brokerModel
	partitions []partitionModel
	index      map[client.Partition]int

	moves      RecentMoves
	hidesMoves bool

	beforePause *model // the measurements of the previous period, until this one has a sample
}

type brokerModel struct {
	admin.Broker
	fenced bool
	failed bool      // the last probe
	probed time.Time // when the probe in flight was sent

	sizes    map[client.Partition]int64
	sized    time.Time
	growth   float64 // bytes a second; -1 if unknown
	sizesErr error

	reports    *reports // nil unless the last request has returned some
	reportsErr error
}

type partitionModel struct {
	admin.Partition
	topicID  uuid.UUID
	end      int64
	measured time.Time // zero if end is unknown
	hasRate  bool
}

// resume forgets the state, but not the history: what changed during a pause has no known time.
func (m *model) resume(now time.Time) {
	if !m.at.IsZero() && now.Sub(m.at) < briefPause {
		for _, b := range m.brokers {
			b.probed = time.Time{} // those probes were canceled
		}
		return
	}
	if m.since.IsZero() {
		m.since = now
	} else if !m.at.IsZero() {
		m.add(Event{Change: Change{Kind: Resumed}, At: now, Pause: now.Sub(m.at)})
	}
	*m = model{
		since: m.since, samples: m.samples, timeline: m.timeline, clusterID: m.clusterID,
		brokers: map[int32]*brokerModel{}, beforePause: m.remember(),
	}
}

// applyMetadata takes one broker's description of the cluster.
func (m *model) applyMetadata(now time.Time, cluster *kmsg.DescribeClusterResponse, metadata *kmsg.MetadataResponse) {
	var described admin.Cluster
	described.SetBrokers(cluster)
	described.SetTopics(metadata) // a topic that is being created or deleted is left out
	topics := slices.DeleteFunc(described.Topics, func(t admin.Topic) bool { return len(t.Partitions) == 0 })
	partitions := listPartitions(topics)
	m.applyBrokers(now, described.Brokers)
	index := make(map[client.Partition]int, len(partitions))
	for i := range partitions {
		p := &partitions[i]
		index[p.Name()] = i
		old := m.partition(p.Name())
		switch {
		case old == nil || old.topicID != p.topicID:
		case p.Epoch < old.Epoch: // this broker's metadata is behind
			*p = *old
		default:
			m.comparePartition(now, &old.Partition, &p.Partition)
			m.moves.infer(now, old.Partition, p.Partition)
			p.end, p.measured, p.hasRate, p.Rate = old.end, old.measured, old.hasRate, old.Rate
		}
	}
	m.at, m.err, m.clusterID, m.topics, m.partitions, m.index = now, nil, cluster.ClusterID, topics, partitions, index
}

func (m *model) partition(name client.Partition) *partitionModel {
	if i, ok := m.index[name]; ok {
		return &m.partitions[i]
	}
	return nil
}

func listPartitions(topics []admin.Topic) (partitions []partitionModel) {
	for _, internal := range []bool{false, true} {
		for _, t := range topics {
			for _, p := range t.Partitions {
				if t.Internal == internal {
					partitions = append(partitions, partitionModel{Partition: p, topicID: t.ID})
				}
			}
		}
	}
	return partitions
}

func (m *model) applyBrokers(now time.Time, all []admin.Broker) {
	brokers := map[int32]*brokerModel{}
	for _, described := range all {
		fresh := &brokerModel{Broker: admin.Broker{ID: described.ID, State: admin.Up, Bytes: -1}, growth: -1}
		b := cmp.Or(m.brokers[described.ID], fresh)
		if b.fenced && described.Alive() {
			b.failed, b.probed = false, time.Time{} // those were about its previous run
			b.reports, b.reportsErr = nil, nil
		}
		b.Address, b.Rack = cmp.Or(described.Address, b.Address), cmp.Or(described.Rack, b.Rack)
		b.fenced = !described.Alive()
		brokers[b.ID] = b
	}
	m.brokers = brokers
	m.updateStates(now)
}

// updateStates also notices probes that are overdue.
func (m *model) updateStates(now time.Time) {
	for _, id := range slices.Sorted(maps.Keys(m.brokers)) {
		b, state := m.brokers[id], admin.Up
		if b.fenced {
			state = admin.Down
		} else if b.failed || !b.probed.IsZero() && now.Sub(b.probed) > silenceLimit {
			state = admin.Silent
		}
		if state != b.State {
			if b.State = state; !m.at.IsZero() {
				m.addBroker(now, b.Broker)
			}
		}
	}
}

func (m *model) applyQuorum(now time.Time, state kmsg.DescribeQuorumResponseTopicPartition, err error) {
	if m.quorum.Err = err; err != nil {
		return
	}
	if !m.quorum.At.IsZero() && m.quorum.LeaderID != state.LeaderID {
		m.add(Event{Change: Change{Kind: ControllerMoved, From: m.quorum.LeaderID, To: state.LeaderID}, At: now})
	}
	m.quorum = Quorum{DescribeQuorumResponseTopicPartition: state, At: now}
}

// endsRequest asks for the end offsets of the partitions that a broker leads.
func (m *model) endsRequest(broker int32) *kmsg.ListOffsetsRequest {
	var led []client.Partition
	for i := range m.partitions {
		if p := &m.partitions[i]; p.Leader == broker {
			led = append(led, p.Name())
		}
	}
	return admin.OffsetsRequest(led, -1)
}

func (m *model) applyEnds(now time.Time, resp *kmsg.ListOffsetsResponse) {
	for _, t := range resp.Topics {
		for _, listed := range t.Partitions {
			p := m.partition(client.Partition{Topic: t.Topic, Partition: listed.Partition})
			if p == nil || listed.ErrorCode != 0 || !now.After(p.measured) { // an error means that the leader is changing
				continue
			}
			if p.hasRate = !p.measured.IsZero(); p.hasRate {
				p.Rate = float64(max(0, listed.Offset-p.end)) / now.Sub(p.measured).Seconds()
			}
			p.end, p.measured = listed.Offset, now
		}
	}
}

// applySizes counts only logs that have grown, because retention and compaction shrink them.
func (m *model) applySizes(now time.Time, b *brokerModel, resp *kmsg.DescribeLogDirsResponse, err error) {
	old := b.sizes
	b.sizes, b.Bytes, b.growth, b.sizesErr = nil, -1, -1, err
	if err != nil {
		return
	}
	b.sizes, b.Bytes = make(map[client.Partition]int64, len(old)), 0
	var grown int64
	for _, dir := range resp.Dirs {
		for _, t := range dir.Topics {
			for _, log := range t.Partitions {
				if b.Bytes += log.Size; log.IsFuture {
					continue
				}
				name := client.Partition{Topic: t.Topic, Partition: log.Partition}
				b.sizes[name] = log.Size
				if before, ok := old[name]; ok && log.Size > before {
					if p := m.partition(name); p != nil && p.Leader == b.ID {
						grown += log.Size - before
					}
				}
			}
		}
	}
	if old != nil && now.After(b.sized) {
		b.growth = float64(grown) / now.Sub(b.sized).Seconds()
	}
	b.sized = now
}

// rate returns what is known of p now: nothing is written through a leader that is gone.
func (m *model) rate(p *partitionModel) float64 {
	if b := m.brokers[p.Leader]; b == nil || b.State != admin.Up {
		return 0
	}
	return p.Rate
}

// sample adds the current throughput to the history, once there are two measurements.
func (m *model) sample(now time.Time) {
	s, known := Sample{At: now, Rates: Rates{Bytes: -1}}, len(m.partitions) == 0
	for i := range m.partitions {
		s.Records += m.rate(&m.partitions[i])
		known = known || m.partitions[i].hasRate
	}
	if !known || m.err != nil {
		return
	}
	for _, b := range m.brokers {
		if b.State == admin.Up && b.growth >= 0 {
			s.Bytes = max(0, s.Bytes) + b.growth
		}
	}
	if m.beforePause != nil {
		s.Pause, m.beforePause = new(m.averageSince(m.beforePause, now.Sub(m.samples[len(m.samples)-1].At))), nil
	}
	for len(m.samples) > 0 && now.Sub(m.samples[0].At) > History {
		m.samples = m.samples[1:]
	}
	m.samples = append(m.samples, s)
}

func (m *model) snapshot(now time.Time) *Snapshot {
	m.updateStates(now)
	s := &Snapshot{
		Cluster: admin.Cluster{ID: m.clusterID, Topics: slices.Clone(m.topics)},
		At:      m.at, Err: m.err, Quorum: m.quorum, Since: m.since,
		Events: slices.Clone(m.events), Samples: slices.Clip(m.samples), Partitions: make([]admin.Partition, len(m.partitions)),
	}
	for i := range m.partitions {
		s.Partitions[i] = m.partitions[i].Partition
		s.Partitions[i].Rate = m.rate(&m.partitions[i])
	}
	for i := range s.Topics { // m.partitions has the newer state where a broker's metadata was behind
		t := &s.Topics[i]
		first := m.index[t.Partitions[0].Name()]
		t.Partitions = s.Partitions[first : first+len(t.Partitions)]
	}
	sized := false
	for _, id := range slices.Sorted(maps.Keys(m.brokers)) {
		b := m.brokers[id]
		s.Brokers = append(s.Brokers, b.Broker)
		if b.State == admin.Up && b.sizes == nil && b.sizesErr == nil {
			s.Measuring = append(s.Measuring, id)
		}
		s.SizesErr, sized = cmp.Or(s.SizesErr, b.sizesErr), sized || b.sizes != nil
	}
	if sized {
		s.SizesErr = nil
	}
	m.combineReports(s)
	m.addMoves(now, s)
	return s
}
