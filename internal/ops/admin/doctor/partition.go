package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/storage/salvage"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// Replica is one replica of a partition, as far as its broker tells.
type Replica struct {
	Broker  int32
	Alive   bool
	InSync  bool
	Safe    bool  // it has every committed record: in sync, or eligible (ELR)
	End     int64 // its log end offset; -1 unknown
	Epoch   int32 // of its last record; -1 unknown
	Newest  time.Time
	Seen    time.Time
	Missing int64 // records that another living replica has and this one has not; -1 unknown
}

// ReadPartition returns the cluster narrowed to one partition, and that partition's replicas. With an error the cluster is nil
// only if it cannot be read at all.
func ReadPartition(ctx context.Context, c *client.Client, connectFlags, topic string, id int32) (*Cluster, []Replica, error) {
	r := &reader{c, &Cluster{ConnectFlags: connectFlags, withinRights: c.Rights() != nil}}
	if err := r.metadata(ctx); err != nil {
		return nil, nil, err
	}
	replicas, err := r.readPartition(ctx, topic, id)
	return r.Cluster, replicas, err
}

// readPartition narrows the metadata to one partition, and reads the state of its replicas.
func (r *reader) readPartition(ctx context.Context, topic string, id int32) ([]Replica, error) {
	p := r.Partition(topic, id)
	if p == nil {
		return nil, cli.Failf("there is no partition %s-%d", topic, id)
	}
	r.Unread = nil // of other topics
	if err := r.eligible(ctx, topic, id); err != nil {
		return nil, err
	}
	r.Topics = []Topic{{Name: topic, ID: r.Topic(topic).ID, MinInSync: 1, Partitions: []Partition{*p}}}
	p = r.Partition(topic, id)
	r.read(ctx, "offline replicas", r.damage)
	r.read(ctx, "damaged records", r.truncations)
	r.read(ctx, "log ends", r.logEnds)
	r.read(ctx, "controllers", r.surveyQuorum)
	return r.replicas(ctx, *p), nil
}

// PartitionReport says what is wrong with one partition.
type PartitionReport struct {
	Findings []Finding
	Choices  []Cure // the ways to a leader, if it has none
	Unread   []string
	Limited  bool // the client may not read everything
}

// ExplainPartition examines one partition. Commands in the report reach the cluster with connectFlags.
func ExplainPartition(ctx context.Context, c *client.Client, connectFlags, topic string, id int32) (PartitionReport, error) {
	cluster, replicas, err := ReadPartition(ctx, c, connectFlags, topic, id)
	if err != nil {
		return PartitionReport{}, err
	}
	r := &reader{c, cluster}
	p := r.Partition(topic, id)
	if r.Quorum.Lost {
		return PartitionReport{Findings: arrange(noQuorum(r.Cluster)), Unread: r.Unread}, nil
	}
	r.read(ctx, "settings", r.settings)
	if slices.ContainsFunc(p.Replicas, r.IsDrained) {
		r.read(ctx, "slow brokers", r.readSlowBrokers)
	}
	r.read(ctx, "reassignments", r.reassignments)
	r.Reassignments = slices.DeleteFunc(r.Reassignments, func(m Reassignment) bool { return m.Compare(*p) != 0 })
	r.Brokers = slices.DeleteFunc(r.Brokers, func(b Broker) bool { return !b.Alive() && !slices.Contains(p.Replicas, b.ID) })
	for i := range r.Brokers {
		if !slices.Contains(p.Replicas, r.Brokers[i].ID) {
			r.Brokers[i].Drain = "" // that does not concern this partition
		}
		damage := &r.Brokers[i].Damage
		damage.Segments = r.DamagedSegments(r.Brokers[i].ID, *p)
		damage.Total = len(damage.Segments)
	}
	report := PartitionReport{Unread: r.Unread, Limited: r.Unauthorized}
	for _, check := range []func(*Cluster) []Finding{
		deadBrokers, damagedReplicas, damagedRecords, leaderless, shortOfInSync, lagging, drainedBrokers,
	} {
		report.Findings = merge(report.Findings, check(r.Cluster))
	}
	report.Findings = arrange(report.Findings)
	if p.Leader < 0 {
		report.Choices = r.LeaderChoices(*p, replicas)
	}
	return report, nil
}

// PartitionSeverity is the exit code of weir doctor partition.
func (c *Cluster) PartitionSeverity(p Partition) Severity {
	switch {
	case !c.served(p) || len(c.DamagedSegments(p.Leader, p)) > 0:
		return Broken
	case len(c.Unread) > 0:
		return Risk
	}
	return Advice
}

// DamagedSegments returns the unrepaired damage that a broker reports for a partition.
func (c *Cluster) DamagedSegments(broker int32, p Partition) (out []salvage.DamagedSegment) {
	for _, b := range c.Brokers {
		for _, d := range b.Damage.Segments {
			if b.ID == broker && d.Topic == p.Topic && d.Partition == p.ID {
				out = append(out, d)
			}
		}
	}
	return out
}

func (r *reader) replicas(ctx context.Context, p Partition) []Replica {
	out := make([]Replica, len(p.Replicas))
	furthest := int64(-1)
	for i, id := range p.Replicas {
		b := r.EnsureBroker(id)
		out[i] = Replica{
			Broker: id, Alive: b.Alive(), InSync: slices.Contains(p.InSync, id), Seen: b.Seen, End: -1, Epoch: -1, Missing: -1,
			Safe: slices.Contains(p.InSync, id) || slices.Contains(p.Eligible, id),
		}
		if b.Alive() {
			err := r.ends(ctx, p, &out[i])
			if end, ok := p.Ends[id]; ok {
				out[i].End, out[i].Epoch = end.Offset, end.Epoch
			}
			if err != nil && out[i].End < 0 && !slices.Contains(p.Damaged, id) {
				r.skip(fmt.Sprintf("the log end on broker %d", id), err)
			}
		} else if b.State == admin.Silent {
			r.skip(fmt.Sprintf("broker %d", id), unresponsive(*b))
		}
		furthest = max(furthest, out[i].End)
	}
	// Without the end of a replica that has every committed record, the furthest one may itself lack records.
	complete := slices.ContainsFunc(out, func(c Replica) bool { return c.Safe && c.End >= 0 })
	for i := range out {
		if out[i].End >= 0 && (complete || out[i].End < furthest) {
			out[i].Missing = furthest - out[i].End
		}
	}
	return out
}

// ends asks one replica how far its log goes and when its newest record was made; what it does not tell stays unknown.
func (r *reader) ends(ctx context.Context, p Partition, c *Replica) error {
	for _, timestamp := range []int64{-1, -3} { // the end; the newest record
		req := admin.OffsetsRequest([]client.Partition{p.Name()}, timestamp)
		req.ReplicaID = admin.AnyReplica
		resp, err := client.SendWhole[*kmsg.ListOffsetsResponse](ctx, r.Client, "listOffsets", c.Broker, req)
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return errors.New("the response lacks the partition")
		}
		if a := resp.Topics[0].Partitions[0]; timestamp == -1 {
			c.End, c.Epoch = a.Offset, a.LeaderEpoch
		} else {
			c.Newest = stamp(a.Timestamp)
		}
	}
	return nil
}

// LeaderChoices returns the ways in which a partition without a leader can get one.
func (c *Cluster) LeaderChoices(p Partition, replicas []Replica) (choices []Cure) {
	add := func(format string, args ...any) { choices = append(choices, Cure{What: fmt.Sprintf(format, args...)}) }
	if c.hidesLeader(p) {
		return c.missingListener(Broker{ID: p.InSync[slices.IndexFunc(p.InSync, c.isUnlisted)]}).Cures
	}
	best, compared := c.mostComplete(p)
	for _, r := range replicas {
		switch {
		case !r.Alive && r.Safe:
			add("start broker %d: it had every committed record, so nothing is lost if its disk is intact", r.Broker)
		case !r.Alive:
			add("start broker %d: it may hold records that the others lack", r.Broker)
		case compared && r.Broker == best:
			elect := c.electUnclean([]Partition{p})[0]
			elect.What = fmt.Sprintf("let broker %d lead: %s%s", best, loss(r), c.reachCaveat(p, best)+c.apacheCaveat(p, best))
			elect.Cost = "the records that it lacks"
			choices = append(choices, elect)
		case r.End < 0:
			add("see the log of broker %d: it does not report how far its replica reaches", r.Broker)
		}
	}
	return orderFixes(choices)
}

// loss says what is given up when a replica leads that is not known to have everything.
func loss(c Replica) string {
	if c.End < 0 {
		return "how far its log goes is not known, nor what is lost"
	}
	text := fmt.Sprintf("records from offset %d on are lost", c.End)
	if !c.Newest.IsZero() {
		text += ", those acknowledged after " + c.Newest.Format(time.DateTime)
	}
	if c.Missing > 0 {
		text += fmt.Sprintf(" (another living replica has %d of them)", c.Missing)
	}
	return text
}
