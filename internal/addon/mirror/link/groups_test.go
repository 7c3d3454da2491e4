package link

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
)

func at(offset int64) *sourceGroup {
	return &sourceGroup{protocol: "consumer", offsets: map[string]int64{"orders": offset, "local": 5}}
}

func TestOffsetsFollowUpToWhatIsCommittedHere(t *testing.T) {
	inRig(t, func(r *rig) {
		r.src.topics["local"] = &sourceTopic{partitions: 1}
		r.change(func() { r.addTopicLocked("local", 1, 1) })
		r.src.groups = map[string]*sourceGroup{"behind": at(40), "ahead": at(150), "busy": at(1), "excluded": at(1), "queue": {protocol: "share"}}
		r.src.groups["behind"].unstable, r.active = true, "busy"
		s := r.start(mirror.Link{Topics: ".*", Groups: ".*", ExcludeGroups: "excluded"})
		if got := fmt.Sprint(s.Groups.Count, s.ActiveGroups, s.ShareGroups); got != "2 [busy] []" || s.Groups.AgeMs < 0 {
			t.Errorf("the status is %+v", s)
		}
		r.wantOffsets("ahead orders:100 behind orders:40 note")
		r.change(func() {
			if r.commits != 2 {
				t.Errorf("%d commits for two groups that did not move", r.commits)
			}
			r.end, r.active = 200, ""
		})
		r.src.change(func() { r.src.groups["behind"].offsets["orders"] = 10 })
		r.wantOffsets("ahead orders:150 note behind orders:10 note busy orders:1 note")

		r.enter(mirror.Ended)
		r.src.change(func() { r.src.groups["behind"].offsets["orders"] = 20 })
		r.wantOffsets("ahead orders:150 note behind orders:10 note busy orders:1 note")
	})
}

func TestOffsetsOfTopicsInDifferentStatesAreCopied(t *testing.T) {
	inRig(t, func(r *rig) {
		r.src.topics["local"] = &sourceTopic{id: uuid.UUID{0: 8}, partitions: 1, retention: "5000"}
		r.src.groups["g"] = at(40)
		r.start(mirror.Link{Topics: ".*", Groups: ".*"})
		r.wantOffsets("g local:5 note g orders:40 note")
		r.enter(mirror.Draining)
		r.src.change(func() { r.src.groups["g"].offsets = map[string]int64{"orders": 41, "local": 6} })
		r.wantOffsets("g local:6 note g orders:41 note")
	})
}

func TestOffsetsOfAnOldSourceAreReadOneGroupAtATime(t *testing.T) {
	inRig(t, func(r *rig) {
		r.src.old, r.src.groups = true, map[string]*sourceGroup{"a": at(1), "b": at(2), "c": at(3)}
		r.start(mirror.Link{Topics: ".*", Groups: ".*"})
		r.wantOffsets("a orders:1 b orders:2 c orders:3")
	})
}

func TestTheLastCopyWaitsForEveryGroup(t *testing.T) {
	for name, block := range map[string]func(*fakeSource, bool){
		"open transaction": func(s *fakeSource, on bool) { s.groups["g"].unstable = on },
		"no list": func(s *fakeSource, on bool) {
			s.listErr = map[bool]int16{true: kerr.CoordinatorLoadInProgress.Code}[on]
		},
		"no source": func(s *fakeSource, on bool) { s.down = on },
		"denied": func(s *fakeSource, on bool) {
			s.groups["g"].err = map[bool]*kerr.Error{true: kerr.GroupAuthorizationFailed}[on]
		},
		"coordinator moves": func(s *fakeSource, on bool) {
			s.groups["g"].unlisted, s.groups["g"].err = on, map[bool]*kerr.Error{true: kerr.NotCoordinator}[on]
		},
		"offsets keep moving": func(s *fakeSource, on bool) {
			if s.after, s.groups["g"].offsets["orders"] = nil, 90; on {
				s.after = func(req kmsg.Request) {
					if q, ok := req.(*kmsg.OffsetFetchRequest); ok && q.Group == "g" {
						s.change(func() { s.groups["g"].offsets["orders"] ^= 1 })
					}
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				r.src.groups["g"] = at(40)
				r.start(mirror.Link{Topics: ".*", Groups: ".*"})
				r.src.change(func() { r.src.groups["g"].offsets["orders"] = 90; block(r.src, true) })
				id, counter := r.enter(mirror.Syncing)
				if s := r.status(); len(s.Synced) > 0 {
					t.Errorf("the status is %+v", s)
				}
				r.src.change(func() { block(r.src, false) })
				if s := r.status(); s.Synced[id] != counter || len(s.Overrun) > 0 || s.Groups.Problem.Cause != "" {
					t.Errorf("the status is %+v", s)
				}
				r.wantOffsets("g orders:90 note")
			})
		})
	}
}

func TestRecordsBeyondTheCutAreReported(t *testing.T) {
	for _, groups := range []string{"", ".*"} {
		inRig(t, func(r *rig) {
			r.start(mirror.Link{Topics: ".*", Groups: groups})
			r.src.change(func() { r.src.topics["orders"].end = 103 })
			id, counter := r.enter(mirror.Syncing)
			if s := r.status(); s.Synced[id] != counter || s.Overrun[id] != 6 {
				t.Errorf("the status is %+v", s)
			}
		})
	}
}

func TestGroupsThatTheSourceHidesAreNotTakenForAbsent(t *testing.T) {
	inRig(t, func(r *rig) {
		r.src.hides, r.src.acls.ErrorCode = true, kerr.ClusterAuthorizationFailed.Code
		r.start(mirror.Link{Topics: ".*", Groups: ".*"})
		id, counter := r.enter(mirror.Syncing)
		if s := r.status(); len(s.Synced) > 0 || s.Groups.Problem.Cause != mirror.Denied {
			t.Errorf("without a visible group: %+v", s)
		}
		r.src.change(func() { r.src.groups["g"] = at(1) })
		if s := r.status(); s.Synced[id] != counter || s.Groups.Problem.Cause != "" || len(s.Skipped) != 1 {
			t.Errorf("with a visible group: %+v", s)
		}
		r.src.change(func() { r.src.acls.ErrorCode = 0 })
		if s := r.status(); len(s.Skipped) > 0 {
			t.Errorf("with DESCRIBE on the cluster: %+v", s)
		}
	})
}

func TestSampleGroup(t *testing.T) {
	for pattern, want := range map[string]string{".*": probeName, "app-.*": "app-" + probeName, "billing": "billing", "a|b": probeName} {
		l := &mirror.Link{Name: "dr", Counter: 1, Groups: pattern}
		if err := l.Compile(); err != nil || sampleGroup(l) != want {
			t.Errorf("%s: got %s, %v", pattern, sampleGroup(l), err)
		}
	}
}

// The clock is that of synctest.
func TestRoundTripsForManyGroupsOverlap(t *testing.T) {
	inRig(t, func(r *rig) {
		const count = 1000
		for i := range count {
			r.src.groups[fmt.Sprint(i)] = at(1)
		}
		r.src.old, r.src.after, r.delay = true, func(kmsg.Request) { elapse(80 * time.Millisecond) }, 80*time.Millisecond
		r.start(mirror.Link{Topics: ".*", Groups: ".*"})
		r.change(func() {
			if len(r.offsets) != count {
				t.Errorf("%d groups are copied", len(r.offsets))
			}
		})
	})
}

func TestIdleGroupsNeedNoRequestInThisCluster(t *testing.T) {
	inRig(t, func(r *rig) {
		r.src.groups["g"] = at(1)
		r.start(mirror.Link{Topics: ".*", Groups: ".*"})
		r.change(func() { clear(r.asked) })
		r.settle()
		r.change(func() {
			if len(r.asked) > 0 {
				t.Errorf("the link sent %v", r.asked)
			}
		})
	})
}

// Broker 6, which the link has reached first, has lost its groups to broker 8 and does not know it.
func TestOffsetsOfACutOffCoordinatorAreNotTaken(t *testing.T) {
	for name, c := range map[string]struct {
		stale, current []int32 // the brokers in the metadata
		ends           bool
	}{
		"it is fenced":                    {[]int32{6, 7, 8}, []int32{7, 8}, true},
		"it has never seen its successor": {[]int32{6, 7}, []int32{7, 8}, true},
		"it is not fenced yet":            {[]int32{6, 7, 8}, []int32{6, 7, 8}, false},
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				other := &fakeSource{topics: r.src.topics, brokers: c.stale, coordinator: 6}
				successor := &fakeSource{topics: r.src.topics, brokers: c.stale, coordinator: 6}
				r.src.brokers, r.src.coordinator, r.src.groups["g"] = c.stale, 6, at(40)
				r.src.peers = map[string]*fakeSource{"source7:9092": other, "source8:9092": successor}
				r.start(mirror.Link{Topics: ".*", Groups: ".*"})
				r.wantOffsets("g orders:40 note")

				other.change(func() { other.brokers, other.coordinator = c.current, 8 })
				successor.change(func() {
					successor.brokers, successor.coordinator, successor.groups = c.current, 8, map[string]*sourceGroup{"g": at(90)}
				})
				id, counter := r.enter(mirror.Syncing)
				if s := r.status(); (s.Synced[id] == counter) != c.ends {
					t.Errorf("the status is %+v", s)
				}
				if !c.ends {
					r.src.change(func() { r.src.coordinator = 8 })
					if s := r.status(); s.Synced[id] != counter {
						t.Errorf("once the brokers agree, the status is %+v", s)
					}
				}
				r.wantOffsets("g orders:90 note")
			})
		})
	}
}

func TestOffsetsWaitForTheRecordsWrittenBeforeThem(t *testing.T) {
	inRig(t, func(r *rig) {
		results := &sourceTopic{id: uuid.UUID{0: 8}, partitions: 1, end: 200, retention: "5000"}
		r.src.topics["results"], r.src.groups["new"], r.src.groups["old"] = results, at(40), at(40)
		r.offsets["old orders"] = "30 earlier"
		s := r.start(mirror.Link{Topics: ".*", Groups: ".*"})
		if s.Groups.AgeMs >= 0 || !strings.Contains(fmt.Sprint(s.Skipped), "results-0") {
			t.Errorf("the status is %+v", s)
		}
		r.wantOffsets("new orders:0 old orders:30 earlier")
		r.change(func() { r.logStart = 35 })
		r.wantOffsets("new orders:35 old orders:35")
		r.change(func() { r.ownStart = 37 })
		r.wantOffsets("new orders:37 old orders:37")

		// A mirror that always lags still gets offsets.
		r.src.change(func() { results.end, r.src.groups["old"] = 300, at(60) })
		r.change(func() { r.end = 200 })
		r.wantOffsets("new orders:40 note old orders:40 note")

		// Neither a stopped partition nor a topic outside a promotion holds them up.
		r.change(func() { r.stop.Cause = mirror.Corrupt })
		r.wantOffsets("new orders:40 note old orders:60 note")
		r.change(func() { r.stop.Cause = "" })
		r.src.change(func() { r.src.groups["old"] = at(70) })
		r.wantOffsets("new orders:40 note old orders:60 note")
		r.enter(mirror.Syncing)
		r.wantOffsets("new orders:40 note old orders:70 note")
	})
}

func TestOnlyOffsetsThatTheSourceLacksAreReleased(t *testing.T) {
	inRig(t, func(r *rig) {
		r.src.groups = map[string]*sourceGroup{"brief": at(1), "g": at(2)}
		r.offsets["earlier orders"], r.offsets["excluded orders"] = "3", "4"
		r.start(mirror.Link{Topics: ".*", Groups: ".*", ExcludeGroups: "excluded"})
		r.src.change(func() { delete(r.src.groups, "brief"); r.src.listErr = kerr.CoordinatorLoadInProgress.Code })
		elapse(11 * time.Minute)
		r.wantOffsets("brief orders:1 note excluded orders:4 g orders:2 note")

		r.change(func() { r.full = true })
		r.src.change(func() { r.src.listErr, r.src.groups["new"] = 0, at(5) })
		r.wantOffsets("excluded orders:4 g orders:2 note")
		if s := r.status(); !strings.Contains(s.FirstProblem().Message, "weir.groups.max.bytes") {
			t.Errorf("the status is %+v", s)
		}
	})
}

func TestShareGroupsFollowUntilTheyGetFurtherHere(t *testing.T) {
	inRig(t, func(r *rig) {
		queue := &sourceGroup{protocol: shareProtocol, offsets: map[string]int64{"orders": 20}}
		r.src.groups["queue"] = queue
		r.start(mirror.Link{Topics: ".*", Groups: ".*"})
		r.wantOffsets("queue orders:20 shared")
		r.src.change(func() { queue.offsets["orders"] = 10 })
		r.wantOffsets("queue orders:10 shared")

		r.change(func() { r.offsets["queue orders"] = "90" })
		id, _ := r.enter(mirror.Draining)
		r.wantOffsets("queue orders:90")

		r.change(func() {
			reversed := r.img.Mirrors().Topic(id).Next(mirror.Mirroring)
			reversed.Starts, r.full = []mirror.Cut{{Offset: 50, Epoch: 1}}, true
			r.editLocked(reversed.Edits()...)
		})
		r.enter(mirror.Syncing)
		if s := r.status(); len(s.Synced) > 0 || len(s.ShareGroups) != 1 {
			t.Errorf("while the position cannot be stored, the status is %+v", s)
		}
		r.change(func() { r.full = false })
		r.wantOffsets("queue orders:10 shared")
	})
}

func TestEachTopicOfAReversalIsReleasedWhenItMirrorsAgain(t *testing.T) {
	inRig(t, func(r *rig) {
		r.src.topics["results"] = &sourceTopic{id: uuid.UUID{0: 8}, partitions: 1, retention: "5000"}
		r.src.groups["g"] = at(2)
		r.start(mirror.Link{Topics: ".*", Groups: ".*"})
		for _, topic := range []string{"orders", "results"} {
			r.change(func() {
				reversed := r.img.MirrorOf(topic).Next(mirror.Mirroring)
				reversed.Starts, reversed.SinceMs = []mirror.Cut{{Offset: 50, Epoch: 1}}, 1000
				r.offsets["rehearsal "+topic] = "90"
				r.editLocked(reversed.Edits()...)
			})
			r.wantOffsets("g orders:2 note")
		}
	})
}

func TestRejoinedTopicRecoversOnceItHasCaughtUpAndOffsetsAreStored(t *testing.T) {
	inRig(t, func(r *rig) {
		results := &sourceTopic{id: uuid.UUID{0: 8}, partitions: 1, end: 100, retention: "5000"}
		r.src.topics["results"], r.src.groups["g"] = results, at(40)
		r.start(mirror.Link{Topics: ".*", Groups: ".*"})
		wantRecovered := func(want int64) {
			t.Helper()
			if s := r.status(); s.Recovered[r.topic("results").ID] != want {
				t.Errorf("the status is %+v, want %d", s, want)
			}
		}
		r.src.change(func() { results.end = 200 })
		r.change(func() {
			rejoined := r.img.MirrorOf("results").Next(mirror.Mirroring)
			rejoined.Starts, rejoined.SinceMs = []mirror.Cut{{Offset: 50, Epoch: 1}}, 1000
			r.editLocked(rejoined.Edits()...)
		})
		wantRecovered(0)
		r.src.change(func() { r.src.groups["g"] = at(60) })
		r.change(func() { r.end, r.full = 200, true })
		wantRecovered(0)
		r.change(func() { r.full = false })
		wantRecovered(1000)
		r.src.change(func() { r.src.down = true })
		wantRecovered(1000)
	})
}

func TestGroupsArePendingUntilTheLinkHasAMirror(t *testing.T) {
	inRig(t, func(r *rig) {
		if s := r.start(mirror.Link{Topics: "later", Groups: ".*"}); !s.GroupsPending {
			t.Errorf("without a mirror, the status is %+v", s)
		}
		r.src.change(func() { r.src.topics["later"] = r.src.topics["orders"] })
		if s := r.status(); s.GroupsPending || s.Topics.Count != 1 {
			t.Errorf("with a mirror, the status is %+v", s)
		}
	})
}
