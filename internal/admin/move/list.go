package move

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/config"
	"weir/internal/metadata/balance"
	"weir/internal/metadata/moving"
)

// byMove is Running.StartedBy for the moves that this package has throttled.
const byMove = "weir move"

// Running is a move that has not ended.
type Running struct {
	client.Partition
	From, To         []int32 // the replicas before and after; for a move between disks, its broker
	Adding, Removing []int32
	Broker           int32  // of a move between disks, else -1
	FromDir, ToDir   string // of a move between disks
	Copied, Total    int64  // bytes; Total is -1 if it is unknown
	IsUpperLimit     bool   // Total includes records in remote storage, which are not copied
	Rate             int64  // the throttle in bytes per second; 0: none; -1: unknown
	StartedBy        string // by the record of its throttle; "" if it has none
	Problem          string // why it cannot advance
}

// BetweenDisks reports whether the replica stays on its broker.
func (r Running) BetweenDisks() bool { return r.ToDir != "" }

// InRun reports whether the move is part of a rebalance, a decommission or automatic balancing.
func (r Running) InRun() bool { return r.StartedBy != "" && r.StartedBy != byMove }

func (r Running) move() balance.Move { return balance.Move{ID: r.Partition, From: r.From, To: r.To} }

func (r Running) dirMove() DirMove {
	return DirMove{Replica: balance.Replica{ID: r.Partition, Broker: r.Broker}, From: r.FromDir, To: r.ToDir}
}

func (r Running) flows() []flow {
	if r.BetweenDisks() {
		return []flow{{r.Broker, moving.BetweenDisks}}
	}
	return flowsBetween(r.From, r.Adding)
}

// List returns all running moves in order of partition, whoever started them. It cannot see the moves between the disks
// of a broker that does not respond.
func List(ctx context.Context, c *client.Client) ([]Running, error) {
	k, err := connect(ctx, c)
	if err != nil {
		return nil, err
	}
	return k.list(ctx, nil)
}

// snapshot is what a list is made from.
type snapshot struct {
	reassignments []admin.Reassignment
	leaders       map[balance.ID]int32
	live          []int32
	disks         map[int32][]balance.Disk
	ledger        moving.Ledger
	defaults      map[string]string
	topics        topicConfigs // without those that this client may not read
	brokers       brokerConfigs
	hidesConfigs  bool
}

// list returns the moves of some partitions, or of all for nil.
func (k cluster) list(ctx context.Context, only []balance.ID) ([]Running, error) {
	var s snapshot
	listed, err := k.c.Reassignments(ctx)
	if err != nil {
		return nil, err
	}
	s.reassignments = slices.DeleteFunc(admin.NewReassignments(listed), func(m admin.Reassignment) bool {
		return only != nil && !slices.Contains(only, m.Name())
	})
	if s.live, err = k.ReadLive(ctx); err != nil {
		return nil, err
	}
	s.disks = k.readDisks(ctx, s.live, only)
	moves := s.findMoves()
	if len(moves) == 0 {
		return nil, ctx.Err()
	}
	if err := k.readDetails(ctx, &s, moves); err != nil {
		return nil, err
	}
	for i := range moves {
		s.addDetails(&moves[i])
	}
	return moves, nil
}

func (k cluster) readDetails(ctx context.Context, s *snapshot, moves []Running) error {
	var flows []flow
	var topics []string
	for _, m := range moves {
		flows, topics = append(flows, m.flows()...), append(topics, m.Topic)
	}
	topics = slices.Compact(topics)
	res, err := client.Send[*kmsg.MetadataResponse](ctx, k.c, "describeTopics", client.MetadataRequest(topics...))
	if err != nil {
		return err
	}
	s.leaders = map[balance.ID]int32{}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			s.leaders[balance.ID{Topic: *cmp.Or(t.Topic, new("")), Partition: p.Partition}] = p.Leader
		}
	}
	s.ledger, s.defaults, err = k.readLedger(ctx)
	if err == nil {
		s.topics, err = k.ReadConfigs(ctx, topics...)
	}
	if client.IsUnauthorized(err) {
		s.hidesConfigs = true
		return nil
	}
	s.brokers = k.readBrokerConfigs(ctx, brokersOf(flows))
	return err
}

// findMoves returns the moves with their progress.
func (s snapshot) findMoves() (moves []Running) {
	for _, m := range s.reassignments {
		r := Running{
			Partition: m.Name(), Adding: m.Adding, Removing: m.Removing, Broker: -1, Total: -1,
			From: balance.Without(m.Replicas, m.Adding...), To: balance.Without(m.Replicas, m.Removing...),
		}
		largest := int64(0)
		for _, id := range r.From {
			if dir, bytes := findLog(s.disks[id], r.Partition); dir != "" {
				largest = max(largest, bytes)
				r.Total = largest * int64(len(m.Adding))
			}
		}
		for _, id := range m.Adding {
			_, bytes := findLog(s.disks[id], r.Partition)
			r.Copied += min(bytes, largest)
		}
		moves = append(moves, r)
	}
	for broker, disks := range s.disks {
		for _, d := range disks {
			for id, copied := range d.Copies {
				from, total := findLog(disks, id)
				moves = append(moves, Running{
					Partition: id, From: []int32{broker}, To: []int32{broker}, Broker: broker,
					FromDir: from, ToDir: d.Path, Copied: min(copied, total), Total: total,
				})
			}
		}
	}
	slices.SortFunc(moves, func(a, b Running) int {
		return cmp.Or(a.Compare(b.Partition), cmp.Compare(a.Broker, b.Broker))
	})
	return moves
}

func (s snapshot) addDetails(r *Running) {
	r.Rate = s.findRate(*r)
	if r.BetweenDisks() {
		replica := r.dirMove().Replica
		if slices.ContainsFunc(s.ledger.Disks, func(d moving.DiskCopy) bool { return d.Replica == replica }) {
			r.StartedBy = byMove
		}
		return
	}
	r.IsUpperLimit = config.Tiered(s.topics[r.Topic]) && anySkips(s.brokers, r.Adding)
	awaited := r.Adding
	if len(r.To) < len(r.From) { // the controller then waits for the replicas that stay, too
		awaited = r.To
	}
	if down := balance.Without(awaited, s.live...); len(down) > 0 {
		r.Problem = fmt.Sprintf("broker %d is down", down[0])
	}
	if s.leaders[r.Partition] < 0 {
		r.Problem = "there is no leader to copy from"
	}
	// A reassignment loses the order of the old replicas, which the records have.
	adopt := func(m balance.Move, by string) {
		if m.ID == r.Partition && slices.Equal(m.To, r.To) && len(balance.Without(m.From, r.From...)) == 0 {
			r.From, r.StartedBy = m.From, by
		}
	}
	for _, c := range s.ledger.Copies {
		adopt(c.Move, byMove)
	}
	for _, e := range s.ledger.Journal.Moves {
		adopt(e.Move, nameRun(s.ledger.Journal))
	}
}

func nameRun(j balance.Journal) string {
	switch {
	case j.OwnedBy(balance.Controller):
		return "automatic balancing"
	case len(j.Leaving) > 0:
		return "weir decommission"
	}
	return "weir rebalance"
}

// findRate returns the lowest rate that applies to a move.
func (s snapshot) findRate(r Running) (lowest int64) {
	if s.hidesConfigs {
		return -1
	}
	for _, f := range r.flows() {
		list := splitList(s.topics[r.Topic][balance.Side(f.limit).ReplicasKey()])
		item := fmt.Sprintf("%d:%d", r.Partition.Partition, f.broker)
		isListed := slices.Contains(list, "*") || slices.Contains(list, item)
		isIdle := f.limit == moving.Sending && f.broker != s.leaders[r.Partition]
		if f.limit != moving.BetweenDisks && (!isListed || isIdle) {
			continue
		}
		if rate := f.findRate(s.defaults, s.brokers); rate > 0 && (lowest == 0 || rate < lowest) {
			lowest = rate
		}
	}
	return lowest
}
