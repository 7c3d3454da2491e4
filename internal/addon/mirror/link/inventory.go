package link

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/plan"
	"weir/internal/common/protocol/query"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/coordinator/txnruntime"
	"weir/internal/node/metadata/image"
)

// probeName stands for any group or transactional id. A listing silently leaves out what its client may not describe, but a
// request for one name is refused.
const probeName = "weir-mirror-probe"

// listLocal returns all groups and transactional ids of this cluster, or none.
func (r *runner) listLocal(ctx context.Context) (plan.Local, error) {
	local, img := plan.Local{Listed: true}, r.o.Image()
	err := eachLeader(img, groupruntime.OffsetsTopic, func(broker int32) error {
		some, err := r.listLocalGroups(ctx, broker, func(kmsg.ListGroupsResponseGroup) bool { return true })
		for _, g := range some {
			if g.err != nil && !errors.Is(g.err, kerr.UnsupportedVersion) { // share groups outlast their feature
				return g.err
			}
			group := plan.LocalGroup{Name: g.name, InUse: g.inUse}
			for _, t := range g.topics {
				group.Topics = append(group.Topics, t.Topic)
			}
			local.Groups = append(local.Groups, group)
		}
		return err
	})
	if err == nil {
		err = eachLeader(img, txnruntime.Topic, func(broker int32) error {
			some, err := r.listTransactionalIDs(ctx, broker)
			local.TransactionalIDs = append(local.TransactionalIDs, some...)
			return err
		})
	}
	if err != nil {
		return plan.Local{}, err
	}
	return local, nil
}

// eachLeader calls f once for each broker that leads a partition of a topic, if that exists.
func eachLeader(img *image.Image, topic string, f func(broker int32) error) error {
	t, exists := img.Topic(topic)
	if !exists {
		return nil
	}
	var leaders []int32
	for _, p := range t.Partitions() {
		leaders = append(leaders, p.Leader)
	}
	slices.Sort(leaders)
	for _, broker := range slices.Compact(leaders) {
		if broker == image.NoLeader {
			return fmt.Errorf("a partition of %s has no leader", topic)
		}
		if err := f(broker); err != nil {
			return fmt.Errorf("broker %d: %w", broker, err)
		}
	}
	return nil
}

// localGroup is a group of this cluster with its offsets.
type localGroup struct {
	name   string
	inUse  bool
	topics []kmsg.OffsetFetchResponseGroupTopic
	err    error // of reading the offsets
}

func (r *runner) listLocalGroups(ctx context.Context, broker int32, wanted func(kmsg.ListGroupsResponseGroup) bool) (out []localGroup, err error) {
	listed, err := callLocal[*kmsg.ListGroupsResponse](ctx, r, r.node(broker), kmsg.NewPtrListGroupsRequest())
	if err != nil {
		return nil, err
	}
	var names []string
	inUse, shares := map[string]bool{}, map[string]bool{}
	for _, g := range listed.Groups {
		if wanted(g) {
			names, inUse[g.Group], shares[g.Group] = append(names, g.Group), g.GroupState != "Empty", g.ProtocolType == shareProtocol
		}
	}
	rows, err := r.fetchLocalOffsets(ctx, r.node(broker), names, shares)
	if err != nil {
		return nil, err
	}
	for _, g := range rows {
		out = append(out, localGroup{name: g.Group, inUse: inUse[g.Group], topics: g.Topics, err: checkGroup(&g, nil)})
	}
	return out, kerr.ErrorForCode(listed.ErrorCode)
}

// fetchLocalOffsets returns a row for each of some groups with the same coordinator in this cluster.
func (r *runner) fetchLocalOffsets(ctx context.Context, to Controller, names []string, shares map[string]bool) ([]kmsg.OffsetFetchResponseGroup, error) {
	var rows []kmsg.OffsetFetchResponseGroup
	plain, shared := splitShares(names, shares)
	client := query.Client(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		return callLocal[kmsg.Response](ctx, r, to, req)
	})
	for some := range slices.Chunk(plain, groupsPerRequest) {
		fetched, _, err := client.FetchOffsets(ctx, some, false)
		if err != nil {
			return nil, err
		}
		rows = append(rows, fetched...)
	}
	for some := range slices.Chunk(shared, groupsPerRequest) {
		fetched, err := client.FetchShareOffsets(ctx, some)
		if err != nil {
			return nil, err
		}
		rows = append(rows, fetched...)
	}
	return rows, nil
}

func (r *runner) listTransactionalIDs(ctx context.Context, broker int32) (ids []string, err error) {
	probe, err := callLocal[*kmsg.DescribeTransactionsResponse](ctx, r, r.node(broker), &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{probeName}})
	if err != nil {
		return nil, err
	}
	for _, row := range probe.TransactionStates {
		if row.ErrorCode == kerr.TransactionalIDAuthorizationFailed.Code {
			return nil, kerr.TransactionalIDAuthorizationFailed
		}
	}
	res, err := callLocal[*kmsg.ListTransactionsResponse](ctx, r, r.node(broker), kmsg.NewPtrListTransactionsRequest())
	if err != nil {
		return nil, err
	}
	for _, row := range res.TransactionStates {
		ids = append(ids, row.TransactionalID)
	}
	return ids, kerr.ErrorForCode(res.ErrorCode)
}
