package demo

import (
	"context"
	"fmt"
	"net/url"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
)

// tieringProperties make a node upload and delete within seconds, so that there is something to watch.
func tieringProperties(store string) string {
	return fmt.Sprintf(`weir.remote.storage.url=%s
rlmm.config.remote.log.metadata.topic.num.partitions=3
remote.log.manager.task.interval.ms=1000
log.retention.check.interval.ms=1000
log.initial.task.delay.ms=1000
`, &url.URL{Scheme: "file", Path: store})
}

func tieringConfigs() []kmsg.CreateTopicsRequestTopicConfig {
	return []kmsg.CreateTopicsRequestTopicConfig{
		{Name: config.TieredKey, Value: new("true")}, {Name: "segment.ms", Value: new("5000")}, {Name: "local.retention.ms", Value: new("5000")},
	}
}

// describeTiers says which offsets of each partition are in which tier. It leaves out partitions whose leader does not respond.
func (l *load) describeTiers(ctx context.Context) map[int32]string {
	tiers, client := map[int32]string{}, kadm.NewClient(l.client)
	starts, _ := client.ListLocalLogStartOffsets(ctx, topic)
	uploaded, _ := client.ListLatestRemoteOffsets(ctx, topic)
	for partition, start := range starts[topic] {
		last, known := uploaded[topic][partition]
		switch {
		case !known || start.Err != nil || last.Err != nil:
		case last.Offset < 0:
			tiers[partition] = fmt.Sprintf("local from %d", start.Offset)
		default:
			tiers[partition] = fmt.Sprintf("remote to %d, local from %d", last.Offset, start.Offset)
		}
	}
	return tiers
}
