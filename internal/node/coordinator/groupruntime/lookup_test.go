package groupruntime

import (
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/limit"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/metadata/image"
)

// patternRig has consumer groups with long sessions. A pattern with "slow" in it takes a second for each name.
type patternRig struct {
	*rig
	tested atomic.Int64 // names
}

func inPatternRig(t *testing.T, topics int, maxBatch int32, f func(r *patternRig), options ...func(*Options)) {
	inRig(t, func(plain *rig) {
		r := &patternRig{rig: plain}
		r.max = maxBatch
		r.consumers()
		r.reconfigure(func(o *Options) {
			o.Image = image.New
			o.Config.Settings = func(*image.Image, string) consumer.Settings { return consumer.Settings{Session: time.Hour} }
			for _, change := range options {
				change(o)
			}
		})
		r.groups.matcher.test = func(re *regexp.Regexp, name string) bool {
			if r.tested.Add(1); strings.Contains(re.String(), "slow") {
				time.Sleep(time.Second)
			}
			return re.MatchString(name)
		}
		var all []records.Metadata
		for i := range topics {
			all = append(all, creating(fmt.Sprintf("topic-%03d", i))...)
		}
		r.publish(all...)
		r.lead(1)
		f(r)
		r.follow()
		time.Sleep(time.Second) // a slow name ends
	})
}

func (r *patternRig) publish(changes ...records.Metadata) {
	r.groups.Apply(changeImage(r.T, r.groups.image(), changes...))
}

// subscriber is a member with a pattern, which revokes at once.
type subscriber struct {
	group, id, pattern string
	from               classic.Client
	epoch              int32
	partitions         int
}

func (r *patternRig) send(m *subscriber) *kmsg.ConsumerGroupHeartbeatResponse {
	res := r.groups.ConsumerHeartbeat(r.ctx, &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: m.group, MemberID: m.id, MemberEpoch: m.epoch, RebalanceTimeoutMillis: 5000,
		SubscribedTopicRegex: new(m.pattern), Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}, m.from).(*kmsg.ConsumerGroupHeartbeatResponse)
	synctest.Wait()
	if res.ErrorCode == 0 {
		m.epoch, m.partitions = res.MemberEpoch, assignedOf(res)
	}
	return res
}

func (r *patternRig) wantPartitions(m *subscriber, want int) {
	r.Helper()
	for range 2 {
		if res := r.send(m); res.ErrorCode != 0 {
			r.Fatalf("member %s: %v", m.id, kerr.ErrorForCode(res.ErrorCode))
		}
	}
	if m.partitions != want {
		r.Fatalf("member %s has %d partitions, want %d", m.id, m.partitions, want)
	}
}

func (r *patternRig) wantRefusal(m *subscriber, cause string) {
	r.Helper()
	if res := r.send(m); res.ErrorCode != kerr.InvalidRegularExpression.Code || !strings.Contains(*res.ErrorMessage, cause) {
		r.Fatalf("member %s got %+v, want a refusal with %q", m.id, res, cause)
	}
}

func TestSlowPatternDelaysOnlyItsGroupAndFails(t *testing.T) {
	inPatternRig(t, 100, 1<<20, func(r *patternRig) {
		limits := limit.NewSet(time.Now, r.groups.o.Logger)
		r.groups.matcher.memory = newMatcher(clock.System{}, limits).memory
		slow := &subscriber{group: "a", id: "a", pattern: "slow|topic-.*", from: classic.Client{ID: "culprit", Host: "/192.0.2.1"}}
		r.send(slow)
		time.Sleep(1500 * time.Millisecond)
		r.wantPartitions(&subscriber{group: "b", id: "b", pattern: "topic-00."}, 10)
		if r.groups.matcher.memory.Held("culprit at /192.0.2.1") == 0 {
			r.Error("the compiled pattern is not counted")
		}
		time.Sleep(matchLimit + time.Second)
		r.wantRefusal(slow, "took more than 30s")
		if text := r.text.String(); !strings.Contains(text, "limit=group_pattern_bytes") || !strings.Contains(text, "culprit") {
			r.Errorf("no warning names the client:\n%s", text)
		}
		slow.pattern = "topic-01."
		r.wantPartitions(slow, 10)
	})
}

func TestLookupMatchesOnlyNewTopics(t *testing.T) {
	inPatternRig(t, 100, 1<<20, func(r *patternRig) {
		hidden := "topic-000"
		m := &subscriber{group: "g", id: "a", pattern: "topic-00.*"}
		m.from.MayDescribe = func(topic string) bool { return topic != hidden }
		r.wantPartitions(m, 9)
		r.publish(creating("topic-00-new")...)
		r.publish(creating("other")...)
		r.publish(&records.RemoveTopicRecord{TopicID: idOfTopic("topic-001")}, &records.RemoveTopicRecord{TopicID: idOfTopic("topic-002")})
		time.Sleep(11 * time.Second)
		r.wantPartitions(m, 8)
		hidden = "" // the periodic lookup sees changed ACLs
		time.Sleep(50 * time.Minute)
		r.wantPartitions(m, 8)
		time.Sleep(11 * time.Minute)
		r.wantPartitions(m, 9)
		if n := r.tested.Load(); n != 102 {
			r.Errorf("%d names were tested for 102 topics", n)
		}
	})
}

func TestLookupEndsWhenNobodyNeedsIt(t *testing.T) {
	for name, end := range map[string]func(*patternRig, *subscriber){
		"the leadership ends": func(r *patternRig, _ *subscriber) { r.follow() },
		"the member leaves":   func(r *patternRig, m *subscriber) { m.epoch = consumer.LeaveEpoch; r.send(m) },
	} {
		inPatternRig(t, 100, 1<<20, func(r *patternRig) {
			m := &subscriber{group: "g", id: "a", pattern: "slow"}
			r.send(m)
			time.Sleep(2500 * time.Millisecond)
			end(r, m)
			time.Sleep(time.Minute)
			if n := r.tested.Load(); n != 3 {
				r.Errorf("%s during the third name, and %d were tested", name, n)
			}
		})
	}
}

func TestResultsOfManyPatternsAreSplitOverBatches(t *testing.T) {
	inPatternRig(t, 100, 8000, func(r *patternRig) {
		var members []*subscriber
		for i := range 10 {
			members = append(members, &subscriber{group: "g", id: fmt.Sprint(i), pattern: fmt.Sprint("topic-.*|replies-", i)})
			r.send(members[i])
		}
		time.Sleep(11 * time.Second)
		r.wantPartitions(members[0], 10)
		for _, m := range members {
			r.wantPartitions(m, 10)
		}
		end := r.replica(0).Log().LogEnd()
		r.publish(creating("other")...)
		time.Sleep(11 * time.Second)
		if r.send(members[0]); r.replica(0).Log().LogEnd() != end {
			r.Error("unchanged results were written again")
		}
	})
}

func TestResultThatExceedsABatchReachesItsMembers(t *testing.T) {
	inPatternRig(t, 100, 1000, func(r *patternRig) {
		wide := &subscriber{group: "g", id: "wide", pattern: ".*"}
		r.send(wide)
		r.wantRefusal(wide, "the names of its 100 topics exceed max.message.bytes")
		r.wantPartitions(&subscriber{group: "g", id: "narrow", pattern: "topic-000"}, 1)
		for i := 2; i < 100; i++ {
			r.publish(&records.RemoveTopicRecord{TopicID: idOfTopic(fmt.Sprintf("topic-%03d", i))})
		}
		time.Sleep(time.Minute)
		r.wantPartitions(wide, 1)
	})
}

func TestLargeAndInvalidPatternsAvoidTheQuickLane(t *testing.T) {
	inPatternRig(t, 2, 1<<20, func(r *patternRig) {
		m := r.groups.matcher
		_, names := r.groups.topics().splitKnown(nil, "")
		if got, err := m.match(r.ctx, &search{pattern: "(", names: names}); got != nil || err != nil {
			r.Errorf("an invalid stored pattern matches %v, %v", got, err)
		}
		slowTurns := 0
		got, err := m.match(r.ctx, &search{pattern: "(?:unused){1000}|topic-001", names: names, wanted: func() bool { slowTurns++; return true }})
		if len(got) != 1 || err != nil || slowTurns != 1 {
			r.Errorf("a large pattern matches %v, %v, in %d slow turns", got, err, slowTurns)
		}
	})
}

func TestPauseOfTheProcessFailsNoPattern(t *testing.T) {
	inPatternRig(t, 100, 1<<20, func(r *patternRig) {
		r.groups.matcher.test = func(re *regexp.Regexp, name string) bool {
			if name == "topic-005" {
				time.Sleep(2 * matchLimit)
			}
			return re.MatchString(name)
		}
		m := &subscriber{group: "g", id: "a", pattern: "topic-00."}
		r.send(m)
		time.Sleep(2*matchLimit + time.Second)
		r.wantPartitions(m, 10)
	})
}

func TestResultsOfPatternsWaitForRoom(t *testing.T) {
	const limitBytes = 2 << 20
	pool := limit.NewPool(nil, limit.Spec{Max: limitBytes})
	inPatternRig(t, 1000, 1<<20, func(r *patternRig) {
		var members []*subscriber
		for i := range 90 {
			members = append(members, &subscriber{group: "g", id: fmt.Sprint(i), pattern: fmt.Sprintf("topic-.*|replies-%02d", i)})
			r.send(members[i])
		}
		for range 20 {
			time.Sleep(11 * time.Second)
			r.send(members[0])
		}
		if used := pool.Used(); used < limitBytes || used > limitBytes*25/16 {
			r.Errorf("the group has grown to %d bytes, with a limit of %d", used, limitBytes)
		}
		r.wantPartitions(&subscriber{group: "other", id: "a", pattern: "topic-00.", from: classic.Client{ID: "bystander"}}, 10)
		for _, m := range members[:89] {
			m.epoch = consumer.LeaveEpoch
			r.send(m)
		}
		time.Sleep(11 * time.Second)
		r.wantPartitions(members[89], 1000)
	}, func(o *Options) { o.Pool, o.Config.Consumer.MaxSize = pool, 100 })
}

func TestLookupForgetsManyHiddenTopics(t *testing.T) {
	const topics = maxHidden + 10
	inPatternRig(t, topics, 1<<20, func(r *patternRig) {
		m, allowed := &subscriber{group: "g", id: "a", pattern: ".*"}, "topic-000"
		m.from.MayDescribe = func(topic string) bool { return topic <= allowed }
		r.wantPartitions(m, 1)
		allowed = "topic-001"
		r.publish(creating("unseen")...)
		time.Sleep(11 * time.Second)
		r.wantPartitions(m, 2)
		if n := r.tested.Load(); n != 2*topics+1 {
			r.Errorf("%d names were tested in two lookups of %d topics", n, topics)
		}
	})
}
