package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/addon/mirror/source"
	"weir/internal/common/protocol/query"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
)

// PrepareRetention asks the cluster what expiry must keep. With needsSpace, the rule also frees what failed runs have
// stored of topics that are deleted or no longer selected.
func PrepareRetention(ctx context.Context, o Options, needsSpace bool) (backup.Retention, error) {
	o.Timeout = cmp.Or(o.Timeout, time.Minute)
	r := &run{Options: o}
	rule := backup.Retention{Keep: o.Keep}
	err := r.retryFor(ctx, r.Timeout/6, func() (err error) {
		if needsSpace {
			rule.Wanted, err = r.listWanted(ctx)
		}
		if err == nil {
			rule.Restoring, err = r.listRestoredPoints(ctx)
		}
		return err
	})
	if err != nil {
		return backup.Retention{}, fmt.Errorf("the cluster does not say whether a restore is running: %w", err)
	}
	return rule, nil
}

// listWanted returns the selected topics, or nil if a silent broker may know more of them.
func (r *run) listWanted(ctx context.Context) (wanted map[uuid.UUID]bool, err error) {
	v, err := r.readViews(ctx)
	if err != nil || v.silence != nil {
		return nil, err
	}
	wanted = map[uuid.UUID]bool{}
	for name, rows := range v.topics {
		for _, row := range rows {
			if r.selects(name) {
				wanted[identify(row)] = true
			}
		}
	}
	return wanted, nil
}

// listRestoredPoints returns the points that the links of restores name. A cluster that refuses the request for good
// shows none: it is an old Apache Kafka, or the run has reported that it lacks the right.
func (r *run) listRestoredPoints(ctx context.Context) (ranges []backup.Range, err error) {
	req := newConfigsRequest(kmsg.ConfigResourceTypeBroker, []string{""}, mirror.StateKey)
	res, err := query.Call[*kmsg.DescribeConfigsResponse](ctx, r.connect(source.AnyBroker), req)
	if errors.Is(err, kerr.UnsupportedVersion) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for _, resource := range res.Resources {
		err := kerr.ErrorForCode(resource.ErrorCode)
		if err != nil && !isDenied(err) && !errors.Is(err, kerr.InvalidRequest) {
			return nil, err
		}
	}
	for link := range parseMirrors(res).Links() {
		if points := backup.ParseSourceRange(link.SourceClusterID); points.Last > 0 {
			ranges = append(ranges, points)
		}
	}
	return ranges, nil
}
