package reassign

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// now says where the partitions of these topics stand; an unknown topic is an error.
func (t *tool) now(ctx context.Context, topics []string) (map[client.Partition][]int32, error) {
	var c admin.Cluster
	if _, err := c.ReadTopics(ctx, t.Client, client.Routed); err != nil {
		return nil, err
	}
	out := map[client.Partition][]int32{}
	for _, name := range topics {
		topic := c.Topic(name)
		if topic == nil {
			return nil, cli.Failf("Topic %s not found.", name)
		}
		for _, p := range topic.Partitions {
			out[p.Name()] = p.Replicas
		}
	}
	return out, nil
}

func topicsOf(assignments []assignment) []string {
	var out []string
	for _, p := range assignments {
		out = append(out, p.Topic)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// move is a reassignment under way.
type move = admin.Reassignment

func (t *tool) moves(ctx context.Context) ([]move, error) {
	return admin.ReadReassignments(ctx, t.Client, client.Routed)
}

func find(moves []move, of client.Partition) (move, bool) {
	i := slices.IndexFunc(moves, func(m move) bool { return m.Name() == of })
	if i < 0 {
		return move{}, false
	}
	return moves[i], true
}

// replica is a partition on a broker.
type replica struct {
	client.Partition
	broker int32
}

// logDirState is the directory of a replica, and the one it moves to.
type logDirState struct {
	now, next      string
	size, nextSize int64 // bytes in each
}

// logDirStates asks brokers for the directories of their replicas. A dead broker has none.
func (t *tool) logDirStates(ctx context.Context, brokers []int32) (map[replica]logDirState, error) {
	live, err := t.NodeIDs(ctx, "describeCluster")
	if err != nil {
		return nil, err
	}
	out := map[replica]logDirState{}
	ids := slices.Compact(slices.Sorted(slices.Values(brokers)))
	if !t.Has("bootstrap-controller") { // a controller lists no brokers
		ids = slices.DeleteFunc(ids, func(id int32) bool { return !slices.Contains(live, id) })
	}
	responses, errs := admin.TryEach(ids, func(id int32) (*kmsg.DescribeLogDirsResponse, error) {
		return admin.ReadLogDirs(ctx, t.Client, id, nil)
	})
	for i, id := range ids {
		resp, err := responses[i], errs[i]
		if resp == nil { // after a refusal the directories stay unknown: moves between brokers do not need them
			return nil, err
		}
		for _, d := range resp.Dirs {
			for _, topic := range d.Topics {
				for _, p := range topic.Partitions {
					r := replica{client.Partition{Topic: topic.Topic, Partition: p.Partition}, id}
					s := out[r]
					if p.IsFuture {
						s.next, s.nextSize = d.Dir, p.Size
					} else {
						s.now, s.size = d.Dir, p.Size
					}
					out[r] = s
				}
			}
		}
	}
	return out, nil
}

// assignments says where partitions stand, with directories.
func (t *tool) assignments(ctx context.Context, now map[client.Partition][]int32, of []client.Partition) ([]assignment, error) {
	var involved []int32
	for _, p := range of {
		involved = append(involved, now[p]...)
	}
	dirs, err := t.logDirStates(ctx, involved)
	if err != nil {
		return nil, err
	}
	var out []assignment
	for _, id := range of {
		p := assignment{Partition: id, Replicas: now[id]}
		for _, broker := range p.Replicas {
			p.Dirs = append(p.Dirs, cmp.Or(dirs[replica{id, broker}].now, anywhere))
		}
		out = append(out, p)
	}
	sortAssignments(out)
	return out, nil
}
