package move

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/admin/rebalance"
	"weir/internal/cli"
	"weir/internal/metadata/balance"
	"weir/internal/metadata/moving"
)

// Tidy removes the throttles of the moves that have ended.
func Tidy(ctx context.Context, c *client.Client) error {
	k, err := connect(ctx, c)
	if err != nil {
		return err
	}
	_, err = k.tidy(ctx, nil)
	return err
}

// tidy returns once there is nothing to change, and reports whether throttles of this package remain.
// begun lists partitions whose moves are known not to be starting.
func (k cluster) tidy(ctx context.Context, begun []balance.ID) (remain bool, err error) {
	var shortened []string // topics
	err = rebalance.Retry(ctx, func() error {
		l, v, topics, err := k.survey(ctx, begun)
		if err != nil {
			return err
		}
		remain = !l.Empty()
		edits := l.Repair(v)
		if len(edits) == 0 {
			edits = l.Release(v)
		}
		if len(edits) == 0 {
			return k.dropEmptyLists(ctx, shortened)
		}
		for _, e := range edits {
			if e.Topic != "" {
				shortened = append(shortened, e.Topic)
			}
		}
		if err := k.apply(ctx, edits, topics); err != nil {
			return err
		}
		return errors.New("the change of the throttles has not taken effect")
	})
	return remain, err
}

// survey reads the ledger first, so that everything else is at least as new.
func (k cluster) survey(ctx context.Context, begun []balance.ID) (moving.Ledger, moving.View, topicConfigs, error) {
	v := moving.View{Now: time.Now(), Begun: begun, Brokers: map[string]map[string]string{}}
	l, _, err := k.readLedger(ctx)
	if err != nil {
		return l, v, nil, err
	}
	own, foreign, err := k.splitRecords(ctx, l, begun)
	if err != nil {
		return l, v, nil, err
	}
	copies := slices.DeleteFunc(slices.Clone(own), func(m balance.Move) bool { return len(m.Adding()) == 0 })
	topics, err := k.readTopicConfigs(ctx, copies)
	if err != nil {
		return l, v, nil, err
	}
	var brokers []int32
	var onDisks []balance.ID
	for _, d := range l.Disks {
		brokers, onDisks = append(brokers, d.Broker), append(onDisks, d.ID)
	}
	for id, configs := range k.readBrokerConfigs(ctx, l.Brokers()) {
		v.Brokers[fmt.Sprint(id)] = configs
	}
	v.Topics, v.Disks = topics.of, k.readDisks(ctx, brokers, onDisks)
	partitions, err := k.ReadPartitions(ctx, own)
	v.Partitions = map[balance.ID]balance.Partition{}
	maps.Copy(v.Partitions, partitions)
	presumeMoving(v.Partitions, foreign)
	return l, v, topics, err
}

// splitRecords returns the recorded moves. The foreign ones are of topics on which this client lacks the rights to
// release them, and must not make its own work fail. Those in begun are its own work.
func (k cluster) splitRecords(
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
	onTopics, err := readTopicOperations(ctx, k.c, needed)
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
func (k cluster) dropEmptyLists(ctx context.Context, topics []string) error {
	configs, err := k.ReadConfigs(ctx, topics...)
	if err != nil {
		return err
	}
	var edits []moving.Edit
	for topic, values := range configs {
		for _, side := range []balance.Side{balance.LeaderSide, balance.FollowerSide} {
			if value, isSet := values[side.ReplicasKey()]; isSet && value == "" {
				edits = append(edits, moving.Edit{Edit: balance.Edit{Topic: topic, Key: side.ReplicasKey()}})
			}
		}
	}
	return k.apply(ctx, edits, nil)
}

// tidyIfAllowed is tidy for work that needs no throttle, and therefore no rights to configs.
func (k cluster) tidyIfAllowed(ctx context.Context, begun []balance.ID) error {
	remain, err := k.tidy(ctx, begun)
	if err == nil || client.IsUnauthorized(err) && !remain {
		return nil
	}
	return fmt.Errorf("throttles may remain, which weir move wait removes: %w", err)
}

// throttle records and throttles moves that are about to start, and waits until their brokers know of it.
func (k cluster) throttle(ctx context.Context, moves []balance.Move, dirMoves []DirMove, rate int64) error {
	l, _, err := k.readLedger(ctx)
	if err != nil {
		return err
	}
	topics, err := k.readTopicConfigs(ctx, moves)
	if err != nil {
		return err
	}
	var disks []moving.DiskCopy
	for _, m := range dirMoves {
		disks = append(disks, moving.DiskCopy{Replica: m.Replica, Dir: m.To})
	}
	edits := l.Begin(moving.Start{Unix: time.Now().Unix(), Rate: rate}, moves, disks, topics.of)
	if err := k.apply(ctx, edits, topics); err != nil {
		return err
	}
	return k.awaitRecord(ctx, edits)
}

// awaitRecord waits until the first edit can be read back, so that what follows sees the ledger with it. It gives up
// without an error, because another process may have released the record already.
func (k cluster) awaitRecord(ctx context.Context, edits []moving.Edit) error {
	for end := time.Now().Add(lagTimeout); len(edits) > 0 && time.Now().Before(end); {
		_, defaults, err := k.readLedger(ctx)
		if _, isSet := defaults[edits[0].Key]; isSet || err != nil {
			return err
		}
		if err := pause(ctx, firstPoll); err != nil {
			return err
		}
	}
	return nil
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
	k, err := connect(ctx, c)
	if err != nil {
		return RateChange{}, err
	}
	change, _, err := k.planRate(ctx, rate)
	return change, err
}

// Apply sets the throttle, also for moves that had none. It replaces no throttle that the proposal has not warned of.
func (r RateChange) Apply(ctx context.Context, c *client.Client) error {
	k, err := connect(ctx, c)
	if err != nil {
		return err
	}
	now, edits, err := k.planRate(ctx, r.Rate)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(now.Warnings, func(w string) bool { return !slices.Contains(r.Warnings, w) }) {
		return cli.Failf("someone has set a throttle meanwhile, so nothing was changed")
	}
	// The moves are recorded before the rates, which Tidy would otherwise take for unused.
	var moves []balance.Move
	var dirMoves []DirMove
	for _, m := range now.Moves {
		switch {
		case m.StartedBy != "":
		case m.BetweenDisks():
			dirMoves = append(dirMoves, m.dirMove())
		default:
			moves = append(moves, m.move())
		}
	}
	if err := k.throttle(ctx, moves, dirMoves, r.Rate); err != nil {
		return err
	}
	if err := k.apply(ctx, edits, nil); err != nil {
		return err
	}
	if err := k.awaitRecord(ctx, edits); err != nil {
		return err
	}
	_, err = k.tidy(ctx, nil)
	return err
}

func (k cluster) planRate(ctx context.Context, rate int64) (RateChange, []moving.Edit, error) {
	moves, err := k.list(ctx, nil)
	if err != nil {
		return RateChange{}, nil, err
	}
	if len(moves) == 0 {
		return RateChange{}, nil, cli.Failf("nothing is moving; a new move takes --throttle")
	}
	l, _, err := k.readLedger(ctx)
	if err != nil {
		return RateChange{}, nil, err
	}
	var flows []flow
	for _, m := range moves {
		flows = append(flows, m.flows()...)
	}
	change, own := RateChange{Rate: rate, Moves: moves}, k.readBrokerConfigs(ctx, brokersOf(flows))
	var edits []moving.Edit
	set := func(limit moving.Limit, broker, current, whose string) {
		more, replaced := l.SetRate(limit, broker, current, rate)
		edits = append(edits, more...)
		if replaced != "" {
			change.Warnings = append(change.Warnings, fmt.Sprintf(
				"%s has %s=%s, which is replaced until the moves end.", whose, limit.Key(), replaced))
		}
	}
	for _, limit := range []moving.Limit{moving.Sending, moving.Receiving, moving.BetweenDisks} {
		usesDefault := false
		for _, id := range brokersOf(flows) {
			switch current := own[id][limit.Key()]; {
			case !slices.Contains(flows, flow{id, limit}):
			case current == "":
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
