package copying

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/filter"
	"weir/internal/ops/admin/keyed"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/admin/topic"
	"weir/internal/ops/cli"
)

// retryTimeout is for how long a partition may fail. It outlasts a failover.
const retryTimeout = 30 * time.Second

// Options say what is copied.
type Options struct {
	Source, Target *client.Client // the same client within one cluster
	From           admin.Topic
	To             *admin.Topic // nil sends each record back to the partition that its headers name

	Partitions []int32 // none for all
	Start      reader.Position
	End        *reader.Position // nil for the partitions' current ends
	Filter     *filter.Filter   // nil for all records
	Decoder    *decode.Decoder  // for the filter

	// Selection is the choice of records as the user has typed it. It is the same when the copy is run again,
	// although a time such as "1h" then means another moment.
	Selection string
	Name      string // of the group and the transactional id; "" derives one

	Hash           keyed.Hash // "" for the one that the target's records show
	KeepPartitions bool
	Rate           float64 // records a second, or 0 for no limit

	Notify func(format string, args ...any) // is called from any goroutine
}

// Plan is a copy that has changed nothing yet.
type Plan struct {
	admin.Preview
	Options
	IsResumed bool

	ranges  ranges // what this run copies
	stored  ranges // what the group had when the plan was made
	task    string // identifies the topics and the selection
	router  router
	targets map[string]target
	codec   batch.Codec // of the source's first batch
}

// NewPlan finds what is left to copy, and says what the copy does to its targets.
func NewPlan(ctx context.Context, o Options) (*Plan, error) {
	plan := &Plan{Options: o, task: identify(o)}
	plan.Name = cmp.Or(o.Name, "weir-copy-"+plan.task)
	var err error
	plan.stored, err = plan.loadProgress(ctx)
	if err != nil {
		return nil, err
	}
	if err := plan.chooseRanges(ctx); err != nil {
		return nil, err
	}
	if plan.CountOffsets() == 0 {
		return plan, nil
	}
	if o.To == nil {
		err = plan.planReturn(ctx)
	} else {
		err = plan.planTarget(ctx)
	}
	if err != nil {
		return nil, err
	}
	return plan, plan.inspectFirstRecords(ctx)
}

// CountOffsets returns how many records are left at most. Markers and compacted records take offsets too.
func (plan *Plan) CountOffsets() int64 { return plan.ranges.count() }

func (o Options) isWithinCluster() bool { return o.Source == o.Target }

func (o Options) isWithinTopic() bool {
	return o.isWithinCluster() && o.To != nil && o.To.Name == o.From.Name
}

// chooseRanges continues an unfinished copy. After a finished one, it takes only the records that have come since.
func (plan *Plan) chooseRanges(ctx context.Context) error {
	plan.IsResumed = plan.stored.count() > 0
	// Within one topic, the records that have come since include the copies themselves.
	if plan.IsResumed || len(plan.stored) > 0 && plan.isWithinTopic() {
		plan.ranges = maps.Clone(plan.stored)
	} else if err := plan.locateRanges(ctx); err != nil {
		return err
	}
	if len(plan.stored) > 0 && !plan.IsResumed {
		plan.Notef("This copy has run before, and leaves out what it has copied. To copy that again, first run: "+
			"weir group delete %s", cli.Quote(plan.Name))
	}
	return nil
}

func (plan *Plan) locateRanges(ctx context.Context) error {
	partitions, err := plan.From.SelectPartitions(plan.Partitions)
	if err != nil {
		return err
	}
	last := *cmp.Or(plan.End, &reader.Position{Offset: math.MaxInt64})
	starts := topic.Locate(ctx, plan.Source, plan.From, partitions, plan.Start)
	ends := topic.Locate(ctx, plan.Source, plan.From, partitions, last)
	stable := plan.newReader(plan.From).Offsets(ctx, partitions, admin.LastStable)
	plan.ranges = ranges{}
	for i, p := range partitions {
		if err := cmp.Or(starts[i].Err, ends[i].Err, stable[p.ID].Err); err != nil {
			return fmt.Errorf("nothing was copied, because the offsets of %s are unknown: %w", p, err)
		}
		wanted := max(plan.Start.Offset, plan.stored[p.ID].next)
		if wanted > 0 && wanted < starts[i].Low && plan.Start.Time == nil {
			plan.Warnf(admin.RiskLosesRecords, "The records of %s from offset %d to %d have been deleted.",
				p, wanted, starts[i].Low-1)
		}
		next := max(starts[i].At, plan.stored[p.ID].next)
		end := min(ends[i].At, stable[p.ID].At)
		if end < ends[i].At {
			plan.Warnf(admin.RiskLosesRecords, "An open transaction hides the records of %s from offset %d on, "+
				"so they are left out.", p, end)
		}
		plan.ranges[p.ID] = span{next: next, end: max(next, end)}
	}
	return nil
}

func (plan *Plan) newReader(t admin.Topic) *reader.Reader {
	return &reader.Reader{Client: plan.Source, Topic: t, Committed: true, RetryFor: retryTimeout}
}

// planTarget prepares a copy to one topic.
func (plan *Plan) planTarget(ctx context.Context) (err error) {
	plan.targets, err = readTargets(ctx, plan.Target, *plan.To)
	if err != nil {
		return err
	}
	isEmpty := true
	for _, e := range topic.ReadExtents(ctx, plan.Target, []admin.Topic{*plan.To})[0] {
		if e.Err != nil {
			return fmt.Errorf("nothing was copied, because %s-%d is unavailable: %w", plan.To.Name, e.Partition, e.Err)
		}
		isEmpty = isEmpty && e.Low == e.High
	}
	if !isEmpty && len(plan.stored) == 0 {
		plan.Warnf(admin.RiskRepeatsRecords, "%s has records already. The copies are added to them, even if some "+
			"are there from an earlier copy, and every group that reads the topic gets them.", plan.To.Name)
		plan.warnOfCompaction(plan.To.Name)
	}
	if plan.targets[plan.To.Name].setsTimestamps {
		plan.Notef("%s has message.timestamp.type=LogAppendTime, so the copies get new timestamps.", plan.To.Name)
	}
	return plan.chooseRouter(isEmpty)
}

func (plan *Plan) warnOfCompaction(name string) {
	if plan.targets[name].isCompacted {
		plan.Warnf(admin.RiskDeletesRecords, "%s is compacted, so each copy replaces the value that its key has "+
			"there, even a newer one.", name)
	}
}

// target is a topic that is written.
type target struct {
	admin.Topic
	batchBytes     int32
	isCompacted    bool
	setsTimestamps bool
	retention      time.Duration // negative for ever, and 0 if it is unknown
}

// readTargets reads the settings of the topics that are written. Without the right to do so, it assumes Kafka's.
func readTargets(ctx context.Context, c *client.Client, topics ...admin.Topic) (map[string]target, error) {
	for _, t := range topics {
		if t.IsSystem() {
			return nil, admin.Refusef("%s holds the state of the cluster, so no records are copied to it", t.Name)
		}
	}
	configs, err := c.TopicConfigs(ctx, client.AnyNode, admin.TopicNames(topics),
		"max.message.bytes", "compression.type", "cleanup.policy", "message.timestamp.type", "retention.ms")
	if err != nil && !client.IsUnauthorized(err) {
		return nil, err
	}
	targets := map[string]target{}
	for _, t := range topics {
		values := configs[t.Name]
		retentionMs, _ := strconv.ParseInt(values["retention.ms"], 10, 40) // This stops at a limit of 17 years.
		targets[t.Name] = target{
			Topic: t, batchBytes: chooseBatchBytes(values["max.message.bytes"], values["compression.type"]),
			isCompacted:    strings.Contains(values["cleanup.policy"], "compact"),
			setsTimestamps: values["message.timestamp.type"] == "LogAppendTime",
			retention:      time.Duration(retentionMs) * time.Millisecond,
		}
	}
	return targets, nil
}

// inspectFirstRecords reads a little of the range. That finds the source's codec, and shows a missing right or an
// unknown partitioner before anything is stored.
func (plan *Plan) inspectFirstRecords(ctx context.Context) error {
	const partitionsToRead = 8
	var spans []*reader.Span
	for _, id := range slices.Sorted(maps.Keys(plan.ranges)) {
		if s := plan.ranges[id]; s.next < s.end && len(spans) < partitionsToRead {
			spans = append(spans, &reader.Span{Partition: id, Next: s.next, End: s.end})
		}
	}
	var hasSchemaIDs bool
	var routeErr error
	err := plan.newReader(plan.From).Read(ctx, spans, func(_ *reader.Span, r *reader.Record) bool {
		plan.codec = r.Entry.Codec()
		hasSchemaIDs = hasSchemaIDs || hasSchemaID(r.Value)
		if routeErr == nil && plan.To != nil {
			routeErr = plan.router(ctx, r.Clone())
		}
		return false
	})
	if hasSchemaIDs && !plan.isWithinCluster() && !plan.IsResumed {
		plan.Warnf(admin.RiskChangesSchemas, "The values seem to begin with the ids of their schemas, which are "+
			"copied unchanged. If the other cluster's registry has other ids, its consumers will misread them.")
	}
	return cmp.Or(err, routeErr)
}

// hasSchemaID reports whether a value has the five bytes with which the serializers of a schema registry begin.
func hasSchemaID(value []byte) bool { return len(value) >= 5 && value[0] == 0 }
