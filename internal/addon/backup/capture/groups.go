package capture

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/query"
)

const groupsPerRequest = 50

// groupRead is the attempt to read one group.
type groupRead struct {
	backup.Group
	coordinator int32 // -1 if it must be looked up
	err         error
}

// readGroups enters each group that it can read, also one without offsets, and returns the first error.
func (r *run) readGroups(ctx context.Context, into map[string]backup.Group) error {
	reads, err := r.listGroups(ctx)
	clock.All(r.Clock, len(reads), parallelRequests, func(i int) {
		if g := reads[i]; g.coordinator < 0 {
			g.coordinator, g.err = r.findCoordinator(ctx, g.ID)
		}
	})
	byBroker := map[int32][]*groupRead{}
	for _, g := range reads {
		if g.err == nil {
			byBroker[g.coordinator] = append(byBroker[g.coordinator], g)
		}
	}
	brokers := slices.Sorted(maps.Keys(byBroker))
	clock.All(r.Clock, len(brokers), parallelRequests, func(i int) {
		r.readCoordinator(ctx, brokers[i], byBroker[brokers[i]])
	})
	for _, g := range reads {
		switch {
		case g.err == nil || errors.Is(g.err, kerr.GroupIDNotFound):
			into[g.ID] = g.Group
		case isDenied(g.err):
			r.denyGroups()
			fallthrough
		case errors.Is(g.err, kerr.UnsupportedVersion):
			r.omit("The offsets of some groups", g.err, g.ID)
		default:
			err = cmp.Or(err, g.err)
		}
	}
	return err
}

func (r *run) denyGroups() { r.deny("the offsets of groups", "allow it DESCRIBE on all groups") }

// listGroups includes the groups of the previous point, which only their coordinator can declare deleted.
func (r *run) listGroups(ctx context.Context) ([]*groupRead, error) {
	found := map[string]*groupRead{}
	brokers := r.Client.Brokers()
	responses, errs := callEach[*kmsg.ListGroupsResponse](ctx, r, brokers, kmsg.NewPtrListGroupsRequest())
	for i, res := range responses {
		if errs[i] != nil {
			continue
		}
		errs[i] = kerr.ErrorForCode(res.ErrorCode)
		if isDenied(errs[i]) {
			r.denyGroups()
			errs[i] = nil
		}
		for _, row := range res.Groups {
			g := &groupRead{Group: backup.Group{ID: row.Group, Share: row.ProtocolType == "share"}, coordinator: -1}
			if found[g.ID] == nil {
				g.coordinator = brokers[i]
			}
			found[g.ID] = g
		}
	}
	for _, g := range r.previous.Groups {
		if found[g.ID] == nil {
			found[g.ID] = &groupRead{Group: backup.Group{ID: g.ID, Share: g.Share}, coordinator: -1}
		}
	}
	byID := func(a, b *groupRead) int { return cmp.Compare(a.ID, b.ID) }
	return slices.SortedFunc(maps.Values(found), byID), cmp.Or(errs...)
}

func (r *run) findCoordinator(ctx context.Context, group string) (int32, error) {
	const lastForOneKey = 3
	req := &kmsg.FindCoordinatorRequest{Version: lastForOneKey, CoordinatorKey: group}
	res, err := query.Call[*kmsg.FindCoordinatorResponse](ctx, r.connect(source.AnyBroker), req)
	if err != nil {
		return -1, err
	}
	return res.NodeID, kerr.ErrorForCode(res.ErrorCode)
}

// readCoordinator sends nothing more after a failed request, because each might wait for the same timeout.
func (r *run) readCoordinator(ctx context.Context, broker int32, groups []*groupRead) {
	version, err := r.Client.MaxVersion(ctx, broker, kmsg.OffsetFetch)
	size := groupsPerRequest
	if version < query.FirstFetchOfMany {
		size = 1
	}
	for _, share := range []bool{false, true} {
		alike := slices.DeleteFunc(slices.Clone(groups), func(g *groupRead) bool { return g.Share != share })
		for some := range slices.Chunk(alike, size) {
			var rows map[string]groupRead
			if err == nil {
				rows, err = r.fetchOffsets(ctx, broker, some)
			}
			for _, g := range some {
				row, ok := rows[g.ID]
				g.Offsets = row.Offsets
				g.err = row.err
				if !ok {
					g.err = cmp.Or(err, query.ErrIncomplete)
				}
			}
		}
	}
}

func (r *run) addOffset(g *groupRead, code int16, o backup.Offset) {
	switch {
	case !r.selects(o.Topic), code == kerr.UnknownTopicOrPartition.Code, code == kerr.UnknownTopicID.Code:
	case code != 0:
		g.err = cmp.Or(g.err, kerr.ErrorForCode(code))
	case o.Offset >= 0:
		g.Offsets = append(g.Offsets, o)
	}
}

// fetchOffsets reads groups of one kind. It takes the last committed offsets, without waiting for those of open
// transactions.
func (r *run) fetchOffsets(ctx context.Context, broker int32, groups []*groupRead) (map[string]groupRead, error) {
	var names []string
	for _, g := range groups {
		names = append(names, g.ID)
	}
	var fetched []query.GroupOffsets
	var err error
	if groups[0].Share {
		fetched, err = r.connect(broker).FetchShareOffsets(ctx, names)
	} else {
		fetched, _, err = r.connect(broker).FetchOffsets(ctx, names, false)
	}
	rows := map[string]groupRead{}
	for _, row := range fetched {
		g := groupRead{err: kerr.ErrorForCode(row.ErrorCode)}
		for _, t := range row.Topics {
			for _, q := range t.Partitions {
				r.addOffset(&g, q.ErrorCode, backup.Offset{
					Topic: t.Topic, Partition: q.Partition, Offset: q.Offset, Metadata: textOf(q.Metadata),
				})
			}
		}
		rows[row.Group] = g
	}
	return rows, err
}
