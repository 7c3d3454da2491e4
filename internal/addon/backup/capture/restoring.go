package capture

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/hold"
	"weir/internal/node/metadata/mirror"
)

// markRestoring notes which partitions' topics are still mirrors of a backup. It must come before their ends are read,
// because the restore may finish at any time. readSettings has reported a refusal already.
func (r *run) markRestoring(ctx context.Context, parts []*partition) {
	if len(parts) == 0 {
		return
	}
	req := newConfigsRequest(kmsg.ConfigResourceTypeBroker, []string{""}, mirror.StateKey)
	res, ok := callAny[*kmsg.DescribeConfigsResponse](ctx, r, req)
	if !ok {
		return
	}
	mirrors := parseMirrors(res)
	for _, p := range parts {
		p.topic.restoring = mirrors.Topic(p.topic.ID).IsRestoring()
	}
	r.readHolds(ctx, parts)
}

func parseMirrors(res *kmsg.DescribeConfigsResponse) mirror.Set {
	values := map[string]string{}
	for _, resource := range res.Resources {
		for _, row := range resource.Configs {
			values[row.Name] = textOf(row.Value)
		}
	}
	return mirror.Parse(values)
}

// readHolds notes what waits for weir restore --finish. After an error, a topic keeps its previous hold.
func (r *run) readHolds(ctx context.Context, parts []*partition) {
	res, ok := callAny[*kmsg.DescribeConfigsResponse](ctx, r, hold.NewRequest())
	if !ok {
		return
	}
	holds, err := hold.ParseResponse(res)
	if err != nil {
		// readSettings has reported a denial, and a cluster with version 0 has no such configs.
		if res.Version > 0 && !isDenied(err) {
			r.omit("The old limits of restored topics", err, "")
		}
		return
	}
	for _, p := range parts {
		current := holds[p.topic.ID].Encode()
		if p.topic.Hold != "" && p.topic.Hold != current {
			p.topic.hasConfigs = false // --finish may have run since they were read
		}
		p.topic.Hold = current
	}
	r.readTopicConfigs(ctx)
}
