package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/cli"
)

// Subscription is what a consumer reads: topics, topics whose whole name matches, or partitions from given offsets.
type Subscription struct {
	Topic      string
	Include    string
	Partitions map[string]map[int32]kgo.Offset
	Share      bool // as a member of a share group
	Marked     bool // not all that was polled is committed, only what is given to MarkCommitRecords
}

// Consumer reads with the settings, and without them the defaults, of Apache Kafka's consumers.
type Consumer struct {
	*Client
	Classic  bool   // a member of a classic group
	MaxPoll  int    // max.poll.records
	group    string // "" with given partitions
	share    bool
	env      Command
	connects *connectWarning
	marked   bool                       // see Subscription
	stopped  atomic.Bool                // read by the goroutine that manages the group
	received atomic.Int64               // records
	commits  bool                       // what was polled is committed, at the end as well
	ends     map[string]map[int32]int64 // where partitions ended when they were read last

	checkType sync.Once
}

// PollRecords is that of the client; it notes where partitions end, and tells of errors that heal by themselves.
func (c *Consumer) PollRecords(ctx context.Context, most int) kgo.Fetches {
	f := c.connects.poll(ctx, func(ctx context.Context) kgo.Fetches { return c.Client.PollRecords(ctx, most) })
	c.received.Add(int64(f.NumRecords()))
	f.EachPartition(func(p kgo.FetchTopicPartition) {
		switch {
		case c.share && errors.Is(p.Err, kerr.UnsupportedVersion):
			c.waits.hint("%s", FeatureHint("share"))
		case errors.Is(p.Err, kerr.GroupIDNotFound), errors.Is(p.Err, kerr.InconsistentGroupProtocol):
			c.hintGroupType()
		case p.Err == nil || !recoverable(p.Err):
		case lacksCoordinator(p.Err):
			c.waits.hint("waiting for the group's coordinator, which is not available%s",
				c.waits.referToDoctor("shows why"))
		default:
			c.waits.hint("%v; going on", p.Err)
		}
		if c.ends == nil {
			c.ends = map[string]map[int32]int64{}
		}
		if c.ends[p.Topic] == nil {
			c.ends[p.Topic] = map[int32]int64{}
		}
		c.ends[p.Topic][p.Partition] = p.HighWatermark
	})
	return f
}

// NewConsumer prepares a consumer. group.id comes from the settings. Settings that have no effect are told about in one hint.
func NewConsumer(e Command, o Options, props Properties, what Subscription, more ...kgo.Opt) (*Consumer, error) {
	s := &settings{props: props}
	s.checkTimeouts()
	c := &Consumer{env: e, marked: what.Marked, MaxPoll: int(s.int("max.poll.records", 500, 1))}
	opts := s.fetching()
	opts = append(opts, s.connections()...)
	c.connects = newConnectWarning(e, props)
	opts = append(opts, kgo.WithHooks(c.connects))
	topics, err := what.topics()
	if err != nil {
		return nil, err
	}
	opts = append(opts, topics...)
	switch group, _ := s.get("group.id"); {
	case what.Share:
		opts = append(opts, s.shareMember(c, group)...)
	case what.Partitions == nil:
		opts = append(opts, s.member(c, group)...)
	default:
		s.known = append(s.known, "enable.auto.commit")
	}
	s.known = append(s.known, "key.deserializer", "value.deserializer") // bytes are bytes
	s.classes("interceptor.classes", nil)
	if s.err != nil {
		return nil, s.err
	}
	s.hint(e)
	o.Env, o.consumer = e, true
	if c.Client, err = Open(o, props, append(opts, more...)...); err != nil {
		return nil, err
	}
	for topic := range what.Partitions {
		c.watch(topic)
	}
	if what.Topic != "" {
		c.watch(what.Topic)
	}
	return c, nil
}

func (c *Consumer) watch(topic string) {
	var before int64
	go c.watchTopic(topic, func() bool {
		last := before
		before = c.received.Load()
		if c.share && before == 0 { // the client library retries a refused join in silence
			c.checkType.Do(c.hintGroupType)
		}
		return before == last
	})
}

func (w Subscription) topics() ([]kgo.Opt, error) {
	switch {
	case w.Partitions != nil:
		return []kgo.Opt{kgo.ConsumePartitions(w.Partitions)}, nil
	case w.Include != "":
		pattern := "^(?:" + QuoteNames(w.Include) + ")$"
		if _, err := regexp.Compile(pattern); err != nil {
			return nil, fmt.Errorf("--include %s: %w", w.Include, err)
		}
		return []kgo.Opt{kgo.ConsumeRegex(), kgo.ConsumeTopics(pattern)}, nil
	}
	return []kgo.Opt{kgo.ConsumeTopics(w.Topic)}, nil
}

// fetching are the settings that say what a fetch asks for, and from where on.
func (s *settings) fetching() []kgo.Opt {
	level := kgo.ReadUncommitted()
	if s.word("isolation.level", "read_uncommitted", "read_committed", "read_uncommitted") == "read_committed" {
		level = kgo.ReadCommitted()
	}
	partition := int32(s.int("max.partition.fetch.bytes", 1<<20, 0))
	out := []kgo.Opt{
		kgo.FetchIsolationLevel(level), kgo.FetchMaxPartitionBytes(partition),
		kgo.FetchMaxBytes(max(partition, int32(s.int("fetch.max.bytes", 50<<20, 0)))),
		kgo.FetchMinBytes(int32(s.int("fetch.min.bytes", 1, 0))),
		kgo.FetchMaxWait(s.millisWithin("fetch.max.wait.ms", 500*time.Millisecond, 10*time.Millisecond, unlimited)),
	}
	out = append(out, s.reset()...)
	if s.bool("allow.auto.create.topics", true) {
		out = append(out, kgo.AllowAutoTopicCreation())
	}
	if !s.bool("check.crcs", true) {
		out = append(out, kgo.DisableFetchCRCValidation())
	}
	return out
}

// reset is where a group without offsets begins, and one whose offsets are gone goes on.
func (s *settings) reset() []kgo.Opt {
	text, ok := s.get("auto.offset.reset")
	back, by := strings.CutPrefix(text, "by_duration:")
	start := kgo.NewOffset()
	switch d, err := cli.Duration(back); {
	case !ok || text == "latest":
		start = start.AtEnd()
	case text == "earliest":
		start = start.AtStart()
	case text == "none":
		return []kgo.Opt{kgo.ConsumeStartOffset(start.AtCommitted()), kgo.ConsumeResetOffset(kgo.NoResetOffset())}
	case by && err == nil && d >= 0:
		start = kgo.LookbackOffset(d)
	default:
		s.refuse("auto.offset.reset", text, "Invalid value `"+text+
			"` for configuration auto.offset.reset. The value must be either 'earliest', 'latest', 'none' or of the format 'by_duration:<PnDTnHnMn.nS.>'.")
	}
	return []kgo.Opt{kgo.ConsumeStartOffset(start), kgo.ConsumeResetOffset(start)}
}

// member are the settings of a member of a consumer group.
func (s *settings) member(c *Consumer, group string) []kgo.Opt {
	text, _ := s.get("group.protocol")
	protocol := strings.ToLower(text)
	if protocol != "" && protocol != "classic" && protocol != "consumer" {
		s.refuse("group.protocol", text, "String must be one of (case insensitive): CONSUMER, CLASSIC")
	}
	c.group, c.Classic = group, protocol != "consumer"
	c.commits = s.bool("enable.auto.commit", true)
	every := s.millisWithin("auto.commit.interval.ms", 5*time.Second, 100*time.Millisecond, unlimited)
	out := []kgo.Opt{
		kgo.ConsumerGroup(group), kgo.RebalanceTimeout(s.millisWithin("max.poll.interval.ms", 5*time.Minute, 100*time.Millisecond, unlimited)),
		kgo.WithContext(WithoutMetadata(context.Background())),
	}
	if id, ok := s.get("group.instance.id"); ok {
		out = append(out, kgo.InstanceID(id))
	}
	if c.commits {
		out = append(out, kgo.AutoCommitInterval(every))
		if c.marked {
			out = append(out, kgo.AutoCommitMarks(), kgo.OnPartitionsRevoked(c.commitOnRevoke))
		}
	} else {
		out = append(out, kgo.DisableAutoCommit())
	}
	if !c.Classic {
		for _, key := range []string{"session.timeout.ms", "heartbeat.interval.ms", "partition.assignment.strategy"} {
			if _, ok := s.get(key); ok && s.err == nil {
				s.err = cli.Failf("%s cannot be set when group.protocol=%s", key, strings.ToUpper(protocol))
			}
		}
		balancer := kgo.StickyBalancer()
		if s.word("group.remote.assignor", "uniform", "uniform", "range") == "range" {
			balancer = kgo.RangeBalancer()
		}
		if _, set := s.get("metadata.max.age.ms"); !set {
			// franz-go keeps asking a dead coordinator for offsets, without heartbeats, until the metadata is refreshed.
			out = append(out, kgo.MetadataMaxAge(10*time.Second))
		}
		return append(out, kgo.ServerSideBalancer(), kgo.Balancers(balancer))
	}
	names := s.classes("partition.assignment.strategy", []string{"RangeAssignor", "CooperativeStickyAssignor"},
		"RangeAssignor", "RoundRobinAssignor", "StickyAssignor", "CooperativeStickyAssignor")
	return append(out, kgo.Balancers(assignors(names)...), kgo.SessionTimeout(s.millis("session.timeout.ms", 45*time.Second)),
		kgo.HeartbeatInterval(s.millis("heartbeat.interval.ms", 3*time.Second)))
}

// WithoutMetadata makes commits leave the metadata of offsets empty, as Apache Kafka's consumers do.
func WithoutMetadata(ctx context.Context) context.Context {
	return committing(ctx, func(string, *kmsg.OffsetCommitRequestTopicPartition) {})
}

// committing changes each offset before it is committed.
func committing(ctx context.Context, change func(topic string, p *kmsg.OffsetCommitRequestTopicPartition)) context.Context {
	return kgo.PreCommitFnContext(ctx, func(req *kmsg.OffsetCommitRequest) error {
		for i, t := range req.Topics {
			for j := range t.Partitions {
				p := &req.Topics[i].Partitions[j]
				p.Metadata = kmsg.StringPtr("")
				change(t.Topic, p)
			}
		}
		return nil
	})
}

// commitTimeout is how long the last commit may take.
const commitTimeout = 5 * time.Second

// Stop commits what was read, if it is committed at all, and leaves the group. An offset before the end of its partition is
// committed without a leader's epoch: Apache Kafka's consumer has read on by then, and goes back to it.
func (c *Consumer) Stop() error {
	defer c.Close()
	defer c.stopped.Store(true)
	if !c.commits {
		return nil
	}
	ctx, cancel := context.WithTimeout(committing(context.Background(), func(topic string, p *kmsg.OffsetCommitRequestTopicPartition) {
		if p.Offset < c.ends[topic][p.Partition] {
			p.LeaderEpoch = -1
		}
	}), commitTimeout)
	defer cancel()
	if c.marked {
		return c.CommitMarkedOffsets(ctx)
	}
	return c.CommitUncommittedOffsets(ctx)
}

// commitOnRevoke commits before partitions go to another member. Unlike the client's default it does not write over the commit
// of Stop, whose epochs differ from the marked ones.
func (c *Consumer) commitOnRevoke(ctx context.Context, kc *kgo.Client, _ map[string][]int32) {
	if c.stopped.Load() {
		return
	}
	if err := kc.CommitMarkedOffsets(ctx); err != nil {
		c.env.Hint("offsets were not committed, so records may be read again: %v", err)
	}
}

// noOffset is kgo's error of a group without an offset and auto.offset.reset=none, which has no type.
const noOffset = "partition has no prior committed offset"

// recoverable says that an error of a poll is a notice: the client has moved to the end of a truncated log, or joins its group anew.
func recoverable(err error) bool {
	var code *kerr.Error
	switch {
	case errors.As(err, new(*kgo.ErrDataLoss)):
		return true
	case !errors.As(err, new(*kgo.ErrGroupSession)):
		return false
	case errors.As(err, &code):
		return code.Retriable || slices.Contains([]*kerr.Error{
			kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.RebalanceInProgress, kerr.FencedMemberEpoch, kerr.StaleMemberEpoch,
		}, code)
	}
	return errors.As(err, new(net.Error)) || kgo.IsRetryableBrokerErr(err)
}

// FatalFetchError is the first failure of a poll that will not heal by itself. That the wait is over is none.
func FatalFetchError(f kgo.Fetches) error {
	for _, e := range f.Errors() {
		var code *kerr.Error
		switch {
		case errors.Is(e.Err, context.DeadlineExceeded), errors.Is(e.Err, context.Canceled), recoverable(e.Err):
		case errors.As(e.Err, &code):
			return Refused(code.Code, nil)
		case e.Err.Error() == noOffset:
			return cli.Failf("Undefined offset with no reset policy for partitions: [%s-%d]", e.Topic, e.Partition)
		default:
			return e.Err
		}
	}
	return nil
}
