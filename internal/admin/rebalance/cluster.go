package rebalance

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

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/base/clock"
	"weir/internal/metadata/balance"
)

const (
	pollInterval = 250 * time.Millisecond
	retryTimeout = time.Minute // outlasts a failover or a quick restart
)

var errTakenOver = errors.New("another process has cancelled or taken over this run")

func pause(ctx context.Context) error {
	clock.Sleep(ctx, clock.System{}, pollInterval)
	return ctx.Err()
}

// Retry repeats an idempotent step until it succeeds, is refused permanently or has failed for retryTimeout.
func Retry(ctx context.Context, step func() error) error {
	for deadline := time.Now().Add(retryTimeout); ; {
		err := step()
		refusal, refused := errors.AsType[*client.Error](err)
		permanent := errors.Is(err, errTakenOver) || refused && !kerr.IsRetriable(kerr.ErrorForCode(refusal.Code))
		if err == nil || permanent || time.Now().After(deadline) {
			return err
		}
		if stopped := pause(ctx); stopped != nil {
			return errors.Join(stopped, err)
		}
	}
}

// readBrokers returns all registered brokers and the ids of the live ones, of which there is at least one.
// The drained ones come last among those, because they may be slow to respond.
func (r *runner) readBrokers(ctx context.Context) (all []balance.Broker, live []int32, err error) {
	res, err := r.Cluster(ctx, "describeCluster", true)
	if err != nil {
		return nil, nil, err
	}
	slices.SortFunc(res.Brokers, func(a, b kmsg.DescribeClusterResponseBroker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	var drained []int32
	for _, b := range res.Brokers {
		all = append(all, balance.Broker{ID: b.NodeID, Rack: *cmp.Or(b.Rack, new(""))})
		switch {
		case b.IsFenced:
		case r.isDrained(b.NodeID):
			drained = append(drained, b.NodeID)
		default:
			live = append(live, b.NodeID)
		}
	}
	live = append(live, drained...)
	if len(live) == 0 {
		err = errors.New("no broker is available")
	}
	return all, live, err
}

// ask sends a request to the first live broker. Reading from one broker keeps metadata from going back in time.
func ask[R kmsg.Response](ctx context.Context, r *runner, req kmsg.Request) (res R, err error) {
	_, live, err := r.readBrokers(ctx)
	if err != nil {
		return res, err
	}
	return client.SendTo[R](ctx, r.Client, kmsg.NameForKey(req.Key()), live[0], req)
}

func (r *runner) readCluster(ctx context.Context) (*balance.Cluster, []int32, error) {
	if err := r.readDrains(ctx); err != nil {
		return nil, nil, err
	}
	brokers, live, err := r.readBrokers(ctx)
	if err != nil {
		return nil, nil, err
	}
	if err := r.CheckTopicsVisible(ctx, live[0]); err != nil { // a broker would pass for empty
		return nil, nil, err
	}
	c, err := r.readModel(ctx, brokers, live)
	if err != nil {
		return nil, nil, err
	}
	closeDrained(c, r.drained)
	return c, live, nil
}

func (r *runner) readModel(ctx context.Context, brokers []balance.Broker, live []int32) (*balance.Cluster, error) {
	partitions, err := r.readPartitions(ctx, nil)
	if err != nil {
		return nil, err
	}
	order := func(a, b balance.Partition) int { return a.Compare(b.ID) }
	c := &balance.Cluster{Brokers: brokers, Partitions: slices.SortedFunc(maps.Values(partitions), order), MinRacks: r.minRacks}
	dirs := map[int32]*kmsg.DescribeLogDirsResponse{}
	for _, id := range live {
		leads := slices.ContainsFunc(c.Partitions, func(p balance.Partition) bool { return p.Leader == id })
		if r.isDrained(id) && !leads { // it may not respond, and the leaders know the sizes
			continue
		}
		if dirs[id], err = r.readDirs(ctx, id, nil); err != nil {
			return nil, err
		}
	}
	c.Measure(dirs)
	return c, nil
}

// readDirs describes the given replicas of a broker, or all for nil.
func (r *runner) readDirs(ctx context.Context, broker int32, only map[string][]int32) (*kmsg.DescribeLogDirsResponse, error) {
	res, err := admin.ReadLogDirs(ctx, r.Client, broker, only)
	if err != nil {
		return nil, fmt.Errorf("cannot read replica sizes from broker %d: %w", broker, err)
	}
	return res, nil
}

func topicsOf(moves []balance.Move) []string {
	names := map[string]bool{}
	for _, m := range moves {
		names[m.Topic] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// readPartitions describes the topics of the given moves, or all topics for none.
func (r *runner) readPartitions(ctx context.Context, moves []balance.Move) (map[balance.ID]balance.Partition, error) {
	running, err := ask[*kmsg.ListPartitionReassignmentsResponse](ctx, r, kmsg.NewPtrListPartitionReassignmentsRequest())
	if err != nil {
		return nil, err
	}
	res, err := ask[*kmsg.MetadataResponse](ctx, r, client.MetadataRequest(topicsOf(moves)...))
	if err != nil {
		return nil, err
	}
	out := map[balance.ID]balance.Partition{}
	for _, t := range res.Topics {
		if err := ignoreDeleted(client.Refused(t.ErrorCode, nil)); err != nil {
			return nil, err
		}
		for _, p := range t.Partitions {
			id := balance.ID{Topic: *cmp.Or(t.Topic, new("")), Partition: p.Partition}
			out[id] = balance.Partition{ID: id, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR}
		}
	}
	for _, m := range admin.NewReassignments(running.Topics) {
		if p, ok := out[m.Name()]; ok {
			p.Replicas, p.Adding, p.Removing = m.Replicas, m.Adding, m.Removing
			out[p.ID] = p
		}
	}
	return out, nil
}

func ignoreDeleted(err error) error {
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil
	}
	return err
}

// reassign starts moves, or cancels those whose To is nil.
func (r *runner) reassign(ctx context.Context, moves []balance.Move) error {
	targets := map[client.Partition][]int32{}
	for _, m := range moves {
		targets[client.Partition{Topic: m.Topic, Partition: m.Partition}] = m.To
	}
	results, err := admin.Reassign(ctx, r.Client, targets, nil)
	for _, p := range results {
		if ignoreDeleted(p.Err) != nil && !errors.Is(p.Err, kerr.NoReassignmentInProgress) {
			return fmt.Errorf("cannot reassign %s: %w", p.Partition, p.Err)
		}
	}
	return err
}

func (r *runner) elect(ctx context.Context, partitions []client.Partition) error {
	results, err := admin.ElectLeaders(ctx, r.Client, false, partitions)
	for _, p := range results {
		if p.Err != nil && !errors.Is(p.Err, kerr.ElectionNotNeeded) {
			return fmt.Errorf("cannot elect the leader of %s: %w", p.Partition, p.Err)
		}
	}
	return err
}
