package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/admin/load"
	"weir/internal/base/clock"
	"weir/internal/cli"
	"weir/internal/metadata/balance"
	"weir/internal/sizing"
)

const (
	// reportedTopics is the most that a broker lists in its report of traffic.
	reportedTopics = 500
	// requestTimeout is how long a silent broker holds up one step.
	requestTimeout = 10 * time.Second
)

// measurement is a cluster, with what could not be found out about it.
type measurement struct {
	sizing.Cluster
	sampled time.Duration
	gaps    []string
}

func (m *measurement) addGap(format string, args ...any) {
	m.gaps = append(m.gaps, fmt.Sprintf(format, args...))
}

// addBrokerGaps adds one gap for each cause.
func (m *measurement) addBrokerGaps(what string, causes map[int32]error) {
	byCause := map[string][]int32{}
	for _, id := range slices.Sorted(maps.Keys(causes)) {
		byCause[causes[id].Error()] = append(byCause[causes[id].Error()], id)
	}
	for _, cause := range slices.Sorted(maps.Keys(byCause)) {
		m.addGap("%s of %s: %s", what, nameBrokers(byCause[cause]), cause)
	}
}

// measure only reads. It fails if the brokers or the topics cannot be listed, and records all else as gaps.
func measure(ctx context.Context, c *client.Client, o Options) (*measurement, error) {
	m := &measurement{}
	if err := m.readLayout(ctx, c); err != nil {
		return nil, err
	}
	responsive := m.readDirs(ctx, c)
	source := int32(client.AnyNode)
	if len(responsive) > 0 {
		source = responsive[0]
	}
	m.readMoves(ctx, c, source)
	m.readVoters(ctx, c, source)
	m.readSettings(ctx, c, source)
	m.readDrains(ctx, c, responsive)
	m.setSizes()
	err := m.sample(ctx, o.SampleTime, func(ctx context.Context, id int32) (map[balance.ID]int64, error) {
		res, err := admin.ReadLogDirs(ctx, c, id, nil)
		if err != nil {
			return nil, err
		}
		return balance.Sizes(res), nil
	})
	if err != nil {
		return nil, err
	}
	if o.Consumers == nil {
		m.setReads(load.ReadFrom(ctx, c, m.listLive(), requestTimeout))
	}
	return m, ctx.Err()
}

func (m *measurement) readLayout(ctx context.Context, c *client.Client) error {
	cluster, err := c.Cluster(ctx, "describeCluster", true)
	if err != nil {
		return err
	}
	topics, err := c.AllTopics(ctx, true)
	if err != nil {
		return err
	}
	brokers := map[int32]sizing.Broker{}
	for _, b := range cluster.Brokers {
		brokers[b.NodeID] = sizing.Broker{ID: b.NodeID, Zone: *cmp.Or(b.Rack, new("")), IsDown: b.IsFenced}
	}
	for _, t := range topics {
		if err := client.Refused(t.ErrorCode, nil); err != nil {
			m.IsUncertain = true
			m.addGap("topic %s: %v", *t.Topic, err)
		}
		for _, p := range t.Partitions {
			id := balance.ID{Topic: *t.Topic, Partition: p.Partition}
			state := balance.Partition{ID: id, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR}
			m.Partitions = append(m.Partitions, sizing.Partition{Partition: state})
			for _, replica := range p.Replicas {
				if _, isListed := brokers[replica]; !isListed {
					brokers[replica] = sizing.Broker{ID: replica, IsDown: true}
				}
			}
		}
	}
	m.Brokers = slices.SortedFunc(maps.Values(brokers), func(a, b sizing.Broker) int { return cmp.Compare(a.ID, b.ID) })
	if len(m.listLive()) == 0 {
		return errors.New("no broker is available")
	}
	return nil
}

func (m *measurement) listLive() (ids []int32) {
	for _, b := range m.Brokers {
		if !b.IsDown {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// readDirs returns the brokers that have responded, also with a refusal.
func (m *measurement) readDirs(ctx context.Context, c *client.Client) (responsive []int32) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	responses, errs := make([]admin.LogDirs, len(m.Brokers)), make([]error, len(m.Brokers))
	clock.All(clock.System{}, len(m.Brokers), len(m.Brokers), func(i int) {
		if m.Brokers[i].IsDown {
			errs[i] = errors.New("down")
			return
		}
		responses[i], errs[i] = admin.ReadLogDirs(ctx, c, m.Brokers[i].ID, nil)
	})
	causes := map[int32]error{}
	for i, b := range m.Brokers {
		if responses[i] != nil {
			responsive = append(responsive, b.ID)
		}
		if errs[i] != nil {
			causes[b.ID] = explain(errs[i], "DESCRIBE on the cluster")
		} else {
			m.setDirs(&m.Brokers[i], responses[i])
		}
	}
	m.addBrokerGaps("the disks", causes)
	return responsive
}

// explain names the right that a refused request needs.
func explain(err error, right string) error {
	switch {
	case client.IsUnauthorized(err):
		return errors.New("this needs " + right)
	case errors.Is(err, context.DeadlineExceeded):
		return errors.New("no response")
	}
	return err
}

func (m *measurement) setDirs(b *sizing.Broker, res admin.LogDirs) {
	totals := map[string]int64{}
	for _, d := range res.Dirs {
		totals[d.Dir] = max(d.TotalBytes, 0)
		if err := client.Refused(d.ErrorCode, nil); err != nil {
			m.addGap("directory %s of broker %d, which counts as lost: %v", d.Dir, b.ID, err)
		} else if d.TotalBytes <= 0 {
			m.addGap("the size of directory %s of broker %d; --broker-capacity states it", d.Dir, b.ID)
		}
	}
	for _, d := range balance.DisksOf(res) {
		b.Dirs = append(b.Dirs, sizing.Dir{Disk: d, Total: totals[d.Path]})
	}
}

// setSizes takes each partition's largest replica. One that is not in sync shows only a part of the size.
func (m *measurement) setSizes() {
	dirs := map[int32][]sizing.Dir{}
	for _, b := range m.Brokers {
		dirs[b.ID] = b.Dirs
	}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		for _, id := range p.Replicas {
			for _, d := range dirs[id] {
				size, isHere := d.Logs[p.ID]
				p.Bytes = max(p.Bytes, size)
				p.HasSize = p.HasSize || isHere && slices.Contains(p.ISR, id)
			}
		}
	}
}

func (m *measurement) readMoves(ctx context.Context, c *client.Client, source int32) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	const call = "listPartitionReassignments"
	res, err := client.SendTo[*kmsg.ListPartitionReassignmentsResponse](ctx, c, call, source, req)
	if err != nil {
		m.addGap("moves under way, whose old and new replicas both count: %v", explain(err, "DESCRIBE on the cluster"))
		return
	}
	moves := map[balance.ID]admin.Reassignment{}
	for _, move := range admin.NewReassignments(res.Topics) {
		moves[move.Name()] = move
	}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if move, isMoving := moves[p.ID]; isMoving && slices.Equal(move.Replicas, p.Replicas) { // else it began since
			p.Adding, p.Removing = move.Adding, move.Removing
		}
	}
}

func (m *measurement) readVoters(ctx context.Context, c *client.Client, source int32) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
	}
	res, err := client.SendWhole[*kmsg.DescribeQuorumResponse](ctx, c, "describeMetadataQuorum", source, req)
	if err != nil {
		m.addGap("whether the controllers keep their majority: %v", explain(err, "DESCRIBE on the cluster"))
		return
	}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			for _, voter := range p.CurrentVoters {
				m.Voters = append(m.Voters, voter.ReplicaID)
			}
		}
	}
	apart := slices.Sorted(slices.Values(m.Voters))
	hasZones := false
	for _, b := range m.Brokers {
		apart, hasZones = balance.Without(apart, b.ID), hasZones || b.Zone != ""
	}
	if hasZones && len(apart) > 0 {
		m.addGap("the zones of the controllers without a broker (%s); each loss must leave a majority", cli.Some(apart))
	}
}

func (m *measurement) readDrains(ctx context.Context, c *client.Client, responsive []int32) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	drains, err := admin.ReadDrains(ctx, c, responsive)
	if err != nil {
		m.addGap("which brokers are drained: %v", explain(err, "DESCRIBE_CONFIGS on the cluster"))
	}
	for i, b := range m.Brokers {
		_, m.Brokers[i].IsDrained = drains.Drained[b.ID]
	}
}

// setReads sets none unless every live broker has reported.
func (m *measurement) setReads(l load.Load) {
	if len(l.Unmeasured) > 0 {
		causes := map[int32]error{}
		for _, u := range l.Unmeasured {
			cause := explain(u.Cause, "DESCRIBE_CONFIGS on the cluster")
			causes[u.Broker] = fmt.Errorf("%w; --consumers states them", cause)
		}
		m.addBrokerGaps("the reads", causes)
		return
	}
	m.Reads = map[string]float64{}
	var cut []int32
	for id, report := range l.Reports {
		for _, t := range report.Topics {
			m.Reads[t.Topic] += load.PerSecond(t.Read, report.NowMs)
		}
		if len(report.Topics) >= reportedTopics {
			cut = append(cut, id)
		}
	}
	if len(cut) > 0 {
		slices.Sort(cut)
		m.addGap("the reads beyond the %d busiest topics of %s; --consumers states them",
			reportedTopics, nameBrokers(cut))
	}
}
