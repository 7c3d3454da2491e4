// Package partitiontest builds real replicas, for tests. Their logs come from package storagetest, which is separate
// so that the tests of package partition can import it too.
package partitiontest

import (
	"testing"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// New returns a replica of the log's partition, which has no role yet. Unless o says otherwise, it is on broker 1,
// uses the system's clock, and fails the test on a disk error or corruption.
func New(t testing.TB, log *storage.Log, o partition.Options) *partition.Replica {
	o.Log = log
	o.Topic = log.Topic()
	o.ID = log.Partition()
	if o.Self == 0 {
		o.Self = 1
	}
	if o.Clock == nil {
		o.Clock = clock.System{}
	}
	if o.Buffers == nil {
		o.Buffers = new(batch.Pool)
	}
	if o.Failed == nil {
		o.Failed = func(r *partition.Replica, err error) { t.Errorf("replica %s failed: %v", r, err) }
	}
	return partition.New(o)
}
