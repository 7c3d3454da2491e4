package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/admin/sizing"
	"weir/internal/ops/cli"
)

const (
	// reportedTopics is the most that a broker lists in its report of traffic.
	reportedTopics = 500
	// requestTimeout is how long a silent broker holds up one step.
	requestTimeout = 10 * time.Second
	// voterSilence is how long a controller may not have fetched before it counts as down.
	voterSilence = 3 * time.Second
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
		m.addGap("%s of %s: %s", what, cli.NameBrokers(byCause[cause]), cause)
	}
}

// measure only reads. It fails if the brokers or the topics cannot be listed, and records all else as gaps.
func measure(ctx context.Context, c *client.Client, o Options) (*measurement, error) {
	m := &measurement{}
	if err := m.readLayout(ctx, c); err != nil {
		return nil, err
	}
	responsive := m.readDirs(ctx, c)
	source := client.AnyNode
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
	var layout admin.Cluster
	if err := readBrokers(ctx, c, &layout); err != nil {
		return err
	}
	refused, err := layout.ReadTopics(ctx, c, client.Routed)
	if err != nil {
		return err
	}
	for _, t := range refused {
		m.IsUncertain, m.LacksState = true, true
		m.addGap("topic %s: %v", t.Name, t.Err)
	}
	for _, t := range layout.Topics {
		for _, p := range t.Partitions {
			m.Partitions = append(m.Partitions, sizing.Partition{Partition: layout.Placement(p)})
		}
	}
	for _, b := range layout.Brokers {
		m.Brokers = append(m.Brokers, sizing.Broker{ID: b.ID, Zone: b.Rack, IsDown: !b.Alive()})
	}
	if len(m.listLive()) == 0 {
		return errors.New("no broker is available")
	}
	return nil
}

// readBrokers includes the fenced ones if the cluster can list them.
func readBrokers(ctx context.Context, c *client.Client, layout *admin.Cluster) error {
	err := layout.ReadBrokers(ctx, c)
	if !errors.Is(err, kerr.UnsupportedVersion) { // as before Apache Kafka 2.8
		return err
	}
	metadata, err := c.Metadata(ctx, "listNodes")
	if err != nil {
		return err
	}
	for _, listed := range metadata.Brokers {
		b := layout.EnsureBroker(listed.NodeID)
		b.Rack, b.State = *cmp.Or(listed.Rack, new("")), admin.Up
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
			m.LacksState = m.LacksState || !b.IsDown // one that has just failed is still listed as in sync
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
	running, err := admin.ReadReassignments(ctx, c, source)
	if err != nil {
		m.addGap("moves under way, whose old and new replicas both count: %v", explain(err, "DESCRIBE on the cluster"))
		return
	}
	moves := map[balance.ID]admin.Reassignment{}
	for _, move := range running {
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
	req := client.QuorumRequest()
	res, err := client.SendTo[*kmsg.DescribeQuorumResponse](ctx, c, "describeMetadataQuorum", source, req)
	var quorum kmsg.DescribeQuorumResponseTopicPartition
	if err == nil {
		quorum, err = client.QuorumState(res)
	}
	m.setVoters(quorum, err)
}

func (m *measurement) setVoters(quorum kmsg.DescribeQuorumResponseTopicPartition, err error) {
	const what = "whether the controllers keep their majority"
	if errors.Is(err, kerr.UnsupportedVersion) {
		m.addGap("%s: the cluster uses ZooKeeper, or is too old to list them", what)
		return
	}
	if err != nil {
		m.LacksState = true
		m.addGap("%s: %v", what, explain(err, "DESCRIBE on the cluster"))
		return
	}
	var nowMs int64 // on the leader's clock; 0 before Apache Kafka 3.3, which reports no times
	for _, node := range slices.Concat(quorum.CurrentVoters, quorum.Observers) {
		nowMs = max(nowMs, node.LastFetchTimestamp)
	}
	for _, voter := range quorum.CurrentVoters {
		m.Voters = append(m.Voters, voter.ReplicaID)
		if voter.ReplicaID != quorum.LeaderID && nowMs-voter.LastFetchTimestamp > voterSilence.Milliseconds() {
			m.DownVoters = append(m.DownVoters, voter.ReplicaID)
		}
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
		m.LacksReads = true
		slices.Sort(cut)
		m.addGap("the reads beyond the %d busiest topics of %s; --consumers states them",
			reportedTopics, cli.NameBrokers(cut))
	}
}
