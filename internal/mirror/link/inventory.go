package link

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/coordinator/groups"
	"weir/internal/coordinator/txns"
	"weir/internal/metadata/image"
	"weir/internal/mirror/plan"
)

// probeName stands for any group or transactional id. A listing silently leaves out what its client may not describe, but a
// request for one name is refused.
const probeName = "weir-mirror-probe"

// listLocal returns all groups and transactional ids of this cluster, or none.
func (r *runner) listLocal(ctx context.Context) (plan.Local, error) {
	local, img := plan.Local{Listed: true}, r.o.Image()
	err := eachLeader(img, groups.OffsetsTopic, func(broker int32) error {
		some, err := r.listLocalGroups(ctx, broker)
		local.Groups = append(local.Groups, some...)
		return err
	})
	if err == nil {
		err = eachLeader(img, txns.Topic, func(broker int32) error {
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

func (r *runner) listLocalGroups(ctx context.Context, broker int32) (out []plan.LocalGroup, err error) {
	listed, err := callLocal[*kmsg.ListGroupsResponse](ctx, r, r.node(broker), kmsg.NewPtrListGroupsRequest())
	if err != nil {
		return nil, err
	}
	var names []string
	inUse := map[string]bool{}
	for _, g := range listed.Groups {
		if g.ProtocolType == shareProtocol {
			out = append(out, plan.LocalGroup{Name: g.Group, InUse: true})
		} else {
			names, inUse[g.Group] = append(names, g.Group), g.GroupState != "Empty"
		}
	}
	for some := range slices.Chunk(names, groupsPerRequest) {
		res, err := callLocal[*kmsg.OffsetFetchResponse](ctx, r, r.node(broker), offsetsRequest(some, false))
		if err != nil {
			return nil, err
		}
		for _, g := range res.Groups {
			if g.ErrorCode != 0 && g.ErrorCode != kerr.GroupIDNotFound.Code {
				return nil, kerr.ErrorForCode(g.ErrorCode)
			}
			group := plan.LocalGroup{Name: g.Group, InUse: inUse[g.Group]}
			for _, t := range g.Topics {
				group.Topics = append(group.Topics, t.Topic)
			}
			out = append(out, group)
		}
	}
	return out, kerr.ErrorForCode(listed.ErrorCode)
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
