package link

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/clock"
)

// A broker that is cut off from its cluster still serves its old metadata and its groups' old offsets, and no response shows
// their age. So the link trusts no single broker about who coordinates a group. If brokers disagree, it takes the next round's
// metadata from another one. A current broker does not list one that is fenced, so the disagreement ends.

// lastFindOfOne is the last version of FindCoordinator for a single group.
const lastFindOfOne = 3

// findCoordinator returns the coordinator on which all brokers that list a group agree. If none lists it, any broker is asked.
func (r *runner) findCoordinator(ctx context.Context, group string, listers []int32) (coordinator int32, err error) {
	if len(listers) == 0 {
		listers = []int32{source.AnyBroker}
	}
	for i, broker := range listers {
		req := &kmsg.FindCoordinatorRequest{Version: lastFindOfOne, CoordinatorKey: group}
		res, err := callSource[*kmsg.FindCoordinatorResponse](ctx, r, broker, req)
		switch {
		case err != nil:
			return 0, err
		case res.ErrorCode != 0:
			return 0, sourceError{kerr.ErrorForCode(res.ErrorCode)}
		case i > 0 && res.NodeID != coordinator:
			r.client.Rotate()
			return 0, fmt.Errorf("brokers %d and %d name different ones; one of them may be cut off from its cluster", listers[0], broker)
		}
		coordinator = res.NodeID
	}
	return coordinator, nil
}

// confirmBrokers requires each of the brokers to list exactly these. An outdated list may lack a group's present coordinator.
func (r *runner) confirmBrokers(ctx context.Context, brokers []int32) error {
	errs := make([]error, len(brokers))
	clock.All(r.o.Clock, len(brokers), concurrency, func(i int) {
		res, err := callSource[*kmsg.MetadataResponse](ctx, r, brokers[i], source.NewMetadataRequest([]string{}))
		if errs[i] = err; err != nil {
			return
		}
		var listed []int32
		for _, b := range res.Brokers {
			listed = append(listed, b.NodeID)
		}
		if slices.Sort(listed); !slices.Equal(listed, brokers) {
			errs[i] = fmt.Errorf("the source's broker %d lists other brokers than its peers; one of them may be cut off from its cluster", brokers[i])
		}
	})
	err := cmp.Or(errs...)
	if err != nil {
		r.client.Rotate()
	}
	return err
}
