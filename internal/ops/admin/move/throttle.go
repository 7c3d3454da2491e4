package move

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/poll"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/moving"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

var sides = []balance.Side{balance.LeaderSide, balance.FollowerSide, balance.DiskSide}

// Tidy removes the throttles of the moves that have ended.
func Tidy(ctx context.Context, c *client.Client) error {
	e, err := Connect(ctx, c)
	if err != nil {
		return err
	}
	_, err = e.tidy(ctx, nil)
	return err
}

// tidy returns once there is nothing to change, and reports whether throttles of this package remain.
// begun lists partitions whose moves are known not to be starting.
func (e *Engine) tidy(ctx context.Context, begun []balance.ID) (remain bool, err error) {
	var shortened []string // topics
	err = retry(ctx, func() error {
		l, v, topics, err := e.survey(ctx, begun)
		if err != nil {
			return err
		}
		remain = !l.Empty()
		edits := l.Repair(v)
		if len(edits) == 0 {
			edits = l.Release(v)
		}
		if len(edits) == 0 {
			return e.dropEmptyLists(ctx, shortened)
		}
		for _, edit := range edits {
			if edit.Topic != "" {
				shortened = append(shortened, edit.Topic)
			}
		}
		if err := e.apply(ctx, edits, topics); err != nil {
			return err
		}
		return errors.New("the change of the throttles has not taken effect")
	})
	return remain, err
}

// survey reads the ledger first, so that everything else is at least as new.
func (e *Engine) survey(ctx context.Context, begun []balance.ID) (moving.Ledger, moving.View, configs, error) {
	v := moving.View{Now: time.Now(), Begun: begun, Brokers: map[string]map[string]string{}}
	l, _, err := e.ReadLedger(ctx)
	if err != nil {
		return l, v, nil, err
	}
	own, foreign, err := e.splitRecords(ctx, l, begun)
	if err != nil {
		return l, v, nil, err
	}
	copies := slices.DeleteFunc(slices.Clone(own), func(m balance.Move) bool { return len(m.Adding()) == 0 })
	topics, err := e.readConfigs(ctx, listTopics(copies)...)
	if err != nil {
		return l, v, nil, err
	}
	var brokers []int32
	var onDisks []balance.ID
	for _, d := range l.Disks {
		brokers, onDisks = append(brokers, d.Broker), append(onDisks, d.ID)
	}
	for id, b := range e.readBrokerConfigs(ctx, l.Brokers()) {
		v.Brokers[fmt.Sprint(id)] = b.Own
	}
	v.Topics, v.Disks = topics.of, e.readDisks(ctx, brokers, onDisks)
	partitions, err := e.readPartitions(ctx, own)
	v.Partitions = map[balance.ID]balance.Partition{}
	maps.Copy(v.Partitions, partitions)
	presumeMoving(v.Partitions, foreign)
	return l, v, topics, err
}

// splitRecords returns the recorded moves. The foreign ones are of topics on which this client lacks the rights to
// release them, and must not make its own work fail. Those in begun are its own work.
func (e *Engine) splitRecords(
	ctx context.Context, l moving.Ledger, begun []balance.ID,
) (own, foreign []balance.Move, _ error) {
	var moves []balance.Move
	var needed []client.Right // for each move
	for _, c := range l.Copies {
		moves = append(moves, c.Move)
		needed = append(needed, client.OnTopic(kmsg.ACLOperationAlterConfigs, c.Topic))
	}
	for _, d := range l.Disks {
		moves = append(moves, balance.Move{ID: d.ID, From: []int32{d.Broker}})
		needed = append(needed, client.OnTopic(kmsg.ACLOperationDescribe, d.Topic))
	}
	onTopics, err := readTopicOperations(ctx, e.c, needed)
	for i, m := range moves {
		if onTopics.lacks(needed[i]) && !slices.Contains(begun, m.ID) {
			foreign = append(foreign, m)
		} else {
			own = append(own, m)
		}
	}
	return own, foreign, err
}

// presumeMoving marks partitions as moving to an unknown target. The ledger neither releases nor repairs the
// copies of those, and keeps the rates for them.
func presumeMoving(partitions map[balance.ID]balance.Partition, moves []balance.Move) {
	for _, m := range moves {
		replicas := slices.Concat(partitions[m.ID].Replicas, m.From)
		partitions[m.ID] = balance.Partition{ID: m.ID, Replicas: replicas, Removing: replicas}
	}
}

// dropEmptyLists deletes the keys that remain if two processes subtract a list's last items at once.
func (e *Engine) dropEmptyLists(ctx context.Context, topics []string) error {
	all, err := e.readConfigs(ctx, topics...)
	if err != nil {
		return err
	}
	var edits []moving.Edit
	for topic, values := range all {
		for _, side := range []balance.Side{balance.LeaderSide, balance.FollowerSide} {
			if value, isSet := values[side.ReplicasKey()]; isSet && value == "" {
				edits = append(edits, moving.Edit{Edit: balance.Edit{Topic: topic, Key: side.ReplicasKey()}})
			}
		}
	}
	return e.apply(ctx, edits, nil)
}

// tidyIfAllowed is tidy for work that needs no throttle, and therefore no rights to configs.
func (e *Engine) tidyIfAllowed(ctx context.Context, begun []balance.ID) error {
	remain, err := e.tidy(ctx, begun)
	if err == nil || client.IsUnauthorized(err) && !remain {
		return nil
	}
	return fmt.Errorf("throttles may remain, which weir move wait removes: %w", err)
}

// throttle records and throttles the moves of a plan that are about to start, and waits until their brokers know of it.
func (e *Engine) throttle(ctx context.Context, p Plan) error {
	l, _, err := e.ReadLedger(ctx)
	if err != nil {
		return err
	}
	topics, err := e.readConfigs(ctx, listTopics(p.Moves)...)
	if err != nil {
		return err
	}
	var disks []moving.DiskCopy
	for _, m := range p.DirMoves {
		disks = append(disks, moving.DiskCopy{Replica: m.Replica, Dir: m.To})
	}
	edits := l.Begin(moving.Start{Unix: time.Now().Unix(), Rate: p.Rate}, p.Moves, disks, topics.of)
	if err := e.apply(ctx, edits, topics); err != nil {
		return err
	}
	if err := e.awaitRecord(ctx, edits); err != nil {
		return err
	}
	return e.throttleOldBrokers(ctx, p)
}

// throttleOldBrokers gives a plan's rate to those of its brokers that ignore the cluster-wide one, and have none.
// Record the moves first, or the rates would pass for unused.
func (e *Engine) throttleOldBrokers(ctx context.Context, p Plan) error {
	flows := p.listFlows()
	brokers := balance.Without(listBrokers(flows), e.drained...) // those send nothing, and may not respond
	e.readVersions(ctx, brokers)
	if !slices.ContainsFunc(brokers, func(id int32) bool { return e.ignoresDefaults[id] }) {
		return nil
	}
	l, _, err := e.ReadLedger(ctx)
	if err != nil {
		return err
	}
	described := e.readBrokerConfigs(ctx, brokers)
	var edits []moving.Edit
	for _, id := range brokers {
		b, responds := described[id]
		if !responds {
			e.hint("broker %d does not respond, so the throttle may not apply to it", id)
		}
		for _, side := range sides {
			isUsed := slices.Contains(flows, balance.Flow{Broker: id, Side: side})
			if isUsed && b.IgnoresDefaults && b.Own[side.RateKey()] == "" {
				more, _ := l.SetRate(moving.Limit(side), fmt.Sprint(id), "", p.Rate) // it replaces nothing
				edits = append(edits, more...)
			}
		}
	}
	if err := e.apply(ctx, edits, nil); err != nil {
		return err
	}
	return e.awaitRecord(ctx, edits)
}

// awaitRecord waits until the first edit can be read back, so that what follows sees the ledger with it. It gives up
// without an error, because another process may have released the record already.
func (e *Engine) awaitRecord(ctx context.Context, edits []moving.Edit) error {
	if len(edits) == 0 {
		return nil
	}
	end := time.Now().Add(lagTimeout)
	return poll.Until(ctx, slowestPoll, func() (bool, error) {
		_, defaults, err := e.ReadLedger(ctx)
		_, isSet := defaults[edits[0].Key]
		return isSet || time.Now().After(end), err
	})
}

func explainThrottleError(err error) error {
	if client.IsUnauthorized(err) {
		return fmt.Errorf("cannot throttle the move, which --no-throttle does without: %w", err)
	}
	return err
}

// RateChange is a new throttle for all running moves. They cannot differ, because a broker has one rate for all.
type RateChange struct {
	Rate     int64
	Moves    []Running
	Warnings []string // the throttles of others that it replaces until the moves end
}

// ProposeRate plans a new throttle in bytes per second, and changes nothing.
func ProposeRate(ctx context.Context, c *client.Client, rate int64) (RateChange, error) {
	if rate < 1 {
		return RateChange{}, cli.Failf("the throttle must be at least 1 B/s")
	}
	err := CheckRights(ctx, c,
		client.OnCluster(kmsg.ACLOperationDescribe), client.OnCluster(kmsg.ACLOperationAlterConfigs))
	if err != nil {
		return RateChange{}, err
	}
	e, err := Connect(ctx, c)
	if err != nil {
		return RateChange{}, err
	}
	change, _, err := e.planRate(ctx, rate)
	if err != nil {
		return RateChange{}, err
	}
	return change, CheckRights(ctx, c, listTopicRights(change.Moves)...)
}

// Apply sets the throttle, also for moves that had none. It replaces no throttle that the proposal has not warned of.
func (r RateChange) Apply(ctx context.Context, c *client.Client) error {
	e, err := Connect(ctx, c)
	if err != nil {
		return err
	}
	now, edits, err := e.planRate(ctx, r.Rate)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(now.Warnings, func(w string) bool { return !slices.Contains(r.Warnings, w) }) {
		return cli.Failf("someone has set a throttle meanwhile, so nothing was changed")
	}
	// The moves are recorded before the rates, which Tidy would otherwise take for unused.
	unrecorded := Plan{Rate: r.Rate}
	for _, m := range now.Moves {
		switch {
		case m.StartedBy != "":
		case m.BetweenDisks():
			unrecorded.DirMoves = append(unrecorded.DirMoves, m.dirMove())
		default:
			unrecorded.Moves = append(unrecorded.Moves, m.move())
		}
	}
	if err := e.throttle(ctx, unrecorded); err != nil {
		return err
	}
	if err := e.apply(ctx, edits, nil); err != nil {
		return err
	}
	if err := e.awaitRecord(ctx, edits); err != nil {
		return err
	}
	_, err = e.tidy(ctx, nil)
	return err
}

func (e *Engine) planRate(ctx context.Context, rate int64) (RateChange, []moving.Edit, error) {
	listing, err := e.list(ctx, nil)
	if err != nil {
		return RateChange{}, nil, err
	}
	moves := listing.Moves
	if len(moves) == 0 {
		return RateChange{}, nil, admin.Refusef("nothing is moving; a new move takes --throttle")
	}
	l, _, err := e.ReadLedger(ctx)
	if err != nil {
		return RateChange{}, nil, err
	}
	var flows []balance.Flow
	for _, m := range moves {
		flows = append(flows, m.listFlows(m.From...)...)
	}
	change, own := RateChange{Rate: rate, Moves: moves}, e.readBrokerConfigs(ctx, listBrokers(flows))
	var edits []moving.Edit
	set := func(limit moving.Limit, broker, current, whose string) {
		more, replaced := l.SetRate(limit, broker, current, rate)
		edits = append(edits, more...)
		if replaced != "" {
			change.Warnings = append(change.Warnings, fmt.Sprintf(
				"%s has %s=%s, which is replaced until the moves end.", whose, limit.Key(), replaced))
		}
	}
	for _, side := range sides {
		limit, usesDefault := moving.Limit(side), false
		for _, id := range listBrokers(flows) {
			switch current := own[id].Own[limit.Key()]; {
			case !slices.Contains(flows, balance.Flow{Broker: id, Side: side}):
			case current == "" && !own[id].IgnoresDefaults:
				usesDefault = true
			default:
				set(limit, fmt.Sprint(id), current, fmt.Sprintf("Broker %d", id))
			}
		}
		if usesDefault {
			set(limit, "", l.Default(limit), "The cluster")
		}
	}
	return change, edits, nil
}
