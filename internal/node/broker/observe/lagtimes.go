package observe

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/addon/lag"
	"weir/internal/addon/lag/probe"
	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
	"weir/internal/node/metrics"
	"weir/internal/node/storage/checkpoint"
)

const (
	// lagTimesBytes is how many bytes of records one scrape may read, from all sources together.
	lagTimesBytes = 16 << 20
	// lagTimesWait is how long a scrape waits for them. What arrives until lagTimesTimeout serves the next one.
	lagTimesWait    = time.Second
	lagTimesTimeout = 5 * time.Second
)

// lagTimes measures the lag of groups in time.
type lagTimes struct {
	clock   clock.Clock
	buffers *batch.Pool
	// open returns the logs of a broker, and a function to call afterwards.
	open    func(broker int32) (source probe.Source, done func())
	onError func(broker int32, err error)

	memory probe.Memory
	busy   sync.Map // the brokers that are being read, so that a hung disk holds only one goroutine
}

func newLagTimes(node *Node) *lagTimes {
	return &lagTimes{
		clock:   node.Clock,
		buffers: node.Buffers,
		open: func(broker int32) (probe.Source, func()) {
			if broker == node.ID {
				return localLogs{node.Served, node.Buffers}, func() {}
			}
			c := node.Peers.ConnectForMetrics(broker)
			return probe.Leader{Send: c.Do}, c.Close
		},
		onError: func(broker int32, err error) {
			node.Logger.Debug("some lags have no time in the metrics", "broker", broker, "err", err)
		},
	}
}

// refresh reads the first unread records from all brokers at once, and returns after lagTimesWait at the latest.
func (l *lagTimes) refresh(ctx context.Context, byBroker map[int32][]probe.Query, nowMs int64) {
	l.memory.Trim(slices.Concat(slices.Collect(maps.Values(byBroker))...))
	var all clock.WaitGroup
	for broker, queries := range byBroker {
		if _, isBusy := l.busy.LoadOrStore(broker, true); isBusy {
			continue
		}
		budget := probe.Budget{Bytes: lagTimesBytes / int64(len(byBroker)), LocalOnly: true, Buffers: l.buffers}
		all.Go(l.clock, func() {
			defer l.busy.Delete(broker)
			ctx, cancel := clock.WithTimeout(ctx, l.clock, lagTimesTimeout)
			defer cancel()
			source, done := l.open(broker)
			defer done()
			if err := l.memory.Refresh(ctx, source, queries, budget, nowMs); err != nil {
				l.onError(broker, err)
			}
		})
	}
	waiting, finish := context.WithCancel(ctx)
	defer finish()
	clock.Go(l.clock, func() {
		all.Wait(l.clock)
		finish()
	})
	clock.Sleep(waiting, l.clock, lagTimesWait)
}

// readBacklogs returns a query for each commit, whose end must be set.
func (s *offsetScrape) readBacklogs(
	ctx context.Context, times *lagTimes, settings *config.Effective, nowMs int64,
) []probe.Query {
	policies, resolve := map[string]probe.Policy{}, NewTopicResolver(s.img, settings)
	queries := make([]probe.Query, len(s.Commits))
	byBroker := map[int32][]probe.Query{}
	for i, c := range s.Commits {
		queries[i] = probe.Query{Offset: c.Offset, End: c.End, IsLive: i < s.liveCommits}
		if c.Offset >= c.End {
			continue
		}
		if _, isKnown := policies[c.Topic]; !isKnown {
			policies[c.Topic] = probe.NewPolicy(c.Topic, *resolve(c.Topic))
		}
		t, _ := s.img.Topic(c.Topic)
		p, _ := t.Partition(c.Partition)
		queries[i].Partition = probe.Partition{
			Topic: t.Name, TopicID: t.ID, Index: c.Partition, LeaderEpoch: p.LeaderEpoch,
		}
		queries[i].Policy = policies[c.Topic]
		broker := p.Leader
		if slices.Contains(p.ISR, s.self) { // it has every record below the high watermark
			broker = s.self
		}
		byBroker[broker] = append(byBroker[broker], queries[i])
	}
	times.refresh(ctx, byBroker, nowMs)
	return queries
}

// setBacklogs fills in the results of readBacklogs. The states must be newer than those results.
func (s *offsetScrape) setBacklogs(queries []probe.Query, memory *probe.Memory, states []*group.State, nowMs int64) {
	for i, q := range queries {
		c := &s.Commits[i]
		start, hasStart := memory.LogStart(q.Partition)
		if start > c.Offset && !hasReached(states, c, start) {
			q.Start = start
		}
		backlog := memory.Backlog(q)
		c.Lost, c.Skipped = backlog.CountLost(), backlog.CountSkipped()
		if c.End == metrics.Unknown || c.Offset < c.End && !hasStart {
			c.Lost = metrics.Unknown
		}
		c.AgeSeconds, c.RetentionLeftSeconds = toSeconds(memory.Times(q, nowMs))
	}
}

// hasReached reports whether a group has committed at least an offset by now. Kafka Streams deletes records right
// after their commit, which may have come during the scrape.
func hasReached(states []*group.State, c *metrics.Commit, offset int64) bool {
	return slices.ContainsFunc(states, func(state *group.State) bool {
		o := state.Offset(c.Group, checkpoint.TopicPartition{Topic: c.Topic, Partition: c.Partition})
		return o != nil && o.Offset >= offset
	})
}

// NewTopicResolver returns a function for the settings that a topic's logs follow on this broker. It walks all brokers
// once, so keep it for all topics of a request.
func NewTopicResolver(img *image.Image, settings *config.Effective) func(topic string) *config.Topic {
	inherited := policy.Inherit(img, settings)
	return func(topic string) *config.Topic {
		overrides, _ := inherited.ApplyFloors(img, topic)
		c, _ := settings.StoredTopic(overrides) // the replicas log invalid settings
		c.IsCopy = img.IsCopy(topic)
		return c
	}
}

// toSeconds keeps a partial deadline, since an alert should fire by the limit that is known.
func toSeconds(t lag.Times) (age, left int64) {
	age, left = metrics.Unknown, metrics.Unknown
	if t.Age.Quality != lag.Unmeasured {
		age = t.Age.Seconds()
	}
	if t.Deadline.Limit != lag.NoLimit {
		left = t.Deadline.Seconds()
	}
	return age, left
}
