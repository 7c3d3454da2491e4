// Package runaway is the core that decides which topics a nearly full disk refuses, so that the others can go on.
//
// Room is the free space that clients' records may use. When it falls below 4 % of the volume, a Guard starts to count
// each topic's growth. It refuses a topic that has grown by more than the room that is left, so one runaway stops at
// about 2 %. It forgets the growth once the room is above 5 %.
//
// A periodic load, which retention deletes again, looks like a runaway while it lasts. So a topic's growth counts only
// beyond the size that it has had before. Until the broker has a complete history, a topic that retention by age has
// deleted from is assumed to have had most of the room, and stops at about 0.5 %. No earlier size lets a topic take
// more than fifteen sixteenths of the room, which leaves about 0.25 %.
//
// Only leaders refuse. A follower that stopped copying would hold up acks=all writes and transaction markers until it
// left the ISR, whereas a full one leaves at once.
//
// These never cause a refusal:
//
//   - a volume that is mostly filled by other files, or whose size is unknown;
//   - replicas that are out of sync, and so copy old records;
//   - records beyond retention that wait for the deletion of their segment, which make a steady topic rise and fall;
//   - a topic that will level off within the room;
//   - growth of less than 0.1 % of the volume, so that a disk which something else fills is handed over as a full one.
package runaway

import (
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/measure/capacity"
)

// These divide the volume's size.
const (
	startBelow  = 25
	forgetAbove = 20
	leastGrowth = 1000
)

// Level is how a disk treats a topic. Each level includes those before it.
type Level uint8

// The levels.
const (
	Free          Level = iota
	Suspect             // the disk counts as short of space, so retention and compaction should not wait
	LeadersRefuse       // new records are refused
)

// Disk is a reading of a log directory. All sizes are bytes.
type Disk struct {
	Total, Room int64
	Logs        int64   // the size of all logs, including those of internal topics
	Topics      []Topic // those that may be refused
}

// Topic is a reading of one topic's replicas on a disk.
type Topic struct {
	ID        uuid.UUID
	Name      string
	Retention capacity.Retention
	Past      capacity.Recall
	Replicas  []Replica
}

// Replica is a reading of one log.
type Replica struct {
	Partition  int32
	Size       int64
	Written    int64 // since the log was opened
	Expired    int64 // the part of Size that is older than retention allows; see Guard.NeedsExpired
	InSync     bool
	HasDeleted bool // its first offset is gone
}

// Verdict is about a topic that is not Free.
type Verdict struct {
	Topic string
	Level Level
	Grown int64
}

// Guard watches one disk. Its zero value is ready. It is not safe for concurrent use.
type Guard struct {
	lastMs   int64
	mostRoom int64                  // since the count began
	accounts map[uuid.UUID]*account // empty unless it counts
}

// MayRefuse reports whether a disk with these sizes is full enough to refuse a topic.
func MayRefuse(total, room, logs int64) bool {
	return holdsMostlyLogs(total, logs) && 2*room < total/startBelow
}

// CanTakeOver reports whether another broker's disk has clearly more room than a disk that counts growth.
func CanTakeOver(ownTotal, otherTotal, otherRoom int64) bool {
	return otherTotal > 0 && otherRoom >= min(ownTotal, otherTotal)/forgetAbove
}

func holdsMostlyLogs(total, logs int64) bool { return total > 0 && logs >= total/2 }

// NeedsReading reports whether Step has to be called. It spares a disk with room the cost of reading its logs.
func (g *Guard) NeedsReading(total, room int64) bool {
	return len(g.accounts) > 0 || total > 0 && room < total/startBelow
}

// NeedsExpired reports whether the next Step uses Replica.Expired of a topic. Measuring it reads files.
func (g *Guard) NeedsExpired(topic uuid.UUID) bool {
	a := g.accounts[topic]
	return a != nil && a.level >= Suspect
}

// Step takes a reading, and returns the verdicts in the order of its topics. The times must never jump.
func (g *Guard) Step(nowMs int64, d Disk) (verdicts []Verdict) {
	limit := d.Total / startBelow
	if len(g.accounts) > 0 {
		limit = d.Total / forgetAbove
	}
	if d.Room >= limit || !holdsMostlyLogs(d.Total, d.Logs) {
		*g = Guard{}
		return nil
	}
	if len(g.accounts) == 0 || d.Room > g.mostRoom {
		g.mostRoom = d.Room
	}
	elapsedMs := nowMs - g.lastMs
	g.lastMs = nowMs

	before := g.accounts
	g.accounts = make(map[uuid.UUID]*account, len(before))
	for _, t := range d.Topics {
		a := before[t.ID]
		if a == nil {
			a = &account{}
		}
		g.accounts[t.ID] = a
		a.record(t, elapsedMs)
		a.level = g.findLevel(a, t, d)
		if a.level > Free {
			verdicts = append(verdicts, Verdict{Topic: t.Name, Level: a.level, Grown: a.sumGrowth()})
		}
	}
	return verdicts
}

func (g *Guard) findLevel(a *account, t Topic, d Disk) Level {
	least := d.Total / leastGrowth
	limit := max(d.Room, least)
	grown := a.sumGrowth()
	// XFS sets space aside for growing files. Growth into that space takes no room.
	taken := g.mostRoom - d.Room
	if 2*min(grown, taken) <= limit {
		return Free
	}
	// A topic is a suspect for one reading first, in which it is examined and early retention can help.
	if a.level == Free {
		return Suspect
	}
	// Without room the disk is either full for all, or takes writes in blocks that are reserved for root.
	if d.Room <= 0 && a.level == Suspect {
		return Suspect
	}
	kept := min(grown-max(a.sumSurplusGrowth(), 0), taken)
	if kept <= limit || a.levelsOffWithin(t, d.Room) || a.mayRepeatLoad(t, min(grown, taken), d.Room) {
		return Suspect
	}
	return LeadersRefuse
}
