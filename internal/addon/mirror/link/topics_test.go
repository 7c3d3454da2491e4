package link

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

func TestTopicsAreCreatedButNeverTakenOverOrDeleted(t *testing.T) {
	inRig(t, func(r *rig) {
		for _, name := range []string{"taken", "hidden", "excluded", "__transaction_state"} {
			r.src.topics[name] = &sourceTopic{partitions: 5, retention: "1", denied: name == "hidden"}
		}
		r.change(func() { r.addTopicLocked("taken", 1, 1) })
		s := r.start(mirror.Link{Topics: ".*", ExcludeTopics: "excluded"})
		if got := fmt.Sprintln(s.Counter, s.SourceClusterID, s.Matched, s.Conflicts, s.Denied, s.Topics.Problem.Cause); got != "2 far 3 [taken] [hidden] denied\n" {
			t.Errorf("the status is %+v", s)
		}
		orders := r.topic("orders")
		p, _ := orders.Partition(1)
		if len(p.Replicas) != 2 || r.retention("orders") != "5000" || r.image().Mirrors().Topic(orders.ID).SourceID != (uuid.UUID{0: 9}) {
			t.Errorf("orders has the replicas %v and the retention %q", p.Replicas, r.retention("orders"))
		}
		if n := r.image().NumTopics(); n != 3 || r.topic("taken").NumPartitions() != 1 || r.retention("taken") != "" {
			t.Errorf("there are %d topics, or the local one was changed", n)
		}

		r.src.change(func() {
			r.src.topics["orders"].partitions, r.src.topics["orders"].retention, r.src.topics["hidden"].denied = 4, "7000", false
		})
		if s = r.status(); s.Topics.Problem.Cause != "" || s.Denied != nil || r.topic("hidden") == nil {
			t.Errorf("the status is %+v", s)
		}
		r.src.change(func() { clear(r.src.topics) })
		if s = r.status(); s.Matched != 0 || r.topic("orders").NumPartitions() != 4 || r.retention("orders") != "7000" {
			t.Errorf("orders has not followed its source: %+v", s)
		}
	})
}

func TestMinimumIsCopiedOnlyAtCreation(t *testing.T) {
	inRig(t, func(r *rig) {
		r.change(func() { r.publishLocked(&records.RegisterBrokerRecord{BrokerID: 3, Fenced: true}) })
		r.src.topics["orders"].minISR = "3"
		r.start(mirror.Link{Topics: ".*"})
		r.src.change(func() { r.src.topics["orders"].minISR = "1" })
		r.settle()
		if got := r.image().Configs(image.ResourceTopic, "orders")["min.insync.replicas"]; got != "3" {
			t.Errorf("the mirror's minimum is %q", got)
		}
	})
}

func TestMirrorOnTwoBrokersKeepsASpareReplica(t *testing.T) {
	inRig(t, func(r *rig) {
		r.src.topics["orders"].minISR = "2"
		r.start(mirror.Link{Topics: ".*"})
		got, isSet := r.image().Configs(image.ResourceTopic, "orders")["min.insync.replicas"]
		if r.topic("orders") == nil || isSet {
			t.Errorf("the mirror is missing, or has the minimum %q", got)
		}
	})
}

func TestANewTopicOfTheSameNameChangesNothing(t *testing.T) {
	for _, how := range []string{"by id", "between two requests", "without ids"} {
		inRig(t, func(r *rig) {
			r.src.old = how == "without ids"
			r.start(mirror.Link{Topics: ".*", Groups: ".*"})
			recreate := func() {
				r.src.after, r.src.topics["orders"] = nil, &sourceTopic{id: uuid.UUID{0: 10}, partitions: 9, retention: "1"}
				r.src.groups["g"] = &sourceGroup{offsets: map[string]int64{"orders": 3}}
			}
			switch how {
			case "by id":
				r.src.change(recreate)
			case "without ids":
				r.change(func() { r.stop.Cause = mirror.Diverged })
				r.src.change(recreate)
			default:
				r.src.change(func() { r.src.after = func(kmsg.Request) { r.src.change(recreate) } })
				r.enter(mirror.Mirroring) // the next round copies configs
			}
			r.wantOffsets("")
			if n := r.topic("orders").NumPartitions(); n != 2 || r.retention("orders") != "5000" {
				t.Errorf("%s: %d partitions, retention %s", how, n, r.retention("orders"))
			}
		})
	}
}

func TestABrokerWithAStaleImageChangesNoConfig(t *testing.T) {
	inRig(t, func(r *rig) {
		r.start(mirror.Link{Topics: ".*"})
		r.change(func() { r.catchUp = func() { r.enterLocked(mirror.Ended) } })
		r.src.change(func() { r.src.topics["orders"].retention = "1" })
		if s := r.status(); r.retention("orders") != "5000" || s.Conflicts != nil {
			t.Errorf("the retention is %s; %+v", r.retention("orders"), s)
		}
	})
}

func TestDrainingNeedsTheSourcesPartitionsAfterItBegan(t *testing.T) {
	inRig(t, func(r *rig) {
		r.start(mirror.Link{Topics: ".*"})
		// A response that was ready before the state began is the last one for now.
		r.src.change(func() {
			r.src.after = func(kmsg.Request) {
				r.src.change(func() { r.src.after, r.src.down, r.src.topics["orders"].partitions = nil, true, 3 })
				r.enter(mirror.Draining)
			}
		})
		if s := r.status(); len(s.Synced) > 0 || s.Problem.Cause != mirror.Unreachable {
			t.Errorf("without the source: %+v", s)
		}
		r.src.change(func() { r.src.down = false })
		if s := r.status(); s.Synced[r.topic("orders").ID] != 2 || r.topic("orders").NumPartitions() != 3 {
			t.Errorf("with the source: %+v", s)
		}
		r.src.change(func() { clear(r.src.topics) })
		if s := r.status(); len(s.Synced) > 0 || s.Topics.Problem.Cause != mirror.Missing {
			t.Errorf("without the topic: %+v", s)
		}
	})
}

func TestPausedAndClosedLinksCreateNothing(t *testing.T) {
	for _, l := range []mirror.Link{{Topics: ".*", Paused: true}, {Topics: ".*", Closed: true}} {
		inRig(t, func(r *rig) {
			if r.start(l); r.topic("orders") != nil {
				t.Errorf("%+v created a topic", l)
			}
			r.src.change(func() {
				if l.Closed && r.src.requests > 0 {
					t.Error("a closed link without mirrors contacts its source")
				}
			})
		})
	}
}

func TestALinkRunsOnOneActiveBroker(t *testing.T) {
	inRig(t, func(r *rig) {
		r.start(mirror.Link{Topics: ".*"})
		r.change(func() {
			r.publishLocked(&records.RegisterBrokerRecord{BrokerID: 1, Fenced: true}, &records.RegisterBrokerRecord{BrokerID: 2})
		})
		r.src.change(func() { r.src.topics["new"] = &sourceTopic{partitions: 1, retention: "1"} })
		if r.settle(); len(r.m.LinkStatus()) > 0 || r.topic("new") != nil {
			t.Error("a fenced broker runs the link")
		}
		r.change(func() {
			r.publishLocked(&records.RegisterBrokerRecord{BrokerID: 1}, &records.RegisterBrokerRecord{BrokerID: 3})
		})
		var chosen []int32
		for i := range 32 {
			chosen = append(chosen, brokerOf(r.image(), fmt.Sprint("link-", i)))
		}
		if slices.Sort(chosen); len(slices.Compact(chosen)) != 3 {
			t.Errorf("links run only on %v", chosen)
		}
		r.change(func() { r.editLocked(mirror.DeleteLink("dr")...) })
		if r.settle(); len(r.m.LinkStatus()) > 0 {
			t.Error("a deleted link runs")
		}
	})
}

func TestAPromotionOfAllTopicsWaitsForThoseThatAreNotCreated(t *testing.T) {
	inRig(t, func(r *rig) {
		r.src.topics["late"] = &sourceTopic{partitions: 1, retention: "1", denied: true}
		r.start(mirror.Link{Topics: ".*"})
		id, counter := r.enter(mirror.Draining)
		if s := r.status(); len(s.Synced) > 0 || s.Topics.Problem.Cause != mirror.Denied {
			t.Errorf("without the topic: %+v", s)
		}
		r.src.change(func() { r.src.topics["late"].denied = false })
		if s := r.status(); s.Synced[id] != counter || r.topic("late") == nil {
			t.Errorf("with the topic: %+v", s)
		}
	})
}

func TestALastingFailureAddsNoLoadOnTheSource(t *testing.T) {
	inRig(t, func(r *rig) {
		var requests atomic.Int64
		r.src.after = func(kmsg.Request) {
			requests.Add(1)
			elapse(time.Second)
		}
		count := func() int64 {
			elapse(time.Minute)
			requests.Store(0)
			elapse(10 * time.Minute)
			return requests.Load()
		}
		r.start(mirror.Link{Topics: ".*"})
		healthy := count()
		r.src.change(func() { r.src.topics["orders"].denied = true })
		if failing := count(); failing > healthy+healthy/10 || r.status().Configs.Problem.Cause != mirror.Denied {
			t.Errorf("%d requests instead of %d: %+v", failing, healthy, r.status())
		}
	})
}

func TestConfigsWithoutTopicIDsWaitUntilTheLeadersHaveHeardFromTheSource(t *testing.T) {
	inRig(t, func(r *rig) {
		r.src.old = true
		r.start(mirror.Link{Topics: ".*"})
		r.change(func() { r.silentMs = time.Hour.Milliseconds() })
		r.src.change(func() { r.src.topics["orders"].retention = "1" })
		if r.settle(); r.retention("orders") != "5000" {
			t.Error("the retention may be that of another topic")
		}
		r.change(func() { r.silentMs = 0 })
		if r.settle(); r.retention("orders") != "1" {
			t.Error("the retention does not follow")
		}
	})
}
