package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/storage/salvage"
	"weir/internal/tool/cli"
	"weir/internal/tool/client"
)

// replica is one replica of a partition, as far as its broker tells.
type replica struct {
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

// RunPartition shows the replicas of one partition, and what each as its leader would lose.
func RunPartition(ctx context.Context, e *cli.Env, o Options, name string) error {
	topic, id, err := parsePartition(name)
	if err != nil {
		return err
	}
	o.Env = e
	c, err := client.Connect(o.Options)
	if err != nil {
		return err
	}
	defer c.Close()
	r := &reader{c, &Cluster{ConnectFlags: o.connectFlags()}}
	if err := r.metadata(ctx); err != nil {
		return broken(ctx, err)
	}
	p, replicas, err := r.readPartition(ctx, topic, id)
	r.printUnread(e)
	if err != nil {
		return err
	}
	if o.Output == "" {
		r.show(e, *p, replicas)
	} else if err := e.Show(o.Output, replicaTable(replicas)); err != nil {
		return err
	}
	if severity := r.partitionSeverity(*p); severity != Advice {
		return cli.Exit(int(severity))
	}
	return nil
}

// readPartition narrows the metadata to one partition, and reads the state of its replicas.
func (r *reader) readPartition(ctx context.Context, topic string, id int32) (*Partition, []replica, error) {
	p := r.partition(topic, id)
	if p == nil {
		return nil, nil, cli.Failf("there is no partition %s-%d", topic, id)
	}
	r.Unread = nil // of other topics
	if err := r.eligible(ctx, topic, id); err != nil {
		return nil, nil, err
	}
	r.Topics = []Topic{{Name: topic, ID: r.topic(topic).ID, MinInSync: 1, Partitions: []Partition{*p}}}
	p = r.partition(topic, id)
	r.read(ctx, "offline replicas", r.damage)
	r.read(ctx, "damaged records", r.truncations)
	r.read(ctx, "log ends", r.logEnds)
	r.read(ctx, "controllers", r.quorum)
	return p, r.replicas(ctx, *p), nil
}

// PartitionReport says what is wrong with one partition.
type PartitionReport struct {
	Findings []Finding
	Choices  []Cure // the ways to a leader, if it has none
	Unread   []string
}

// ExplainPartition examines one partition. Commands in the report reach the cluster with connectFlags.
func ExplainPartition(ctx context.Context, c *client.Client, connectFlags, topic string, id int32) (PartitionReport, error) {
	r := &reader{Client: c, Cluster: &Cluster{ConnectFlags: connectFlags}}
	if err := r.metadata(ctx); err != nil {
		return PartitionReport{}, err
	}
	p, replicas, err := r.readPartition(ctx, topic, id)
	if err != nil {
		return PartitionReport{}, err
	}
	if r.Quorum.Lost {
		return PartitionReport{Findings: noQuorum(r.Cluster), Unread: r.Unread}, nil
	}
	r.read(ctx, "settings", r.settings)
	r.read(ctx, "reassignments", r.reassignments)
	r.Cluster.Reassignments = slices.DeleteFunc(r.Cluster.Reassignments, func(m Reassignment) bool { return m.compare(*p) != 0 })
	r.Brokers = slices.DeleteFunc(r.Brokers, func(b Broker) bool { return !b.Alive && !slices.Contains(p.Replicas, b.ID) })
	for i := range r.Brokers {
		damage := &r.Brokers[i].Damage
		damage.Segments = r.damagedSegments(r.Brokers[i].ID, *p)
		damage.Total = len(damage.Segments)
	}
	report := PartitionReport{Unread: r.Unread}
	for _, check := range []func(*Cluster) []Finding{
		deadBrokers, unreachableBrokers, damagedReplicas, damagedRecords, leaderless, shortOfInSync, lagging,
	} {
		report.Findings = append(report.Findings, check(r.Cluster)...)
	}
	if p.Leader < 0 {
		report.Choices = r.leaderChoices(*p, replicas)
	}
	return report, nil
}

// partitionSeverity is the exit code of weir doctor partition.
func (c *Cluster) partitionSeverity(p Partition) Severity {
	switch {
	case !c.served(p) || len(c.damagedSegments(p.Leader, p)) > 0:
		return Broken
	case len(c.Unread) > 0:
		return Risk
	}
	return Advice
}

// damagedSegments returns the unrepaired damage that a broker reports for a partition.
func (c *Cluster) damagedSegments(broker int32, p Partition) (out []salvage.DamagedSegment) {
	for _, b := range c.Brokers {
		for _, d := range b.Damage.Segments {
			if b.ID == broker && d.Topic == p.Topic && d.Partition == p.ID {
				out = append(out, d)
			}
		}
	}
	return out
}

func parsePartition(name string) (string, int32, error) {
	i := strings.LastIndexByte(name, '-')
	id, err := strconv.ParseInt(name[i+1:], 10, 32)
	if i <= 0 || err != nil || id < 0 {
		return "", 0, cli.Failf("%q is not a partition; example: orders-3", name)
	}
	return name[:i], int32(id), nil
}

func (r *reader) replicas(ctx context.Context, p Partition) []replica {
	out := make([]replica, len(p.Replicas))
	furthest := int64(-1)
	for i, id := range p.Replicas {
		b := r.broker(id)
		out[i] = replica{
			Broker: id, Alive: b.Alive, InSync: slices.Contains(p.InSync, id), Seen: b.Seen, End: -1, Epoch: -1, Missing: -1,
			Safe: slices.Contains(p.InSync, id) || slices.Contains(p.Eligible, id),
		}
		if b.Alive {
			err := r.ends(ctx, p, &out[i])
			if end, ok := p.Ends[id]; ok {
				out[i].End, out[i].Epoch = end.Offset, end.Epoch
			}
			if err != nil && out[i].End < 0 && !slices.Contains(p.Damaged, id) {
				r.skip(fmt.Sprintf("the log end on broker %d", id), err)
			}
		} else if b.Unresponsive {
			r.skip(fmt.Sprintf("broker %d", id), errUnresponsive)
		}
		furthest = max(furthest, out[i].End)
	}
	// Without the end of a replica that has every committed record, the furthest one may itself lack records.
	complete := slices.ContainsFunc(out, func(c replica) bool { return c.Safe && c.End >= 0 })
	for i := range out {
		if out[i].End >= 0 && (complete || out[i].End < furthest) {
			out[i].Missing = furthest - out[i].End
		}
	}
	return out
}

// debugging is the replica id for which a broker answers whether it leads or not.
const debugging = -2

// ends asks one replica how far its log goes and when its newest record was made; what it does not tell stays unknown.
func (r *reader) ends(ctx context.Context, p Partition, c *replica) error {
	for _, timestamp := range []int64{-1, -3} { // the end; the newest record
		req := kmsg.NewPtrListOffsetsRequest()
		req.ReplicaID = debugging
		t := kmsg.NewListOffsetsRequestTopic()
		t.Topic = p.Topic
		q := kmsg.NewListOffsetsRequestTopicPartition()
		q.Partition, q.Timestamp, q.CurrentLeaderEpoch = p.ID, timestamp, -1
		t.Partitions = append(t.Partitions, q)
		req.Topics = append(req.Topics, t)
		resp, err := client.AskNode[*kmsg.ListOffsetsResponse](ctx, r.Client, "listOffsets", c.Broker, req)
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return errors.New("the response lacks the partition")
		}
		if err := client.Refused(resp.Topics[0].Partitions[0].ErrorCode, nil); err != nil {
			return err
		}
		if a := resp.Topics[0].Partitions[0]; timestamp == -1 {
			c.End, c.Epoch = a.Offset, a.LeaderEpoch
		} else {
			c.Newest = stamp(a.Timestamp)
		}
	}
	return nil
}

func replicaTable(replicas []replica) cli.Table {
	t := cli.Table{Columns: []string{"broker", "alive", "inSync", "mayLead", "logEnd", "leaderEpoch", "newestRecord", "lastSeen", "lacks"}}
	for _, c := range replicas {
		t.Add(c.Broker, c.Alive, c.InSync, c.Safe, known(c.End), known(int64(c.Epoch)), when(c.Newest), when(c.Seen), known(c.Missing))
	}
	return t
}

func known(n int64) any {
	if n < 0 {
		return nil
	}
	return n
}

func when(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.Format(time.DateTime)
}

func (r *reader) show(e *cli.Env, p Partition, replicas []replica) {
	if p.Leader >= 0 {
		e.Printf("%s is led by broker %d; in sync: %v of %v\n\n", p, p.Leader, p.InSync, p.Replicas)
	} else {
		e.Printf("%s has no leader: it cannot be read or written\n\n", p)
	}
	t := replicaTable(replicas)
	if err := e.Show("table", t); err != nil {
		e.Errorf("%v", err)
	}
	for _, id := range p.Damaged {
		e.Printf("\nbroker %d has taken its replica offline: see its log and docs/operate/recovery.md\n", id)
	}
	for _, id := range p.Replicas {
		for _, d := range r.damagedSegments(id, p) {
			e.Printf("\nbroker %d has damaged records from offset %d in %s (%s): see docs/operate/recovery.md\n", id, d.Offset, d.File, d.State)
		}
	}
	if p.Leader >= 0 {
		return
	}
	e.Println()
	if r.Quorum.Lost {
		e.Println("start the controllers that are down: no leader can be elected without a quorum")
		return
	}
	for _, choice := range r.leaderChoices(p, replicas) {
		e.Printf("%s\n", choice.What)
		if choice.Command != "" {
			e.Printf("  $ %s\n", choice.Command)
		}
	}
}

func (r *reader) leaderChoices(p Partition, replicas []replica) (choices []Cure) {
	add := func(format string, args ...any) { choices = append(choices, Cure{What: fmt.Sprintf(format, args...)}) }
	best, compared := r.mostComplete(p)
	for _, c := range replicas {
		switch {
		case !c.Alive && c.Safe:
			add("start broker %d: it had every committed record, so nothing is lost if its disk is intact", c.Broker)
		case !c.Alive:
			add("start broker %d: it may hold records that the others lack", c.Broker)
		case compared && c.Broker == best:
			add("let broker %d lead: %s%s", best, loss(c), r.reachCaveat(p, best)+r.apacheCaveat(p, best))
			choices[len(choices)-1].Command = r.electUnclean([]Partition{p})[0].Command
		case c.End < 0:
			add("see the log of broker %d: it does not report how far its replica reaches", c.Broker)
		}
	}
	return choices
}

// loss says what is given up when a replica leads that is not known to have everything.
func loss(c replica) string {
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
