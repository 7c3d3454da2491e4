package capture

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/meaning"
	"weir/internal/metadata/mirror"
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
	values := map[string]string{}
	for _, resource := range res.Resources {
		for _, row := range resource.Configs {
			values[row.Name] = textOf(row.Value)
		}
	}
	mirrors := mirror.Parse(values)
	for _, p := range parts {
		m := mirrors.Topic(p.topic.ID)
		p.topic.restoring = !m.Writable() && strings.HasPrefix(m.SourceClusterID, meaning.BackupSourcePrefix)
	}
}
