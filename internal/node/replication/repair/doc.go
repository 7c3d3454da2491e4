// Package repair finds damaged batches in a broker's logs, and fetches them again from other replicas.
//
//	scrub.go    verifies all segments in turn, and marks suspects as reads do
//	repair.go   examines suspect segments and rebuilds bad indexes
//	refetch.go  overwrites damaged batches with another replica's
//	replace.go  asks for a log that cannot be patched to be fetched as a whole
//	lostend.go  gives up records that are missing from the end of a segment on all replicas
//
// A damaged replica stays open and keeps following, and only reads of the damaged place fail. So replicas that are damaged in
// different places repair each other. This package only reports damage: package fitness decides about the replica's role.
package repair

import (
	"context"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/fitness"
	"weir/internal/node/replication/partition"
)

// Options configures a Repairer.
type Options struct {
	NodeID    int32
	Host      Host
	FS        vfs.FS
	Clock     clock.Clock
	StampTime func() time.Time // for evidence
	Logger    *slog.Logger
	ScrubRate int64 // bytes per second; 0: no scrub
	Speedup   int   // divides all pauses, for simulations; 0 counts as 1
}

// Host is the owner of the replicas.
type Host interface {
	// Replicas returns the open replicas.
	Replicas() []*partition.Replica
	IsOpen(r *partition.Replica) bool
	Image() *image.Image
	Connect(broker int32) Peer
	// NoteScrubPass is called when the scrub has verified all of Replicas.
	NoteScrubPass()
	// Report takes an error of a replica's log.
	Report(r *partition.Replica, err error)
	// SetDamage sets or clears fitness.Damaged and fitness.Blocking, and reports whether the replica withdrew because of that.
	SetDamage(r *partition.Replica, reasons fitness.Reasons) (withdrew bool)
	// CheckReplacement returns why the log cannot be set aside with witness as its source, or nil.
	CheckReplacement(r *partition.Replica, witness int32) error
	// BeginReplacement sets fitness.Unpatchable. The replica is closed when its log is set aside.
	BeginReplacement(r *partition.Replica, witness int32, cause error)
	// CancelReplacement clears that reason, if the replica is still open.
	CancelReplacement(r *partition.Replica)
}

// Peer is a connection to another broker.
type Peer interface {
	Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
	Close()
}
