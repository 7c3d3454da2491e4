// Package served decides which replicas requests may use: those of package replication, less those that the watchdog has
// handed over.
package served

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication"
	"weir/internal/node/replication/handover"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/watchdog"
)

// Replicas is the replica manager as request handlers see it. A broker with a bad disk may be unable to apply the
// metadata that ends its leaderships, so the watchdog's state takes precedence.
type Replicas struct {
	*replication.Manager
	watchdog *watchdog.Watchdog
	self     int32
}

// New returns the replicas of the broker with the id self.
func New(m *replication.Manager, w *watchdog.Watchdog, self int32) Replicas {
	return Replicas{m, w, self}
}

// Replica refuses a replica that is handed over but still acts as the leader. It also refuses such a follower while its
// disk stalls, because a read would block the consumer's connection.
func (s Replicas) Replica(topic uuid.UUID, p int32) (*partition.Replica, error) {
	r, err := s.Manager.Replica(topic, p)
	id := image.PartitionID{Topic: topic, Partition: p}
	state := s.watchdog.State()
	if err != nil || !state.Covers(id) {
		return r, err
	}
	role := r.Status()
	// Without a leader, an election may be asking for the log's end.
	stalledFollower := role.Leader != partition.None && s.stalls(state.Released[id])
	if role.Leading || stalledFollower {
		// Not a storage error, which kafka-go passes to the application instead of looking for the new leader.
		return nil, fmt.Errorf("%s: %w", state.Cause, &partition.NotLeaderError{
			Topic: r.Topic(), Partition: p, Leader: partition.None, LeaderEpoch: partition.None,
		})
	}
	return r, nil
}

func (s Replicas) stalls(dir uuid.UUID) bool {
	return slices.ContainsFunc(s.watchdog.Health().Dirs, func(d watchdog.DirHealth) bool {
		return d.ID == dir && d.Fault.Stalls()
	})
}

// Doubted lets requests for leaders wait until this broker knows the successors of those that it has released.
func (s Replicas) Doubted(leader *image.Broker) bool {
	return (leader.ID == s.self && s.watchdog.Yielding()) || s.Manager.Doubted(leader)
}

// FencedItself reports whether the broker is this one and has asked to be fenced.
func (s Replicas) FencedItself(b *image.Broker) bool {
	return b.ID == s.self && s.watchdog.WantFence()
}

// Gone keeps a fenced broker from naming itself as a leader.
func (s Replicas) Gone(leader *image.Broker) bool {
	return s.FencedItself(leader) || s.Manager.Gone(leader)
}

// DescribeDirs shows the watchdog's verdicts to other brokers and to tools.
func (s Replicas) DescribeDirs() []replication.LogDir {
	list := s.Manager.DescribeDirs()
	for _, d := range s.watchdog.Health().Dirs {
		switch i := slices.IndexFunc(list, func(l replication.LogDir) bool { return l.Path == d.Path }); {
		case i < 0 || list[i].Err != nil:
		case d.Stalling:
			list[i].Err = kerr.RequestTimedOut
		case d.Fault == handover.Full:
			list[i].Free = 0
		}
	}
	return list
}
