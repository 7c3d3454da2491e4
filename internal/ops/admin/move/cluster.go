package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

const (
	// quickTimeout keeps a broker that hangs from holding up the moves of the others.
	quickTimeout = 5 * time.Second
	// slowTimeout is how long a broker may take before its silence has consequences.
	slowTimeout = 30 * time.Second
)

// readBrokers returns all registered brokers and the ids of the live ones, of which there is at least one.
// The drained ones come last among those, because they may be slow to respond.
func (e *Engine) readBrokers(ctx context.Context) (all []balance.Broker, live []int32, err error) {
	var c admin.Cluster
	if err := c.ReadBrokers(ctx, e.c); err != nil {
		return nil, nil, err
	}
	var drained []int32
	for _, b := range c.Brokers {
		all = append(all, balance.Broker{ID: b.ID, Rack: b.Rack})
		switch {
		case !b.Alive():
		case e.isDrained(b.ID):
			drained = append(drained, b.ID)
		default:
			live = append(live, b.ID)
		}
	}
	live = append(live, drained...)
	if len(live) == 0 {
		err = errors.New("no broker is available")
	}
	return all, live, err
}

// chooseSource returns the first live broker. Reading from one broker keeps metadata from going back in time.
func (e *Engine) chooseSource(ctx context.Context) (int32, error) {
	_, live, err := e.readBrokers(ctx)
	if err != nil {
		return 0, err
	}
	return live[0], nil
}

// askEach returns the responses of the live brokers among ids. The caller treats the others as unknown.
func askEach[T any](
	ctx context.Context, e *Engine, ids []int32, ask func(context.Context, int32) (T, error),
) map[int32]T {
	ids = e.keepLive(ctx, ids)
	ctx, cancel := context.WithTimeout(ctx, e.brokerTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	responses := map[int32]T{}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		wg.Go(func() {
			if response, err := ask(ctx, id); err == nil {
				mu.Lock()
				defer mu.Unlock()
				responses[id] = response
			}
		})
	}
	wg.Wait()
	return responses
}

// keepLive leaves out the brokers that are known to be down, because a request would wait for them.
func (e *Engine) keepLive(ctx context.Context, ids []int32) []int32 {
	if len(ids) == 0 {
		return nil
	}
	_, live, err := e.readBrokers(ctx)
	if err != nil {
		return ids
	}
	down := balance.Without(ids, live...)
	return balance.Without(ids, down...)
}

// ReadModel returns the planner's model of the topics that the client may see, and the live brokers.
func (e *Engine) ReadModel(ctx context.Context) (*balance.Cluster, []int32, error) {
	brokers, live, err := e.readBrokers(ctx)
	if err != nil {
		return nil, nil, err
	}
	partitions, err := e.readTopics(ctx, nil)
	if err != nil {
		return nil, nil, err
	}
	c := &balance.Cluster{Brokers: brokers, Partitions: sortPartitions(partitions), Drained: e.drained}
	asked := slices.DeleteFunc(slices.Clone(live), func(id int32) bool {
		leads := slices.ContainsFunc(c.Partitions, func(p balance.Partition) bool { return p.Leader == id })
		return e.isDrained(id) && !leads // it may not respond, and the leaders know the sizes
	})
	responses, err := admin.CallEach(asked, func(id int32) (*kmsg.DescribeLogDirsResponse, error) {
		return e.ReadDirs(ctx, id)
	})
	if err != nil {
		return nil, nil, err
	}
	dirs := map[int32]*kmsg.DescribeLogDirsResponse{}
	for i, id := range asked {
		dirs[id] = responses[i]
	}
	c.Measure(dirs)
	return c, live, nil
}

// readModelOf returns a model with only the partitions of some moves, and those that are moving already.
func (e *Engine) readModelOf(ctx context.Context, moves []balance.Move) (*balance.Cluster, error) {
	running, err := e.readReassignments(ctx)
	if err != nil {
		return nil, err
	}
	moves = slices.Clone(moves)
	for _, m := range running {
		moves = append(moves, balance.Move{ID: m.Name()})
	}
	all, err := e.readPartitions(ctx, moves)
	if err != nil {
		return nil, err
	}
	partitions := map[balance.ID]balance.Partition{}
	var asked []int32
	for _, m := range moves {
		if p, exists := all[m.ID]; exists {
			partitions[m.ID] = p
			asked = append(append(asked, p.Leader), m.Adding()...)
		}
	}
	disks := e.readDisks(ctx, asked, nil) // only this shows the moves between disks
	addDiskMoves(partitions, disks)
	c := &balance.Cluster{Partitions: sortPartitions(partitions)}
	c.Brokers, _, err = e.readBrokers(ctx)
	c.SetDisks(disks)
	return c, err
}

// addDiskMoves adds the other partitions that move between disks, with only those replicas.
func addDiskMoves(partitions map[balance.ID]balance.Partition, disks map[int32][]balance.Disk) {
	others := map[balance.ID]balance.Partition{}
	for broker, described := range disks {
		for _, d := range described {
			for id := range d.Copies {
				if _, isKnown := partitions[id]; !isKnown {
					others[id] = balance.Partition{ID: id, Replicas: append(others[id].Replicas, broker)}
				}
			}
		}
	}
	maps.Copy(partitions, others)
}

func sortPartitions(partitions map[balance.ID]balance.Partition) []balance.Partition {
	return slices.SortedFunc(maps.Values(partitions), func(a, b balance.Partition) int { return a.Compare(b.ID) })
}

// ReadDirs describes all replicas of a broker.
func (e *Engine) ReadDirs(ctx context.Context, broker int32) (*kmsg.DescribeLogDirsResponse, error) {
	res, err := admin.ReadLogDirs(ctx, e.c, broker, nil)
	if err != nil {
		return nil, fmt.Errorf("cannot read replica sizes from broker %d: %w", broker, err)
	}
	return res, nil
}

// readDisks describes the given partitions, or all for nil, on those of the brokers that respond.
func (e *Engine) readDisks(ctx context.Context, brokers []int32, partitions []balance.ID) map[int32][]balance.Disk {
	var only map[string][]int32
	if partitions != nil {
		only = map[string][]int32{}
	}
	for _, t := range client.ByTopic(partitions) {
		only[t.Name] = slices.Compact(t.Partitions)
	}
	return askEach(ctx, e, brokers, func(ctx context.Context, id int32) ([]balance.Disk, error) {
		res, err := admin.ReadLogDirs(ctx, e.c, id, only)
		if err != nil {
			return nil, err
		}
		return balance.DisksWithStalled(res), nil
	})
}

func listTopics(moves []balance.Move) []string {
	names := map[string]bool{}
	for _, m := range moves {
		names[m.Topic] = true
	}
	return slices.Sorted(maps.Keys(names))
}

func (e *Engine) readReassignments(ctx context.Context) ([]admin.Reassignment, error) {
	return admin.ReadReassignments(ctx, e.c, client.Routed)
}

// readPartitions describes the topics of the moves.
func (e *Engine) readPartitions(ctx context.Context, moves []balance.Move) (map[balance.ID]balance.Partition, error) {
	if len(moves) == 0 {
		return nil, nil
	}
	return e.readTopics(ctx, listTopics(moves))
}

// readTopics describes the partitions of some topics, or of all for nil.
func (e *Engine) readTopics(ctx context.Context, topics []string) (map[balance.ID]balance.Partition, error) {
	source, err := e.chooseSource(ctx)
	if err != nil {
		return nil, err
	}
	running, err := admin.ReadReassignments(ctx, e.c, source)
	if err != nil {
		return nil, err
	}
	out, denial, err := e.readMetadata(ctx, source, topics, running)
	if err := cmp.Or(err, denial); err != nil {
		return nil, err
	}
	return out, nil
}

// readMetadata is readTopics with known reassignments. It leaves out refused topics, and returns one cause.
func (e *Engine) readMetadata(
	ctx context.Context, source int32, topics []string, running []admin.Reassignment,
) (_ map[balance.ID]balance.Partition, refusal, _ error) {
	c := admin.Cluster{Reassignments: running}
	refused, err := c.ReadTopics(ctx, e.c, source, topics...)
	if err != nil {
		return nil, nil, err
	}
	for _, t := range refused {
		refusal = cmp.Or(refusal, ignoreDeleted(t.Err))
	}
	out := map[balance.ID]balance.Partition{}
	c.EachPartition(func(_ admin.Topic, p admin.Partition) { out[p.Name()] = c.Placement(p) })
	return out, refusal, nil
}

func ignoreDeleted(err error) error {
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil
	}
	return err
}

// reassign starts moves, or cancels those whose To is nil.
func (e *Engine) reassign(ctx context.Context, moves []balance.Move) error {
	if len(moves) == 0 {
		return nil
	}
	targets := map[client.Partition][]int32{}
	for _, m := range moves {
		targets[m.ID] = m.To
	}
	results, err := admin.Reassign(ctx, e.c, targets, nil)
	for _, p := range results {
		if ignoreDeleted(p.Err) != nil && !errors.Is(p.Err, kerr.NoReassignmentInProgress) {
			return fmt.Errorf("cannot reassign %s: %w", p.Partition, p.Err)
		}
	}
	return err
}

// requestDirs tells the brokers on which disks to create the replicas that they are about to get.
func (e *Engine) requestDirs(ctx context.Context, dirs map[balance.Replica]string) error {
	for _, r := range balance.NewDirRequests(dirs) {
		res, err := client.SendTo[*kmsg.AlterReplicaLogDirsResponse](
			ctx, e.c, "alterReplicaLogDirs", r.Broker, r.Request)
		if err != nil {
			return fmt.Errorf("cannot choose the disks of broker %d: %w", r.Broker, err)
		}
		if err := r.Check(res); err != nil {
			return err
		}
	}
	return nil
}
