package endurance

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
)

const (
	tableTopic    = "main-table"
	expiringTopic = "expiring"
	retention     = 40 * time.Second

	tick    = 200 * time.Millisecond
	perTick = 2 // records in each partition
)

// topicConfigs returns the settings with which a topic removes what its load allows.
func topicConfigs(c load.Config) map[string]*string {
	switch {
	case c.Compacted:
		return map[string]*string{
			"cleanup.policy": new("compact"), "segment.ms": new("10000"), "min.cleanable.dirty.ratio": new("0.05"),
			"delete.retention.ms": new("300000"), // longer than a mirror or an audit may stall
		}
	case c.Retention > 0:
		return map[string]*string{
			"remote.storage.enable": new("true"), "segment.ms": new("5000"), "local.retention.ms": new("5000"),
			"retention.ms": new(fmt.Sprint(c.Retention.Milliseconds())),
		}
	}
	return nil
}

// topicCopy is a topic that must hold a load's records: its own, a processor's output, or a mirror of either.
type topicCopy struct {
	site  *site
	topic string
	of    *load.Load
}

func (r topicCopy) String() string { return r.topic + " on " + r.site.name }

func (r topicCopy) keepsAll() bool { return !r.of.Compacted && r.of.Retention == 0 }

// audit is the result of one read of a topic from its start.
type audit struct {
	topicCopy
	load.Report
}

// read checks the committed records from the start of the topic until each partition has reached its end.
func (r topicCopy) read(ctx context.Context, ends load.Counts, limit time.Duration) (*audit, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	view := load.View{Client: r.site.appOptions(kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(tick))}
	if r.topic != r.of.Topic {
		view.Copy = r.topic
	}
	report, err := r.of.Read(ctx, view, ends)
	if err != nil {
		return nil, fmt.Errorf("audit of %v: %w", r, err)
	}
	return &audit{r, report}, nil
}
