package doctor

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/measure/traffic"
	"weir/internal/node/storage/producer"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/family"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/admin/txn"
)

// leakSample is how many ids of a crowd are described.
const leakSample = 500

// Leaks is the evidence of applications that leave ids behind.
type Leaks struct {
	Groups       []Crowd
	Transactions []Crowd
	Producers    map[string]producer.Census // by topic
	Users        map[string]*load.TopicUse  // of the topics of leaks
}

// Crowd is a large family of groups without members, or of transactional ids without an open transaction.
type Crowd struct {
	*family.Family
	Running int // the ids of the same shape that have members or a transaction
	// Of the ids that were watched, so many were used meanwhile.
	Watched, Used int

	Topics  []string       // in which the sampled groups have offsets
	Members []group.Member // of the running groups
}

// readGroupCrowds finds the crowds among the groups, and returns the groups that remain to be examined.
func (r *reader) readGroupCrowds(ctx context.Context, listed []group.Listed) ([]group.Listed, error) {
	families := group.FindCrowds(listed)
	if len(families) == 0 {
		return listed, nil
	}
	used, err := r.watchCommits(ctx)
	var leaked []*family.Family
	for _, f := range families {
		crowd := Crowd{Family: f}
		if err == nil {
			crowd.Watched = len(f.Names)
			for _, id := range f.Names {
				if used[id] {
					crowd.Used++
				}
			}
		}
		r.describeCrowd(ctx, &crowd, listed)
		r.Leaks.Groups = append(r.Leaks.Groups, crowd)
		if crowd.isLeak() {
			// A group that has just committed is examined, whatever its name.
			f.Names = slices.DeleteFunc(f.Names, func(id string) bool { return used[id] })
			leaked = append(leaked, f)
		}
	}
	return group.Without(listed, leaked), err
}

// watchCommits returns the groups that are used while it waits. Consumers that assign their partitions themselves
// commit without being members.
func (r *reader) watchCommits(ctx context.Context) (map[string]bool, error) {
	activity, err := group.WatchActivity(ctx, r.Client)
	if err != nil {
		return nil, err
	}
	clock.Sleep(ctx, clock.System{}, watched)
	used := map[string]bool{}
	err = activity.Read(ctx, func(id string) { used[id] = true })
	return used, err
}

// describeCrowd looks for signs of the application. The finding does without those that cannot be read.
func (r *reader) describeCrowd(ctx context.Context, crowd *Crowd, listed []group.Listed) {
	var sample []group.Listed
	for _, l := range listed {
		if !l.IsEmpty() && crowd.Fits(l.ID) {
			crowd.Running++
			sample = append(sample, l)
		}
	}
	const few = 20
	sample = sample[:min(len(sample), few)]
	for _, id := range crowd.Sample(few) {
		l, _ := group.Find(listed, id)
		sample = append(sample, l)
	}
	found := group.Survey(ctx, r.Client, sample, probeTimeout)
	topics := map[string]bool{}
	for _, l := range sample {
		crowd.Members = append(crowd.Members, found[l.ID].Members...)
		for p := range found[l.ID].Positions {
			topics[p.Topic] = true
		}
	}
	crowd.Topics = slices.Sorted(maps.Keys(topics))
}

// readTransactionCrowds finds the crowds among the transactional ids, and watches a sample of each.
func (r *reader) readTransactionCrowds(ctx context.Context) error {
	if r.Topic("__transaction_state") == nil || !r.allServed() {
		return nil // there are none, or a worse finding comes first and the request would wait
	}
	req := kmsg.NewPtrListTransactionsRequest()
	req.DurationFilterMillis = -1
	listed, err := txn.List(ctx, r.Client, req)
	if err != nil {
		return err
	}
	var idle, running, sample []string
	for _, l := range listed {
		if l.IsOpen() {
			running = append(running, l.TransactionalID)
		} else {
			idle = append(idle, l.TransactionalID)
		}
	}
	families := family.FindCrowds(idle)
	if len(families) == 0 {
		return nil
	}
	for _, f := range families {
		sample = append(sample, f.Sample(leakSample)...)
	}
	before, err := txn.Describe(ctx, r.Client, sample)
	if err != nil {
		return err
	}
	clock.Sleep(ctx, clock.System{}, watched)
	after, err := txn.Describe(ctx, r.Client, sample)
	if err != nil {
		return err
	}
	for _, f := range families {
		crowd := Crowd{Family: f}
		for _, id := range running {
			if f.Fits(id) {
				crowd.Running++
			}
		}
		for _, id := range f.Sample(leakSample) {
			crowd.Watched++
			now, exists := after[id]
			hasBegun := now.StartTimestamp != before[id].StartTimestamp
			if exists && (hasBegun || now.ProducerEpoch != before[id].ProducerEpoch) {
				crowd.Used++
			}
		}
		r.Leaks.Transactions = append(r.Leaks.Transactions, crowd)
	}
	return nil
}

// readProducerCensus counts the producer ids of each topic. Apache Kafka could only list them all, so it is not asked.
func (r *reader) readProducerCensus(ctx context.Context) error {
	led := map[int32][]string{}
	r.EachPartition(func(t Topic, p Partition) {
		if r.served(p) {
			led[p.Leader] = append(led[p.Leader], t.Name)
		}
	})
	r.Leaks.Producers = map[string]producer.Census{}
	var failed failures
	for _, id := range slices.Sorted(maps.Keys(led)) {
		reports, err := txn.ReadReports(ctx, r.Client, id, slices.Compact(led[id]))
		if err != nil && !client.HasMoved(err) {
			failed.add(fmt.Sprintf("broker %d", id), err)
		}
		for topic, report := range reports {
			census := r.Leaks.Producers[topic]
			census.Add(report.Census)
			r.Leaks.Producers[topic] = census
		}
	}
	return failed.err()
}

// readLeakUsers reads who uses the topics of leaks.
func (r *reader) readLeakUsers(ctx context.Context) (err error) {
	topics := r.listLeakingTopics()
	for _, crowd := range r.Leaks.Groups {
		if crowd.isLeak() {
			topics = append(topics, crowd.Topics...)
		}
	}
	if len(topics) == 0 {
		return nil
	}
	slices.Sort(topics)
	r.Leaks.Users, err = load.ReadTopicUse(ctx, r.Client, slices.Compact(topics)...)
	return err
}

// listUsers names the clients that brokers have seen in one activity on the topics.
func (c *Cluster) listUsers(topics []string, of func(*load.TopicUse) traffic.Activity) (names []string) {
	for _, topic := range topics {
		use := c.Leaks.Users[topic]
		if use == nil {
			continue
		}
		for _, u := range of(use).Users {
			name := fmt.Sprintf("%s (%s)", load.DescribeID(u.Client), load.DescribeUser(u.Client))
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}
