package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/config"
	"weir/internal/common/protocol/logend"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// newAdoptedEnv returns a converted cluster: topic t has replicas on three brokers, none of which has registered.
func newAdoptedEnv(t *testing.T, isr ...int32) *recoveryEnv {
	e := &recoveryEnv{env: newEnv(21, false), t: t, logs: map[int32]logend.Report{}}
	e.do("cluster unclean=300000 metadata=21 no-elr")
	id := uuid.UUID{15: 9}
	p := &image.Partition{Replicas: []int32{1, 2, 3}, Directories: slices.Repeat([]uuid.UUID{uuid.DirMigrating}, 3), ISR: isr, Leader: image.NoLeader}
	e.apply(Result{Records: []records.Versioned{
		image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, config.KeyAdoptedExport, new("export")),
		{Record: &records.TopicRecord{Name: "t", TopicID: id}}, p.Record(image.PartitionID{Topic: id}, e.img.Features()),
	}})
	e.do("failover")
	return e
}

// arrive starts brokers that stopped cleanly in ZooKeeper mode.
func (e *recoveryEnv) arrive(ids ...int32) {
	for _, id := range ids {
		e.do(fmt.Sprintf("register %d prev=0", id), fmt.Sprintf("heartbeat brokers=%d", id))
	}
}

func TestAdoptedPartitionWaitsForItsInSyncReplica(t *testing.T) {
	e := newAdoptedEnv(t, 3)
	e.holds(1, -1, 500) // longer, but not in sync
	e.holds(2, -1, 90)
	e.arrive(1, 2)
	e.expect(longMs, -1)
	e.arrive(3) // leads without a report of its log
	e.expect(0, 3)
}

func TestAnyInSyncReplicaLeadsAnAdoptedPartition(t *testing.T) {
	e := newAdoptedEnv(t, 1, 2, 3)
	e.arrive(2)
	e.expect(0, 2)
}

// expectISR lets time pass, and checks the ISR after the next heartbeat of some brokers.
func (e *recoveryEnv) expectISR(ms int64, brokers string, want ...int32) {
	e.t.Helper()
	e.nowMs += ms
	e.do("heartbeat brokers=" + brokers)
	topic, _ := e.img.Topic("t")
	p, _ := topic.Partition(0)
	if !slices.Equal(p.ISR, want) {
		e.t.Fatalf("want the ISR %v, have %+v", want, p)
	}
}

func TestBrokersThatHaveNotStartedGetOneSession(t *testing.T) {
	for _, event := range []string{"register 1 prev=0", "failover"} {
		e := newAdoptedEnv(t, 1, 2, 3)
		e.arrive(2)
		e.do(event)
		e.expectISR(e.core.o.SessionTimeoutMs-1, "2", 1, 2, 3)
		e.expectISR(1, "2", 2)
	}
}

func TestStaggeredStartKeepsAnAdoptedISR(t *testing.T) {
	e := newAdoptedEnv(t, 1, 2, 3)
	e.arrive(2)
	e.expectISR(e.core.o.SessionTimeoutMs-1, "2", 1, 2, 3)
	e.arrive(1, 3)
	e.expectISR(longMs, "(1,2,3)", 1, 2, 3)
}

func TestAdoptedISRShrinksOnlyToTakeWrites(t *testing.T) {
	e := newAdoptedEnv(t, 1, 2, 3)
	e.do("alter topic name=t\nset min.insync.replicas=2")
	e.arrive(2)
	e.expectISR(longMs, "2", 1, 2, 3)
	e.arrive(1)
	e.expectISR(e.core.o.SessionTimeoutMs, "(1,2)", 1, 2)
}

func TestAdoptedISROutlivesItsFirstLeader(t *testing.T) {
	e := newAdoptedEnv(t, 2, 3)
	e.arrive(1, 2)
	e.expectISR(e.core.o.SessionTimeoutMs, "1", 2, 3)
	e.do("dead brokers=2")
	e.arrive(3)
	e.expect(0, 3)
}

func TestAdoptedReplicaThatCrashedIsCompared(t *testing.T) {
	e := newAdoptedEnv(t, 3)
	e.holds(1, 0, 100)
	e.holds(2, 0, 90)
	e.holds(3, 0, 0)
	e.start(3)
	e.expect(longMs, -1)
	e.arrive(1, 2)
	e.expect(1000, 1)
}

func TestUnregisteringEndsTheWaitForAnAdoptedReplica(t *testing.T) {
	for _, hasArrived := range []bool{false, true} {
		for _, isr := range [][]int32{{2}, {3}} {
			e := newAdoptedEnv(t, isr...)
			if hasArrived {
				e.do("register 3 prev=0")
			}
			e.holds(1, 0, 100)
			e.holds(2, 0, 90)
			e.start(1, 2)
			e.expect(longMs, -1)
			e.do("unregister 3")
			e.expect(1000, 1)
		}
	}
}

func TestRehearsalCannotBeTurnedOnOrOff(t *testing.T) {
	e, cluster := newAdoptedEnv(t, 1), image.Resource{Type: image.ResourceBroker}
	wantRefused := func(kind opKind, value *string) {
		_, err := e.core.alterWithMirrors(e.step(), cluster, []configOp{{config.KeyAdoptedExport, kind, value}})
		if err == nil || !strings.Contains(*err.text(), "weir restore") {
			t.Errorf("operation %d: %v", kind, err)
		}
	}
	origin := string(image.RehearsalOrigin(uuid.UUID{1}))
	wantRefused(opSet, &origin)
	e.apply(Result{Records: []records.Versioned{image.ConfigRecord(cluster, config.KeyAdoptedExport, &origin)}})
	wantRefused(opDelete, nil)
	wantRefused(opSet, new("other"))
}
