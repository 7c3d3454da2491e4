// Package zookeeper serves ZooKeeper's client protocol, for clients 3.4 to 3.8, from a Backend. It knows nothing of Kafka.
//
// Each connection has one goroutine that executes its requests in order and owns its watches. Before every response, and
// whenever the backend changes, that goroutine takes a snapshot and compares it with what its watches saw. So a watch fires
// before any response that shows the change, and a slow client delays only itself.
//
// Sessions own no znodes, so they are not stored: any node resumes any session.
//
// backend.go has the interfaces, options.go the limits, server.go the listener, conn.go a connection, requests.go the
// operations, watches.go the watches, and words.go the four-letter commands.
package zookeeper

import (
	"context"
	"net/netip"

	"weir/internal/addon/zookeeper/jute"
)

// Backend is the source of the znodes. Its methods are called concurrently.
type Backend interface {
	// Open returns the state of a new connection. It must not block.
	Open(client Client) Session
	// Changed returns a channel that is closed when snapshots next change. The server calls it before it takes a snapshot.
	Changed() <-chan struct{}
}

// Client describes a connection.
type Client struct {
	Remote   netip.AddrPort
	Local    netip.AddrPort // where the client reached the listener
	Resumed  bool           // the client had another connection before, perhaps to another node
	LastZxid int64          // the latest that the client has seen; it is served only snapshots from there on
}

// Session is the backend as one connection sees it. One goroutine calls it. A client that reconnects gets a new one.
type Session interface {
	// Snapshot returns the current tree, including what this session has written. It is called for every request, so it must be
	// cheap and must not block. Zxids never decrease. It returns nil while the node has nothing to serve: the connection is
	// then closed, and the client tries another node.
	Snapshot() Snapshot
	// Write applies one operation, or those of a multi, and returns one result for each. Paths are valid and absolute; that of
	// a sequential create may end in a slash. Snapshots show the change when Write returns.
	//
	// The client receives the jute.Code that the error wraps; a *WriteError says which operation failed. The backend logs why
	// it refuses. An error without a code means that the outcome is unknown: it is logged and the connection is closed.
	Write(ctx context.Context, writes []jute.Write) ([]jute.Result, error)
	// Sync waits until snapshots include everything that was committed before the call. An error closes the connection.
	Sync(ctx context.Context) error
	// Close releases the session when its connection ends.
	Close()
}

// Snapshot is an immutable tree of znodes. Paths are valid and absolute, and "/" exists.
type Snapshot interface {
	// Zxid is the position of the snapshot: comparable between nodes, not negative, and no less than any zxid in its stats.
	Zxid() int64
	// Stat returns a node's metadata, or false if it does not exist. The server fills in DataLength and NumChildren.
	//
	// Watches rest on it, and it is called for every watch after every change, so it should be cheap. Czxid must change when a
	// node is created again, Mzxid when its data changes and Pzxid when its list of children does. If one of them changes without
	// cause, a watch fires needlessly. After a reconnect, a watch fires if they are above the last zxid that the client saw.
	Stat(path string) (jute.Stat, bool)
	// Data returns the content of a node that exists: nil for none. The caller does not modify it.
	Data(path string) []byte
	// Children returns the names of the children of a node that exists. The caller does not modify them.
	Children(path string) []string
}

// WriteError names the operation of a multi that failed.
type WriteError struct {
	Index int
	Err   error
}

func (e *WriteError) Error() string { return e.Err.Error() }

func (e *WriteError) Unwrap() error { return e.Err }
