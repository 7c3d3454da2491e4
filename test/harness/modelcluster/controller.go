package modelcluster

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/rng"
	"weir/internal/common/config"
	"weir/internal/common/protocol/logend"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/quorum"
)

// The settings of automatic balancing.
const (
	SettleSeconds = 10
	DeadSeconds   = 30
	BalancingRate = 2_000_000
)

const clusterID = "model"

// State is the controller and the brokers.
type State struct {
	Image *image.Image
	// Admit, unless nil, sees each request first. If it returns false, the broker hangs up.
	Admit func(clientID string, req kmsg.Request) bool
	// Log has what has happened, with the time of each event.
	Log []string
	// Faults are the disks that have filled, and the moves of automatic balancing that have stopped writes.
	Faults []string
	// Balanced lists the moves that automatic balancing has started.
	Balanced []balance.ID

	t         *testing.T
	effective *config.Effective // topics inherit only from the file
	options   controller.Options
	core      *controller.Core
	survey    *controller.Survey
	dice      *rng.Source
	nowMs     int64
	offset    int64
	brokers   []*broker
	sizes     map[string][]int64 // of each topic's partitions
}

func newState(t *testing.T, o Options) *State {
	const file = "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=C\n"
	static, _, err := config.Load("model", []byte(file), nil)
	if err != nil {
		t.Fatal(err)
	}
	level := records.NewFeatureLevelRecord()
	level.Name, level.FeatureLevel = image.FeatureMetadata, image.MetadataLatest
	s := &State{Image: image.New(), t: t, dice: rng.New(1), sizes: map[string][]int64{}}
	s.effective = config.NewEffective(static, nil, nil)
	s.options = controller.Options{
		NodeID: 1, ClusterID: clusterID, SessionTimeoutMs: 9000, UncleanIntervalMs: 1000,
		Supported: []image.FeatureRange{{Name: image.FeatureMetadata, Min: 7, Max: image.MetadataLatest}},
		Bootstrap: []records.Versioned{{Record: &level}}, Config: quorum.NewConfigRules(static),
	}
	if !o.LeavesThrottles {
		s.options.Balancer = controller.BalancerOptions{
			IntervalMs: 1000, SettleMs: SettleSeconds * 1000, DeadMs: DeadSeconds * 1000, Rate: BalancingRate,
			StallMs: 60_000,
		}
	}
	s.FailOver()
	for i, capacities := range o.Disks {
		s.brokers = append(s.brokers, newBroker(int32(i+1), capacities))
		s.Start(int32(i + 1))
	}
	return s
}

// Logf adds a line to Log.
func (s *State) Logf(format string, args ...any) {
	s.Log = append(s.Log, fmt.Sprintf("%4d s  ", s.nowMs/1000)+fmt.Sprintf(format, args...))
}

// FailOver replaces the controller by a new one.
func (s *State) FailOver() {
	s.core, s.survey = controller.New(s.options), nil
	s.apply(s.core.Activate(s.step()))
}

// EnableBalancing replaces the controller by one that balances automatically.
func (s *State) EnableBalancing() {
	s.options.Balancer.Enabled = true
	s.FailOver()
}

func (s *State) step() controller.Step {
	return controller.Step{
		NowMs: s.nowMs, Rand: s.dice, Image: s.Image, NextOffset: s.offset,
		Quorum: controller.Quorum{Voters: []int32{1}},
	}
}

// apply commits a result, lets the brokers act on it, and returns its response.
func (s *State) apply(r controller.Result) any {
	for _, line := range slices.Concat(r.Notes, r.Warnings) {
		s.Logf("controller: %s", line)
	}
	if len(r.Records) == 0 {
		return r.Response
	}
	d := image.NewDelta(s.Image)
	for _, record := range r.Records {
		if err := d.Replay(record); err != nil {
			s.t.Errorf("cannot apply %+v: %v", record.Record, err)
		}
	}
	s.offset += int64(len(r.Records))
	s.Image = d.Apply(image.Provenance{Offset: s.offset - 1})
	for _, b := range s.brokers {
		s.followMetadata(b)
	}
	return r.Response
}

func (s *State) passSecond() {
	s.nowMs += 1000
	for _, b := range s.brokers {
		s.sendHeartbeat(b)
	}
	s.copyReplicas()
	before := s.Partitions()
	s.tick()
	for _, p := range before {
		if now := s.Partition(p.ID); !p.Reassigning() && now.Reassigning() {
			s.Logf("automatic balancing moves %s from %v to %v", p.ID, p.Replicas, now.Target())
			s.Balanced = append(s.Balanced, p.ID)
			if s.TakesWrites(p) && !s.TakesWrites(now) {
				s.Faults = append(s.Faults, fmt.Sprintf("automatic balancing has stopped the writes to %s", p.ID))
			}
		}
	}
}

// TakesWrites reports whether a partition accepts records with acks=all.
func (s *State) TakesWrites(p balance.Partition) bool {
	var least int
	for _, entry := range s.describeTopic(p.Topic, []string{"min.insync.replicas"}) {
		if _, err := fmt.Sscan(*entry.Value, &least); err != nil {
			s.t.Error(err)
		}
	}
	return len(p.ISR) >= min(least, len(p.Replicas)-len(balance.Without(p.Adding, p.ISR...)))
}

// tick lets nothing come between a review and the start of its moves, because no review could know of it.
func (s *State) tick() {
	if s.survey != nil {
		s.plan(s.survey)
	}
	r := s.core.Tick(s.step())
	s.apply(r)
	s.survey = r.Survey
	for _, probe := range r.Probes {
		s.apply(s.core.Probed(s.step(), probe, s.reportLogEnds(probe)))
	}
	for _, m := range r.Measurements {
		if b := s.brokers[m.Broker.ID-1]; !b.isDown {
			s.apply(s.core.Measured(s.step(), m, s.describeDirs(b, m.Request)))
		}
	}
}

func (s *State) reportLogEnds(probe controller.Probe) (reports []logend.Report) {
	b := s.brokers[probe.Broker.ID-1]
	for _, p := range probe.Partitions {
		report := logend.Report{Err: errors.New("the broker is down")}
		if log := b.logs[balance.ID{Topic: p.Topic, Partition: p.ID}]; log != nil && !b.isDown {
			report = logend.Report{End: logend.End{Offset: log.bytes}}
		}
		reports = append(reports, report)
	}
	return reports
}

func (s *State) plan(survey *controller.Survey) {
	dirs := map[int32]*kmsg.DescribeLogDirsResponse{}
	for _, b := range survey.Brokers {
		if s.IsDown(b.ID) {
			s.apply(s.core.Planned(s.step(), survey, controller.Schedule{}, fmt.Errorf("broker %d is down", b.ID)))
			return
		}
		dirs[b.ID] = s.describeDirs(s.brokers[b.ID-1], kmsg.NewPtrDescribeLogDirsRequest())
	}
	out := survey.Plan(dirs)
	for _, request := range out.DirRequests {
		if err := request.Check(s.alterDirs(s.brokers[request.Broker-1], request.Request)); err != nil {
			out.Refuse(request, err)
		}
	}
	s.apply(s.core.Planned(s.step(), survey, out, nil))
}

func makeDirID(broker int32, disk int) uuid.UUID {
	return uuid.UUID{0: 0xd, 14: byte(broker), 15: byte(disk + 1)}
}

// Start starts a broker that is down.
func (s *State) Start(id int32) {
	b := s.brokers[id-1]
	b.isDown, b.preferred = false, map[balance.ID]*disk{}
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.Version, req.BrokerID, req.ClusterID = 4, id, clusterID
	req.IncarnationID = uuid.UUID{0: 1, 13: byte(s.offset >> 8), 14: byte(s.offset), 15: byte(id)}
	req.Listeners = []kmsg.BrokerRegistrationRequestListener{
		{Name: "PLAINTEXT", Host: fmt.Sprint("host", id), Port: 9092},
	}
	req.Features = []kmsg.BrokerRegistrationRequestFeature{
		{Name: image.FeatureMetadata, MinSupportedVersion: 7, MaxSupportedVersion: image.MetadataLatest},
	}
	for i := range b.disks {
		req.LogDirs = append(req.LogDirs, makeDirID(id, i))
	}
	if r := s.core.RegisterBroker(s.step(), req); r.Err != nil {
		s.t.Errorf("cannot register broker %d: %v", id, r.Err)
	} else {
		s.apply(r)
		s.sendHeartbeat(b)
	}
}

// Kill ends a broker's process, which the controller notices at once.
func (s *State) Kill(id int32) {
	s.brokers[id-1].isDown = true
	registered, _ := s.Image.Broker(id)
	s.apply(s.core.FenceDead(s.step(), []controller.BrokerRef{{ID: id, Epoch: registered.Epoch}}))
}

// IsDown reports whether a broker has been killed, and not started since.
func (s *State) IsDown(id int32) bool { return s.brokers[id-1].isDown }

func (s *State) sendHeartbeat(b *broker) {
	if b.isDown {
		return
	}
	registered, _ := s.Image.Broker(b.id)
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	req.Version, req.BrokerID, req.BrokerEpoch, req.CurrentMetadataOffset = 2, b.id, registered.Epoch, s.offset-1
	if s.IsCordoned(b.id) {
		for i := range b.disks {
			req.CordonedLogDirs = append(req.CordonedLogDirs, makeDirID(b.id, i))
		}
	} else {
		req.CordonedLogDirs = [][16]byte{}
	}
	s.apply(s.core.Heartbeat(s.step(), req))
}

// IsCordoned reports whether all disks of a broker are cordoned. The model knows no other cordon.
func (s *State) IsCordoned(id int32) bool {
	return s.Image.Configs(image.ResourceBroker, fmt.Sprint(id))["cordoned.log.dirs"] == "*"
}

// SetConfig sets a key of a resource, or deletes it for "".
func (s *State) SetConfig(resource image.Resource, key, value string) {
	record := image.ConfigRecord(resource, key, &value)
	if value == "" {
		record = image.ConfigRecord(resource, key, nil)
	}
	s.apply(controller.Result{Records: []records.Versioned{record}})
}

// Layout is a partition of a new topic. Its replicas are full from the start, each on the emptiest disk of its broker.
type Layout struct {
	Replicas []int32
	Bytes    int64
}

// CreateTopic reports whether the controller has accepted the topic.
func (s *State) CreateTopic(name string, partitions ...Layout) bool {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	var sizes []int64
	for i, p := range partitions {
		assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: p.Replicas}
		topic.ReplicaAssignment, sizes = append(topic.ReplicaAssignment, assignment), append(sizes, p.Bytes)
	}
	req := &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	r := s.core.CreateTopics(s.step(), req)
	if len(r.Records) == 0 {
		return false
	}
	s.sizes[name] = sizes
	for i, p := range partitions {
		for _, id := range p.Replicas {
			b := s.brokers[id-1]
			b.logs[balance.ID{Topic: name, Partition: int32(i)}] = &replica{
				disk: b.sortDisks()[len(b.disks)-1], bytes: p.Bytes,
			}
		}
	}
	s.apply(r)
	return true
}

// DeleteTopic deletes a topic, also from the brokers that are down.
func (s *State) DeleteTopic(name string) {
	for _, b := range s.brokers {
		for i := range s.sizes[name] {
			delete(b.logs, balance.ID{Topic: name, Partition: int32(i)})
		}
	}
	req := &kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}}
	s.apply(s.core.DeleteTopics(s.step(), req))
}

// Reassign starts a move as another tool would, or cancels one for nil. The controller may refuse.
func (s *State) Reassign(id balance.ID, to []int32) {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	partitions := []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: id.Partition, Replicas: to}}
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: id.Topic, Partitions: partitions}}
	s.apply(s.core.AlterPartitionReassignments(s.step(), req))
}

// Partitions returns all partitions in order.
func (s *State) Partitions() (all []balance.Partition) {
	for t := range s.Image.Topics() {
		for i := range t.Partitions() {
			all = append(all, s.Partition(balance.ID{Topic: t.Name, Partition: i}))
		}
	}
	slices.SortFunc(all, func(a, b balance.Partition) int { return a.Compare(b.ID) })
	return all
}

// Partition returns one without replicas if it does not exist.
func (s *State) Partition(id balance.ID) balance.Partition {
	t, exists := s.Image.Topic(id.Topic)
	if !exists {
		return balance.Partition{ID: id}
	}
	p, exists := t.Partition(id.Partition)
	if !exists {
		return balance.Partition{ID: id}
	}
	return balance.Partition{
		ID: id, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR, Adding: p.Adding, Removing: p.Removing,
		Bytes: s.sizes[id.Topic][id.Partition],
	}
}

// joinISR does what a leader does when a follower has caught up.
func (s *State) joinISR(id balance.ID, follower int32) {
	t, _ := s.Image.Topic(id.Topic)
	p, _ := t.Partition(id.Partition)
	leader, _ := s.Image.Broker(p.Leader)
	change := kmsg.AlterPartitionRequestTopicPartition{
		Partition: id.Partition, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch,
		NewISR: append(slices.Clone(p.ISR), follower),
	}
	req := &kmsg.AlterPartitionRequest{Version: 2, BrokerID: leader.ID, BrokerEpoch: leader.Epoch}
	req.Topics = []kmsg.AlterPartitionRequestTopic{
		{TopicID: t.ID, Partitions: []kmsg.AlterPartitionRequestTopicPartition{change}},
	}
	s.apply(s.core.AlterPartition(s.step(), req))
}
