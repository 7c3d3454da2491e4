package storage

import "math"

// Replica is what retention and compaction need to know about a log's part in replication. Its methods are called without
// the log's locks.
type Replica interface {
	// Follows reports whether the replica does not lead, so that another one decides which records are too old.
	Follows() bool
	// Fetched returns the lowest offset that a follower of this replica has yet to fetch.
	Fetched() int64
	// AnnounceLogStart is called when the log start may have risen, for whatever reason.
	AnnounceLogStart()
}

// SetReplica says whose log this is.
func (l *Log) SetReplica(r Replica) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.replica = r
}

func (l *Log) currentReplica() Replica {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.replica
}

type unreplicated struct{}

// Follows implements Replica.
func (unreplicated) Follows() bool { return false }

// Fetched implements Replica.
func (unreplicated) Fetched() int64 { return math.MaxInt64 }

// AnnounceLogStart implements Replica.
func (unreplicated) AnnounceLogStart() {}
