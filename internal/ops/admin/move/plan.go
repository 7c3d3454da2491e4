package move

import (
	"context"
	"slices"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/racks"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// Request says what moves where.
type Request struct {
	Topic      string
	Partitions []int32 // nil: all of the topic
	From       []int32 // only the replicas on these brokers move; nil: those outside To
	// To lists the new replicas, leader first, if there is one partition and no From. Otherwise it lists the brokers to
	// choose from, and nil allows any.
	To       []int32
	Replicas int    // a new replication factor; 0 keeps it
	Dir      string // instead of To: the log directory to which the replicas on From move
	Rate     int64  // bytes per second; 0: no throttle
}

// DirMove takes a replica to another log directory of its broker.
type DirMove struct {
	balance.Replica
	From, To string
	Bytes    int64
}

// Plan is shown first and started later.
type Plan struct {
	Moves    []balance.Move // in order of partition
	DirMoves []DirMove
	Rate     int64 // that is asked for
	Review

	KeepsLeaders bool // the plan is out of date if it would remove a replica that leads
	TopicSize    int  // of a plan for a whole topic: it is out of date with any other number of partitions
	mustLead     bool // the plan fails unless the first replicas lead afterwards
}

// Empty reports whether everything is in place already. Notes then says where.
func (p Plan) Empty() bool { return len(p.Moves)+len(p.DirMoves) == 0 }

// Copied returns the bytes that the plan copies.
func (p Plan) Copied() int64 {
	bytes := balance.Plan{Moves: p.Moves}.Copied()
	for _, m := range p.DirMoves {
		bytes += m.Bytes
	}
	return bytes
}

// Propose plans a request, and changes nothing. The plan includes running moves that fulfil the request, so that a
// repeated command waits for them.
func Propose(ctx context.Context, c *client.Client, r Request) (Plan, error) {
	if err := checkRights(ctx, c, r); err != nil {
		return Plan{}, err
	}
	e, err := Connect(ctx, c)
	if err != nil {
		return Plan{}, err
	}
	model, _, err := e.ReadModel(ctx)
	if err != nil {
		return Plan{}, err
	}
	defaults, err := e.readConfigs(ctx, "")
	if err != nil && (r.Rate > 0 || !client.IsUnauthorized(err)) {
		return Plan{}, explainThrottleError(err)
	}
	model.MinRacks = racks.Parse(defaults[""], nil).Min
	p, err := newPlan(model, model.Drained, r)
	if err != nil || p.Empty() {
		return p, err
	}
	review := e.Review(ctx, model, p)
	review.Notes = append(p.Notes, review.Notes...)
	p.Review = review
	return p, nil
}

// ProposeLeader plans to make a replica the leader. It also becomes the preferred one, so that it keeps the leadership.
func ProposeLeader(ctx context.Context, c *client.Client, id client.Partition, broker int32) (Plan, error) {
	if err := checkRights(ctx, c, Request{}); err != nil {
		return Plan{}, err
	}
	e, err := Connect(ctx, c)
	if err != nil {
		return Plan{}, err
	}
	now, err := e.readPartitions(ctx, []balance.Move{{ID: id}})
	if err != nil {
		return Plan{}, err
	}
	p, exists := now[id]
	switch {
	case !exists:
		return Plan{}, admin.Refusef("there is no partition %s", id)
	case p.Reassigning():
		return Plan{}, refuseMoving(id)
	case !slices.Contains(p.Replicas, broker):
		return Plan{}, admin.Refusef("broker %d has no replica of %s, which is on %s",
			broker, id, cli.Join(p.Replicas, ","))
	case e.isDrained(broker):
		return Plan{}, refuseDrained(broker)
	case p.Leader < 0:
		return Plan{}, admin.Refusef(
			"%s has no leader; weir doctor partition %[1]s shows what each replica would lose", id)
	case !slices.Contains(p.ISR, broker):
		return Plan{}, admin.Refusef("the replica of %s on broker %d is not in sync, so it cannot lead", id, broker)
	case p.Leader == broker && p.Replicas[0] == broker:
		return Plan{}, nil
	}
	to := append([]int32{broker}, balance.Without(p.Replicas, broker)...)
	return Plan{Moves: []balance.Move{{ID: id, From: p.Replicas, To: to}}, mustLead: true}, nil
}

// newPlan is the pure part of Propose.
func newPlan(c *balance.Cluster, drained []int32, r Request) (Plan, error) {
	chosen, err := choosePartitions(c, r)
	if err != nil {
		return Plan{}, err
	}
	if err := checkRequest(c, r); err != nil {
		return Plan{}, err
	}
	p := Plan{Rate: r.Rate}
	if r.Partitions == nil && r.Dir == "" {
		p.TopicSize = len(chosen)
	}
	if r.Dir != "" {
		p.DirMoves, err = placeOnDisk(c, chosen, r)
	} else {
		p.Moves, err = placeOnBrokers(c, drained, chosen, r)
	}
	if err != nil {
		return Plan{}, err
	}
	if p.Empty() {
		return explainEmptyPlan(chosen, r)
	}
	if err := CheckShrinking(p.Moves); err != nil {
		return Plan{}, err
	}
	p.noteLateLeaders(chosen, drained)
	return p, nil
}

// CheckShrinking refuses moves that take replicas from an internal topic.
func CheckShrinking(moves []balance.Move) error {
	for _, m := range moves {
		if len(m.To) < len(m.From) && admin.InternalContent(m.Topic) != "" {
			return admin.Refusef("%s holds the state of the brokers, so its replication factor cannot fall "+
				"except with weir reassign-partitions: %s", m.Topic, admin.ShrinkGuide)
		}
	}
	return nil
}

// explainEmptyPlan says why nothing moves. That is an error only if the request cannot be the repetition of one that
// has succeeded.
func explainEmptyPlan(chosen []balance.Partition, r Request) (Plan, error) {
	var holders []int32
	for _, p := range chosen {
		holders = append(holders, p.Replicas...)
	}
	holders = slices.Compact(slices.Sorted(slices.Values(holders)))
	name := r.Topic
	if len(r.Partitions) == 1 {
		name = chosen[0].ID.String()
	}
	var p Plan
	unused := balance.Without(r.To, holders...)
	switch {
	case r.Dir != "":
		p.notef("The replicas are in %s already.", r.Dir)
	case len(r.From) > 0 && len(r.To) > 0 && len(unused) == len(r.To):
		return Plan{}, admin.Refusef("%s has no replica on %s; it is on %s",
			name, nameBrokers(r.From), nameBrokers(holders))
	case len(r.From) > 0:
		p.notef("%s has no replica on %s; it is on %s.", name, nameBrokers(r.From), nameBrokers(holders))
	case len(unused) > 0:
		p.notef("%s stays on %s, because replicas leave only the brokers that --to omits. "+
			"To use %s, move some with --from, or run weir rebalance.", name, nameBrokers(holders), nameBrokers(unused))
	default:
		p.notef("%s is on %s already.", name, nameBrokers(holders))
	}
	return p, nil
}

// noteLateLeaders names the partitions whose new first replica cannot take over at the end of the move.
func (p *Plan) noteLateLeaders(chosen []balance.Partition, drained []int32) {
	inSync := map[balance.ID][]int32{}
	for _, partition := range chosen {
		inSync[partition.ID] = balance.Without(partition.ISR, drained...)
	}
	var late []balance.ID
	for _, m := range p.Moves {
		if first := m.To[0]; slices.Index(m.From, first) > 0 && !slices.Contains(inSync[m.ID], first) {
			late = append(late, m.ID)
		}
	}
	if len(late) > 0 {
		p.notef("The first replica of %s is out of sync or drained, so it cannot lead yet.", cli.Some(late))
	}
}

// nameBrokers writes the ids without spaces, as --from and --to take them.
func nameBrokers(ids []int32) string {
	return cli.Plural(len(ids), "broker") + " " + cli.Join(ids, ",")
}

func choosePartitions(c *balance.Cluster, r Request) (chosen []balance.Partition, _ error) {
	var ids []int32
	for _, p := range c.Partitions {
		if p.Topic == r.Topic && (r.Partitions == nil || slices.Contains(r.Partitions, p.Partition)) {
			chosen, ids = append(chosen, p), append(ids, p.Partition)
		}
	}
	if missing := balance.Without(r.Partitions, ids...); len(missing) > 0 {
		return nil, admin.Refusef("there is no partition %s-%d", r.Topic, missing[0])
	}
	if len(chosen) == 0 {
		return nil, admin.Refusef("there is no topic %q", r.Topic)
	}
	return chosen, nil
}

func checkRequest(c *balance.Cluster, r Request) error {
	switch {
	case r.Rate < 0 || r.Replicas < 0:
		return admin.Refusef("the throttle and the replication factor cannot be negative")
	case r.Dir != "" && (len(r.From) == 0 || len(r.To) > 0 || r.Replicas > 0):
		return admin.Refusef("a move between disks names its broker, and no other brokers or replication factor")
	case len(r.From)+len(r.To)+r.Replicas == 0:
		return admin.Refusef("the request names no brokers")
	}
	named, loads := slices.Concat(r.From, r.To), c.Loads(nil)
	for i, id := range named {
		if slices.Contains(named[:i], id) {
			return admin.Refusef("broker %d is named twice", id)
		}
		if c.Broker(id) == nil && (loads[id].Replicas == 0 || i >= len(r.From)) {
			return admin.Refusef("there is no broker %d", id)
		}
	}
	return nil
}

func refuseMoving(id balance.ID) error {
	return admin.Refusef("%s is moving already; wait for that with weir move wait, or run weir move cancel %[1]s", id)
}

func refuseDrained(broker int32) error {
	return admin.Refusef("broker %d is drained; weir drain %[1]d --undo returns it", broker)
}
