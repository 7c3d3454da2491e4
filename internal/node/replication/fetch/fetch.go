// Package fetch copies the partitions that this broker follows from their leaders.
//
// Package replication tells [Fetchers] which replica follows which leader. Each fetcher is a goroutine with one
// connection. It asks follower.Core what to request, and carries out the resulting appends and truncations.
//
//	fetchers.go: which fetcher copies which partition
//	  lanes.go: heavy replicas and those that catch up have fetchers of their own
//	  handoff.go: a partition changes fetchers without a pause
//	  fallback.go: a connected fetcher stands in for one that cannot connect
//	  isolation.go: a stalled directory shares no fetcher with others
//	fetcher.go: the requests of one fetcher, and their effect on the logs
//	  relocate.go: the fetch offset is outside the leader's log
//	  remotestart.go, remotegap.go: the leader has the next records only in remote storage
//	doubts.go, refusals.go, watched.go: what the connections show about the leaders
package fetch

import (
	"context"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/window"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// Host is what the fetchers need from the broker's replica manager.
type Host interface {
	Image() *image.Image
	// Effective returns the broker's configuration with its dynamic values.
	Effective() *config.Effective
	// Connect returns a connection to a leader, which dials when it is first used.
	Connect(leader int32, clientID string) Peer
	// FindDir returns the log directory of a replica.
	FindDir(image.PartitionID) uuid.UUID
	// Append is Replica.AppendAsFollower, unless the records would fill the disk.
	Append(*partition.Replica, partition.FollowerAppend) (partition.Place, error)
	// CaughtUp is called when a replica has reached its leader's high watermark.
	CaughtUp(*partition.Replica)
	// Truncated is called when a replica has dropped records from its end.
	Truncated(records int64)
	// SaveHighWatermark stores a replica's high watermark before it returns.
	SaveHighWatermark(*partition.Replica)
}

// Options configures the fetchers.
type Options struct {
	NodeID int32
	Clock  clock.Clock
	Logger *slog.Logger
	Fetch  Settings
	// Epoch returns this broker's registered epoch.
	Epoch func() int64
	// Cores is how many cores the default number of fetchers is sized for. With 0, each leader has one.
	Cores int
	// Window is the memory by which fetches over long links may grow. It may be nil.
	Window *window.Budget
	// Remote is needed only for tiered topics.
	Remote   storage.Remote
	Throttle Throttle
	// Delay lets a simulation pause a fetcher before it writes to a log. It may be nil.
	Delay func(*partition.Replica)
}

// Throttle limits what throttled replicas fetch (follower.replication.throttled.rate).
type Throttle interface {
	Record(bytes int64)
	Exceeded() bool
}

// Peer is a connection to another broker; *peer.Client. A request whose ctx ends
// takes the connection with it.
type Peer interface {
	Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
	// Closed tells whether the other side has closed the connection, though no request has failed yet.
	Closed() bool
	Close()
}

func replicaKey(r *partition.Replica) image.PartitionID {
	return image.PartitionID{Topic: r.TopicID(), Partition: r.ID()}
}
