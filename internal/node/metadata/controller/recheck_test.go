package controller

import (
	"errors"
	"testing"

	"weir/internal/common/protocol/logend"
	"weir/internal/node/metadata/image"
)

func TestNewsOfABrokerChecksOnlyItsPartitions(t *testing.T) {
	e := newRecoveryEnv(t, "")
	e.start(4)
	e.do("create t assign0=(1,2)", "create other assign0=(3,4)", "dead brokers=(1,2,3,4)")
	e.expect(0, -1)
	topic, _ := e.img.Topic("other")
	other := image.PartitionID{Topic: topic.ID}
	delete(e.core.soft.recoveries, other) // any check creates it again

	e.holds(1, 0, 10)
	e.logs[2] = logend.Report{Err: errors.New("connection refused")}
	e.start(1, 2)
	e.expect(0, -1)
	e.holds(2, 0, 20)
	e.expect(firstProbeRetryMs, 2)
	if e.core.soft.recoveries[other] != nil {
		t.Fatal("registrations, probes or their retries have checked a partition of other brokers")
	}

	e.expect(recoveryCheckMs, 2)
	if left := e.core.soft.recoveries; len(left) != 1 || left[other] == nil {
		t.Fatalf("the periodic check leaves the recoveries %v, want only that of %v", left, other)
	}
}
