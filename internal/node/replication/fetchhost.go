package replication

import (
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/fetch"
	"weir/internal/node/replication/partition"
)

// Peer is a connection to another broker.
type Peer = fetch.Peer

func newFetchers(m *Manager) *fetch.Fetchers {
	return fetch.New(fetchHost{m}, fetch.Options{
		NodeID: m.o.NodeID, Clock: m.o.Clock, Logger: m.o.Logger, Fetch: m.o.Fetch, Epoch: m.o.Epoch,
		Cores: m.o.Cores, Window: m.o.Window, Remote: m.o.Remote,
		Throttle: m.throttles.follower, Delay: m.o.Pace.FollowerDelay,
	})
}

// Gone reports whether the fetchers have found that the process of a leader has ended.
func (m *Manager) Gone(leader *image.Broker) bool { return m.fetchers.Gone(leader) }

// Doubted reports whether a leader has just ended or closed a fetcher's connection.
func (m *Manager) Doubted(leader *image.Broker) bool { return m.fetchers.Doubted(leader) }

// fetchHost implements fetch.Host.
type fetchHost struct{ m *Manager }

func (h fetchHost) Image() *image.Image { return h.m.image.Load() }

func (h fetchHost) Effective() *config.Effective { return h.m.Effective() }

func (h fetchHost) Connect(leader int32, clientID string) Peer {
	return h.m.o.Connect(leader, clientID)
}

func (h fetchHost) FindDir(k image.PartitionID) uuid.UUID { return h.m.ledger.get(k).home }

func (h fetchHost) Append(r *partition.Replica, q partition.FollowerAppend) (partition.Place, error) {
	return h.m.refills.appendIfRoom(r, q)
}

func (h fetchHost) CaughtUp(r *partition.Replica) { h.m.ledger.caughtUp(r) }

func (h fetchHost) Truncated(records int64) { h.m.stats.Truncated.Add(records) }

func (h fetchHost) SaveHighWatermark(r *partition.Replica) {
	h.m.disks.byLog(r.Log()).saveHighWatermarks()
}
