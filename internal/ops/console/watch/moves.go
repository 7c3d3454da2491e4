package watch

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/web"
)

// moveLifetime is how long a reassignment counts after it was last listed. It exceeds the interval of pages' refreshes.
const moveLifetime = 5 * time.Second

// RecentMoves matches reassignments with metadata. The two are read at different times and from different nodes, so
// a move is remembered briefly, and applies only while the metadata shows its replicas. Otherwise a joining replica
// would look like a failed one whenever a move ends. It is not safe for concurrent use.
type RecentMoves struct{ listed map[moveKey]listedMove }

type moveKey struct {
	partition client.Partition
	replicas  string
}

type listedMove struct {
	admin.Reassignment
	at time.Time
}

func newMoveKey(p admin.Partition) moveKey {
	return moveKey{p.Name(), fmt.Sprint(slices.Sorted(slices.Values(p.Replicas)))}
}

// MayBeMoving reports whether a replica of p is out of sync. A reassignment ends as soon as none is.
func MayBeMoving(p admin.Partition) bool { return len(p.InSync) < len(p.Replicas) }

// Record adds the reassignments that the controller has listed.
func (m *RecentMoves) Record(now time.Time, moves []admin.Reassignment) {
	maps.DeleteFunc(m.listed, func(_ moveKey, move listedMove) bool { return now.Sub(move.at) > moveLifetime })
	for _, move := range moves {
		m.add(now, move)
	}
}

func (m *RecentMoves) add(now time.Time, move admin.Reassignment) {
	if m.listed == nil {
		m.listed = map[moveKey]listedMove{}
	}
	m.listed[newMoveKey(move.Partition)] = listedMove{move, now}
}

func (m *RecentMoves) find(now time.Time, p admin.Partition) (admin.Reassignment, bool) {
	if len(m.listed) == 0 || !MayBeMoving(p) {
		return admin.Reassignment{}, false
	}
	move, ok := m.listed[newMoveKey(p)]
	if !ok || now.Sub(move.at) > moveLifetime {
		return admin.Reassignment{}, false
	}
	return move.Reassignment, true
}

// Match returns the reassignments of the partitions, in order of topic and partition.
func (m *RecentMoves) Match(now time.Time, partitions []admin.Partition) (moves []admin.Reassignment) {
	for _, p := range partitions {
		if move, ok := m.find(now, p); ok {
			moves = append(moves, move)
		}
	}
	slices.SortFunc(moves, func(a, b admin.Reassignment) int { return a.Compare(b.Partition) })
	return moves
}

// infer records a move that the metadata shows before it is listed: only a reassignment adds replicas.
func (m *RecentMoves) infer(now time.Time, old, p admin.Partition) {
	if slices.Equal(old.Replicas, p.Replicas) {
		return
	}
	if _, isListed := m.find(now, p); isListed {
		return
	}
	earlier, _ := m.find(now, old)
	hasLeft := func(id int32) bool { return !slices.Contains(p.Replicas, id) && !slices.Contains(earlier.Adding, id) }
	if slices.ContainsFunc(old.Replicas, hasLeft) {
		earlier.Adding = nil // that move has completed
	}
	adding := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool {
		return slices.Contains(old.Replicas, id) && !slices.Contains(earlier.Adding, id)
	})
	if len(adding) > 0 {
		m.add(now, admin.Reassignment{Partition: p, Adding: adding})
	}
}

// watchMoves has its own loop, because the request waits while the cluster has no controller.
func (r *run) watchMoves(ctx context.Context) {
	gate := describeGate{rights: r.rights, operation: kmsg.ACLOperationDescribe}
	for {
		var moves []admin.Reassignment
		err := gate.try(ctx, func() (err error) {
			moves, err = r.listMoves(ctx)
			return err
		})
		r.update(func(m *model, now time.Time) {
			m.moves.Record(now, moves)
			m.hidesMoves = web.IsDenied(err) // after other errors the moves expire, and count as under-replication
		})
		r.markRead(&r.hasMoves)
		if !clock.WaitAtMost(ctx, clock.System{}, nil, pollInterval) {
			return
		}
	}
}

// listMoves sends no request while every replica is in sync.
func (r *run) listMoves(ctx context.Context) ([]admin.Reassignment, error) {
	var needed bool
	r.update(func(m *model, _ time.Time) {
		needed = slices.ContainsFunc(m.partitions, func(p partitionModel) bool { return MayBeMoving(p.Partition) })
	})
	if !needed {
		return nil, nil
	}
	resp, err := r.askSource(ctx)
	if err != nil {
		return nil, err
	}
	return admin.NewReassignments(resp.Topics), client.Refused(resp.ErrorCode, resp.ErrorMessage)
}

// askSource asks the broker whose metadata is used, and then others.
func (r *run) askSource(ctx context.Context) (*kmsg.ListPartitionReassignmentsResponse, error) {
	var source string
	r.update(func(*model, time.Time) { source = r.source })
	resp, _, err := askWithin(ctx, &r.moves, r.candidates(source, false), time.Second,
		func(ctx context.Context, address string) (*kmsg.ListPartitionReassignmentsResponse, error) {
			req := admin.ReassignmentsRequest(int32(requestTimeout.Milliseconds()))
			return send[*kmsg.ListPartitionReassignmentsResponse](ctx, &r.moves, address, req)
		})
	return resp, err
}

// addMoves gives a snapshot the reassignments of its partitions.
func (m *model) addMoves(now time.Time, s *Snapshot) {
	s.HidesMoves = m.hidesMoves
	if s.HidesMoves {
		return
	}
	s.Reassignments = m.moves.Match(now, s.Partitions)
}
