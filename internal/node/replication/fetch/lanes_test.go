package fetch

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const largeRecord = 300 << 10

func (p ledPartition) isBulk() bool { return strings.HasSuffix(p.client, "-bulk") }

// writeLarge adds a backlog, of which each record takes a slow response.
func (l *sessionLeader) writeLarge(partition int32, size int, count int64) {
	l.mu.Lock()
	l.parts[partition].padding = size
	l.mu.Unlock()
	l.write(partition, count)
	synctest.Wait()
}

func listMembers(count int) []initialState {
	members := make([]initialState, count)
	for i := range members {
		members[i].inISR = true
	}
	return members
}

func TestHeavyPartitionsDoNotDelayAQuietOne(t *testing.T) {
	for name, heavy := range map[string]int{"one": 1, "a crowd with little each": 40} {
		t.Run(name, func(t *testing.T) {
			followSessions(t, listMembers(1+heavy), func(t *testing.T, _ *env, l *sessionLeader) {
				for i := range int32(heavy) {
					l.writeLarge(1+i, largeRecord/heavy, 30)
				}
				for range 5 {
					l.write(0, 1)
					time.Sleep(coldRead)
				}
				time.Sleep(coldRead)
				l.requirePromptCopies(0)
				if p := l.get(0); p.moves != 0 {
					t.Errorf("the quiet partition has moved: %+v", p)
				}
				requireCopied(t, l, 1, 20*coldRead)
				if p := l.get(1); !p.isBulk() || p.moves != 1 {
					t.Errorf("the heavy partition: %+v", p)
				}
				time.Sleep((heavyForMs + laneCheckMs) * time.Millisecond)
				l.requireRest()
			})
		})
	}
}

func TestOccasionalLargeResponsesMoveNothing(t *testing.T) {
	followSessions(t, listMembers(2), func(t *testing.T, _ *env, l *sessionLeader) {
		for range 5 {
			l.writeLarge(1, largeRecord, 2)
			time.Sleep(2 * time.Second)
		}
		l.writeLarge(1, 1000, 20)
		requireCopied(t, l, 1, 21*coldRead)
		if p := l.get(1); p.moves != 0 {
			t.Errorf("got %+v", p)
		}
	})
}

func TestAPartitionLeavesTheBulkLaneWhileAnotherStays(t *testing.T) {
	followSessions(t, listMembers(2), func(t *testing.T, _ *env, l *sessionLeader) {
		l.writeLarge(0, largeRecord, 5)
		l.writeLarge(1, largeRecord, endless)
		time.Sleep(6*coldRead + (heavyForMs+2*laneCheckMs)*time.Millisecond)
		l.writeLarge(0, 0, 0)
		l.requirePromptCopies(0)
		if p := l.get(1); !p.isBulk() || p.moves != 1 {
			t.Errorf("the partition that is still heavy: %+v", p)
		}
	})
}

func TestAHeavyPartitionKeepsItsLaneInANewEpoch(t *testing.T) {
	followSessions(t, listMembers(2), func(t *testing.T, e *env, l *sessionLeader) {
		l.writeLarge(1, largeRecord, 5)
		requireCopied(t, l, 1, 10*coldRead)
		e.replay(elect(t1, 1, 2))
		time.Sleep(3 * time.Second)
		if p := l.get(1); !p.isBulk() || p.moves != 1 {
			t.Errorf("got %+v", p)
		}
	})
}

func TestACopyDoesNotMakeAPartitionHeavy(t *testing.T) {
	followSessions(t, []initialState{{end: 10}}, func(t *testing.T, _ *env, l *sessionLeader) {
		l.writeLarge(0, largeRecord, 0)
		requireCopied(t, l, 0, 15*coldRead)
		if p := l.get(0); p.isCatchingUp() || p.isBulk() {
			t.Errorf("got %+v", p)
		}
	})
}

func TestAHeavyPartitionGoesOnWithoutAnotherConnection(t *testing.T) {
	withFirewall(t, listMembers(2), func(t *testing.T, _ *env, l *sessionLeader, w *firewall) {
		l.writeLarge(1, largeRecord, 10)
		requireCopied(t, l, 1, 10*coldRead)
		if p := l.get(1); p.moves != 0 || w.refusals.Load() == 0 {
			t.Errorf("got %+v after %d refused connections", p, w.refusals.Load())
		}
		time.Sleep(heavyForMs*time.Millisecond + 2*hangingDial)
		l.requireRest()
	})
}

// writeSteadily writes large records, each of which is copied before the next.
func (l *sessionLeader) writeSteadily(partition int32, count int) {
	for range count {
		l.writeLarge(partition, largeRecord, 1)
		time.Sleep(handOffWait)
	}
}

func TestAQuietPartitionDoesNotWaitForMinBytesBesideAHeavyOne(t *testing.T) {
	prepare := func(e *env, _ *sessionLeader) { e.o.Fetch.MinBytes = 16 << 10 }
	followSessionsAfter(t, prepare, listMembers(2), func(t *testing.T, _ *env, l *sessionLeader) {
		l.writeSteadily(1, 10)
		l.write(0, 1)
		l.writeSteadily(1, 10)
		requireCopied(t, l, 0, 0)
	})
}

func TestAFollowerThatServesConsumersLearnsOfACommitBesideAHeavyPartition(t *testing.T) {
	prepare := func(e *env, l *sessionLeader) { e.o.Fetch.ServesConsumers, l.commitsOnFetch = true, true }
	followSessionsAfter(t, prepare, listMembers(2), func(t *testing.T, e *env, l *sessionLeader) {
		l.writeSteadily(1, 10)
		l.write(0, 1)
		l.writeSteadily(1, 10)
		if got := e.get(t1, 0).Log().HighWatermark(); got != 1 {
			t.Errorf("the high watermark is still %d", got)
		}
	})
}

func TestFetchesAreShortOnlyWhereSplitLanesNeedIt(t *testing.T) {
	for name, c := range map[string]struct {
		minBytes        int32
		servesConsumers bool
		short           bool
	}{
		"defaults":       {1, false, false},
		"min bytes":      {16 << 10, false, true},
		"follower reads": {1, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			prepare := func(e *env, _ *sessionLeader) {
				e.o.Fetch.MinBytes, e.o.Fetch.ServesConsumers = c.minBytes, c.servesConsumers
			}
			followSessionsAfter(t, prepare, listMembers(2), func(t *testing.T, _ *env, l *sessionLeader) {
				l.writeLarge(1, largeRecord, 30)
				time.Sleep(6 * coldRead)
				l.requirePromptCopies(0)
				if fetches := l.countFetches(time.Second); (fetches > 20) != c.short {
					t.Errorf("%d fetches in a second", fetches)
				}
				time.Sleep(30*coldRead + heavyForMs*time.Millisecond)
				l.requireRest()
			})
		})
	}
}

func TestResponsesOfMinBytesMoveNothing(t *testing.T) {
	prepare := func(e *env, _ *sessionLeader) { e.o.Fetch.MinBytes = largeRecord }
	followSessionsAfter(t, prepare, listMembers(2), func(t *testing.T, _ *env, l *sessionLeader) {
		l.writeSteadily(1, 10)
		if p := l.get(1); p.moves != 0 || p.fetched != p.end {
			t.Errorf("got %+v", p)
		}
	})
}

func TestAHeavyPartitionHasItsLaneOnASlowLink(t *testing.T) {
	prepare := func(_ *env, l *sessionLeader) { l.extraDelay = time.Second }
	followSessionsAfter(t, prepare, listMembers(2), func(t *testing.T, _ *env, l *sessionLeader) {
		l.writeLarge(1, largeRecord, endless)
		time.Sleep(2 * heavyForMs * time.Millisecond)
		l.requirePromptCopies(0)
		if p := l.get(1); !p.isBulk() || p.moves != 1 {
			t.Errorf("got %+v", p)
		}
	})
}

func TestANewMemberNeedsNoNewConnectionWhileAllOthersAreHeavy(t *testing.T) {
	followSessions(t, listMembers(1), func(t *testing.T, e *env, l *sessionLeader) {
		l.writeLarge(0, largeRecord, endless)
		time.Sleep(10 * coldRead)
		w := &firewall{delay: hangingDial}
		w.isClosed.Store(true)
		synctest.Wait() // the fetchers read Connect
		e.connect = func(leader int32, client string) Peer {
			return &filteredPeer{Peer: l.connect(leader, client), firewall: w}
		}
		l.mu.Lock()
		l.parts[1] = &ledPartition{end: 1}
		l.mu.Unlock()
		e.replay(part(t1, 1, 2, 3, 2, self), changeISR(1, true))
		requireCopied(t, l, 1, 3*coldRead)

		w.isClosed.Store(false)
		time.Sleep(2 * hangingDial)
		l.requirePromptCopies(1)
	})
}

func TestAHeavyPartitionStaysBesideAHeavierOne(t *testing.T) {
	followSessions(t, listMembers(3), func(t *testing.T, _ *env, l *sessionLeader) {
		l.writeLarge(1, largeRecord, endless)
		l.writeLarge(2, 4*largeRecord, endless)
		time.Sleep((heavyForMs + 5*laneCheckMs) * time.Millisecond)
		if p := l.get(1); !p.isBulk() || p.moves != 1 {
			t.Errorf("got %+v", p)
		}
	})
}
