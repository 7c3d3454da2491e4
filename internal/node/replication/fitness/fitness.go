// Package fitness decides whether a replica may serve, and in which log directory the controller is to list it.
//
// Whoever finds something wrong with a replica adds a reason, and removes only that reason later. Decide turns the reasons
// and the partition's image into a Verdict, by the table in rules.go. A replica in the LOST directory (KIP-858) leaves the
// ISR and cannot be elected, and the controller does not trust it when it returns.
package fitness

import (
	"slices"
	"time"

	"weir/internal/common/base/backoff"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
)

// Reasons is a set of things that are wrong with a replica.
type Reasons uint16

const (
	// Recovering means that its log is not loaded yet.
	Recovering Reasons = 1 << iota
	// Tiered means that its topic uses tiered storage, and this broker does not.
	Tiered
	// Broken means that its log failed while in use, and cannot be judged before the next start.
	Broken
	// Unreadable means that damage keeps its log from being opened or changed.
	Unreadable
	// Incomplete means that its log has a gap, or records that cannot be the partition's.
	Incomplete
	// Partial means that its records are valid but not all there: its two tiers do not fit together, or only a move's
	// copy is left.
	Partial
	// LacksPrefix means that its oldest segments are gone, and that nothing else is wrong with its log.
	LacksPrefix
	// Unavailable means that its log directory is offline, or that its log could not be created.
	Unavailable
	// Refilling means that its log was set aside or emptied while a leader knew its end. That leader would take the empty one into the ISR.
	Refilling
	// Damaged means that some batches await their repair, and another replica may be able to serve them.
	Damaged
	// Blocking accompanies Damaged if the partition makes no progress while this replica leads.
	Blocking
	// Unpatchable means that the damage cannot be overwritten, and that Facts.Witness has just served its whole log.
	Unpatchable
	// Stale means that it may have missed deletions, and must empty its log before it can follow this leader. See Refetch.
	Stale
	// Lagging accompanies Stale if its log ends below the leader's high watermark, so that no leader takes it into the ISR.
	Lagging
	// HandedOver means that the watchdog has released it, because of a bad disk or a network cut.
	HandedOver
)

// Has reports whether any of the given reasons is in the set.
func (r Reasons) Has(some Reasons) bool { return r&some != 0 }

// Action is what a broker does with a replica.
type Action uint8

const (
	// Close keeps the replica offline and its files untouched.
	Close Action = iota
	// Serve opens the replica and gives it its role.
	Serve
	// Withdraw is Serve in the LOST directory: the replica follows, and leads until the controller has reacted.
	Withdraw
	// Refill is Withdraw for a replica that must never lead, since the others would truncate to its log.
	Refill
	// SetAside keeps the log as a stray, and starts an empty one.
	SetAside
	// AcceptLoss serves what is left, since no better replica exists.
	AcceptLoss
)

// Facts is what a broker knows about one of its replicas.
type Facts struct {
	Self        int32
	Partition   *image.Partition
	MinISR      int
	Racks       racks.Rule
	CanReport   bool // the metadata version has directories
	ELRIsOnline bool // a member of the ELR could be elected now
	Uptime      time.Duration

	Reasons Reasons
	Home    uuid.UUID // the directory of its log; zero until that is open
	Active  bool      // its log has led or followed since the broker started
	// Returning means that a real directory was sent to the controller, and the image has not shown it yet.
	Returning bool
	Witness   int32 // see Unpatchable

	// Only with LacksPrefix.
	LeaderHasPrefix bool
	HasRoom         bool // for a second copy of its log
}

// Verdict is the result of Decide.
type Verdict struct {
	Action Action
	// Directory is where the controller is to list the replica. Zero leaves that as it is.
	Directory uuid.UUID
	// A Blocking replica gives way again after pauses that grow, or two damaged ones would take turns without rest.
	pause    backoff.Delay[time.Duration]
	pauseEnd time.Duration
	// A Lagging replica goes through LOST only once, because an Apache Kafka controller keeps it in the ELR.
	wasLost bool
	prefix  prefixRepair
}

// Lost reports whether the controller is to list the replica as offline.
func (v Verdict) Lost() bool { return v.Directory == uuid.DirLost }

// Others counts the other replicas of a partition that could take over.
type Others struct {
	InSync   int // in the ISR
	Complete int // in the ISR or the ELR, so with all committed records
	Online   int // all of them
	Need     int // how many in-sync replicas a write needs

	// Under weir.min.insync.racks.
	losesRack     bool // no leader could shrink the ISR to those in sync
	inSyncRefused bool // the strict rule does not accept those in sync
	onlineRefused bool // nor all of them
}

// CountOthers counts the replicas that are not in the LOST directory, on the brokers other than self that are usable.
func CountOthers(p *image.Partition, self int32, minISR int, rule racks.Rule, usable func(broker int32) bool) Others {
	o := Others{Need: max(min(minISR, len(p.Replicas)), 1)}
	var online []int32
	for _, id := range p.Replicas {
		if id == self || p.Directory(id) == uuid.DirLost || !usable(id) {
			continue
		}
		if o.Online++; rule.On() {
			online = append(online, id)
		}
		if slices.Contains(p.ISR, id) {
			o.InSync++
			o.Complete++
		} else if slices.Contains(p.ELR, id) {
			o.Complete++
		}
	}
	o.onlineRefused = !rule.Accepts(online)
	inSync := slices.DeleteFunc(online, func(id int32) bool { return !slices.Contains(p.ISR, id) })
	o.losesRack, o.inSyncRefused = !rule.Keeps(p.ISR, inSync), !rule.Accepts(inSync)
	return o
}

// TakeWrites reports whether the partition accepts writes with these replicas alone.
func (o Others) TakeWrites() bool { return o.InSync >= o.Need && !o.inSyncRefused }

// CouldTakeWrites reports whether it does once all of them are in sync.
func (o Others) CouldTakeWrites() bool { return o.Online >= o.Need && !o.onlineRefused }

// Suffice reports whether a replica that still works may leave: they take writes, and the ISR keeps its racks.
func (o Others) Suffice() bool { return o.TakeWrites() && !o.losesRack }
