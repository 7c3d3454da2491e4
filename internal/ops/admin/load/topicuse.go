package load

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"weir/internal/common/base/meaning"
	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin/client"
)

// TopicUse is what all brokers know about the use of a topic. It covers clients' requests, and so not the records that
// a mirror or a restore appends on this cluster.
type TopicUse struct {
	// The users begin with the heaviest, and then the most recent.
	traffic.TopicUse
	// Unmeasured is the brokers whose evidence is missing. If there are any, WatchedMs is 0.
	Unmeasured []Unmeasured
}

// IsUnusedFor reports whether every broker has watched for that long, and none has seen a use in that time.
func (u *TopicUse) IsUnusedFor(d time.Duration) bool {
	isQuiet := func(s traffic.Activity) bool { return s.Last == nil || s.Last.AgeMs >= d.Milliseconds() }
	return len(u.Unmeasured) == 0 && u.WatchedMs >= d.Milliseconds() && isQuiet(u.Writes) && isQuiet(u.Reads)
}

// topicReport is one broker's result for one topic.
type topicReport struct {
	use traffic.TopicUse
	err error
}

// ReadTopicUse returns an entry for each topic. It asks all brokers, since any of them may have been a replica.
func ReadTopicUse(ctx context.Context, c *client.Client, topics ...string) (map[string]*TopicUse, error) {
	brokers, err := listBrokers(ctx, c)
	if err != nil {
		return nil, err
	}
	reports, errs := askAll(brokers, func(id int32) ([]topicReport, error) { return readTopics(ctx, c, id, topics) })
	uses := map[string]*TopicUse{}
	for t, topic := range topics {
		use := &TopicUse{TopicUse: traffic.TopicUse{WatchedMs: math.MaxInt64}}
		for i, b := range brokers {
			report := topicReport{err: errs[i]}
			if report.err == nil {
				report = reports[i][t]
			}
			use.add(b.NodeID, report)
		}
		uses[topic] = use
	}
	return uses, nil
}

func readTopics(ctx context.Context, c *client.Client, broker int32, topics []string) ([]topicReport, error) {
	const topicsPerRequest = 1000
	var reports []topicReport
	for names := range slices.Chunk(topics, topicsPerRequest) {
		limited, cancel := context.WithTimeout(ctx, reportTimeout)
		values, err := c.TopicConfigs(limited, broker, names, meaning.ReportTopicUse)
		cancel()
		if values == nil {
			return nil, err
		}
		for _, name := range names {
			var report topicReport
			text, isReported := values[name][meaning.ReportTopicUse]
			switch {
			case isReported:
				report.use, report.err = traffic.ParseTopicUse(text)
			case values[name] == nil && err != nil:
				report.err = cmp.Or(errors.Unwrap(err), err) // without the name, which may be that of another topic
			default:
				report.err = ErrNoReport
			}
			reports = append(reports, report)
		}
	}
	return reports, nil
}

func (u *TopicUse) add(broker int32, report topicReport) {
	if report.err != nil {
		u.Unmeasured, u.WatchedMs = append(u.Unmeasured, Unmeasured{broker, report.err}), 0
		return
	}
	u.WatchedMs = min(u.WatchedMs, report.use.WatchedMs)
	mergeActivity(&u.Writes, report.use.Writes)
	mergeActivity(&u.Reads, report.use.Reads)
	u.Offences.Add(report.use.Offences)
}

// mergeLast takes the later of each time, because an age stands still while its broker is down.
func mergeLast(a, b traffic.Last) traffic.Last {
	return traffic.Last{AgeMs: min(a.AgeMs, b.AgeMs), WallMs: max(a.WallMs, b.WallMs)}
}

func mergeActivity(into *traffic.Activity, from traffic.Activity) {
	into.Omitted = into.Omitted || from.Omitted
	if from.Last != nil {
		into.Last = new(mergeLast(*cmp.Or(into.Last, from.Last), *from.Last))
	}
	for _, user := range from.Users {
		i := slices.IndexFunc(into.Users, func(u traffic.User) bool { return u.Client == user.Client })
		if i < 0 {
			into.Users = append(into.Users, user)
			continue
		}
		into.Users[i].BytesPerSecond += user.BytesPerSecond
		into.Users[i].Last = mergeLast(into.Users[i].Last, user.Last)
	}
	slices.SortFunc(into.Users, func(a, b traffic.User) int {
		return cmp.Or(cmp.Compare(b.BytesPerSecond, a.BytesPerSecond), cmp.Compare(a.Last.AgeMs, b.Last.AgeMs),
			a.Compare(b.Client))
	})
}
