package capture

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/addon/mirror/source"
	"weir/internal/common/config"
	"weir/internal/common/protocol/query"
	"weir/internal/common/protocol/uuid"
)

const (
	offsetsTopic      = "__consumer_offsets"
	transactionsTopic = "__transaction_state"
	// maxViews is how many brokers are asked for the topics, because any one may have stale metadata.
	maxViews = 3
)

var errDisputed = errors.New("the brokers do not agree on whether the topic exists")

// topic is one incarnation of a name. Its Logs are filled in at the end of the run.
type topic struct {
	backup.Topic
	parts []*partition
	hasID bool
	// unknown says why the last metadata neither confirms the topic nor shows that it is deleted.
	unknown error
	deleted bool
	// restoring is set if a restore was still filling the topic when the cut began.
	restoring bool

	faults remarks

	hasConfigs bool
	configErr  error
	compacted  bool
	minISR     int
	// deleteRetention is the shortest that the topic is known to have had since the previous point.
	deleteRetention time.Duration
}

func continueTopic(stored backup.Topic) *topic {
	t := &topic{Topic: stored, deleteRetention: math.MaxInt64}
	t.applyConfigs()
	t.Logs = nil
	t.grow(len(stored.Logs))
	for i, p := range t.parts {
		p.previous = &stored.Logs[i]
		p.log = stored.Logs[i]
	}
	return t
}

func (t *topic) grow(count int) {
	for i := int32(len(t.parts)); int(i) < count; i++ {
		t.parts = append(t.parts, &partition{topic: t, index: i, leader: -1, log: backup.Log{Partition: i}})
	}
}

func (r *run) listTopics() []*topic {
	return slices.SortedFunc(maps.Values(r.topics), func(a, b *topic) int { return cmp.Compare(a.Name, b.Name) })
}

func (r *run) listPartitions() []*partition {
	var parts []*partition
	for _, t := range r.listTopics() {
		parts = append(parts, t.parts...)
	}
	return parts
}

// views has what several brokers say about each topic.
type views struct {
	topics map[string][]*kmsg.MetadataResponseTopic
	// silence is the error of a broker that did not respond.
	silence error
}

// refresh updates the topics and their leaders. It aborts the run if no broker responds.
func (r *run) refresh(ctx context.Context) {
	var v views
	err := r.retry(ctx, func() (err error) {
		v, err = r.readViews(ctx)
		return err
	})
	if err != nil {
		r.abort(err)
		return
	}
	r.updateCoordinators(v)
	for name, rows := range v.topics {
		if r.selects(name) && config.InvalidTopicName(name) == "" {
			r.updateTopic(name, rows, v.silence)
		}
	}
	var missing []string
	for _, t := range r.listTopics() {
		if v.topics[t.Name] == nil {
			t.unknown = cmp.Or(v.silence, errDisputed)
			missing = append(missing, t.Name)
		}
	}
	if len(missing) > 0 && v.silence == nil {
		r.confirmDeletions(ctx, missing)
	}
}

func (r *run) updateCoordinators(v views) {
	r.coordinators = findCoordinatorEpochs(v.topics[offsetsTopic])
	epochs := findCoordinatorEpochs(v.topics[transactionsTopic])
	if slices.Contains(epochs, -1) || !slices.Equal(epochs, r.txnCoordinators) {
		r.txnCoordinatorMovedAt = r.Clock.Now()
	}
	r.txnCoordinators = epochs
}

func (r *run) readViews(ctx context.Context) (views, error) {
	v := views{topics: map[string][]*kmsg.MetadataResponseTopic{}}
	if _, err := r.Client.Metadata(ctx, []string{}); err != nil {
		return v, err
	}
	brokers := r.Client.Brokers()
	var asked []int32
	for i := range min(len(brokers), maxViews) {
		asked = append(asked, brokers[(r.refreshes+i)%len(brokers)])
	}
	r.refreshes++
	responses, errs := callEach[*kmsg.MetadataResponse](ctx, r, asked, source.NewMetadataRequest(nil))
	responded := false
	for i, res := range responses {
		if errs[i] != nil || res.ErrorCode != 0 || len(res.Brokers) == 0 {
			v.silence = cmp.Or(errs[i], query.ErrIncomplete)
			continue
		}
		responded = true
		for j, row := range res.Topics {
			if row.Topic != nil && len(row.Partitions) > 0 {
				v.topics[*row.Topic] = append(v.topics[*row.Topic], &res.Topics[j])
			}
		}
	}
	if !responded {
		return v, cmp.Or(v.silence, query.ErrIncomplete)
	}
	return v, nil
}

// confirmDeletions asks for topics by name, because a listing also leaves out those that an ACL hides.
func (r *run) confirmDeletions(ctx context.Context, names []string) {
	res, ok := callAny[*kmsg.MetadataResponse](ctx, r, source.NewMetadataRequest(names))
	if !ok {
		return
	}
	for _, row := range res.Topics {
		t := r.topics[textOf(row.Topic)]
		switch {
		case t == nil:
		case row.ErrorCode == kerr.UnknownTopicOrPartition.Code:
			t.deleted = true
			delete(r.topics, t.Name)
		case row.ErrorCode != 0:
			t.unknown = kerr.ErrorForCode(row.ErrorCode)
		}
	}
}

func (r *run) updateTopic(name string, rows []*kmsg.MetadataResponseTopic, silence error) {
	id := identify(rows[0])
	disputed := slices.ContainsFunc(rows, func(row *kmsg.MetadataResponseTopic) bool { return identify(row) != id })
	t := r.topics[name]
	if t != nil && t.ID != id {
		if disputed || silence != nil {
			t.unknown = cmp.Or(silence, errDisputed)
			return
		}
		t.deleted = true
	}
	if t == nil || t.deleted {
		t = &topic{Topic: backup.Topic{Name: name, ID: id, Replicas: 1}, deleteRetention: math.MaxInt64}
		t.LacksConfigs = true
		t.grow(1)
		r.topics[name] = t
	}
	if disputed {
		t.unknown = errDisputed
		return
	}
	t.unknown = nil
	t.hasID = id == rows[0].TopicID
	t.updatePartitions(rows)
}

// updatePartitions takes each partition's leader from the view with the highest epoch.
func (t *topic) updatePartitions(rows []*kmsg.MetadataResponseTopic) {
	count := 0
	for _, row := range rows {
		count = max(count, len(row.Partitions))
	}
	t.grow(count)
	for _, p := range t.parts {
		p.leader = -1
		p.epoch = -1
	}
	replicas := len(rows[0].Partitions[0].Replicas)
	for _, row := range rows {
		for _, q := range row.Partitions {
			if q.Partition < 0 || int(q.Partition) >= count {
				continue
			}
			replicas = min(replicas, len(q.Replicas)) // a reassignment adds some for a while
			p := t.parts[q.Partition]
			if q.LeaderEpoch > p.epoch || (q.LeaderEpoch == p.epoch && p.leader < 0) {
				p.leader = q.Leader
				p.epoch = q.LeaderEpoch
				p.inSync = len(q.ISR)
			}
		}
	}
	t.Replicas = max(replicas, 1)
}

// identify returns a topic's id. In a cluster without ids, the name and the number of partitions stand for it, so
// that a topic can be re-created with fewer.
func identify(row *kmsg.MetadataResponseTopic) uuid.UUID {
	if !uuid.UUID(row.TopicID).IsZero() {
		return row.TopicID
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%d", *row.Topic, len(row.Partitions)))
	return uuid.UUID(sum[:uuid.Len])
}

func findCoordinatorEpochs(rows []*kmsg.MetadataResponseTopic) []int32 {
	epochs := map[int32]int32{}
	for _, row := range rows {
		for _, q := range row.Partitions {
			epoch := q.LeaderEpoch
			if epoch < 0 { // before Kafka 2.1, only the leader shows a change
				epoch = q.Leader
			}
			other, seen := epochs[q.Partition]
			if q.Leader < 0 || (seen && other != epoch) {
				epoch = -1
			}
			epochs[q.Partition] = epoch
		}
	}
	var ordered []int32
	for _, index := range slices.Sorted(maps.Keys(epochs)) {
		ordered = append(ordered, epochs[index])
	}
	return ordered
}

func textOf(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
