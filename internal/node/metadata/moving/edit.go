package moving

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/node/metadata/balance"
)

// StartGrace is how long a recorded move may take to begin. Until then, only its own process can tell it from one that
// was cancelled.
const StartGrace = time.Minute

// Edit changes one key of a topic, of a broker, or of the defaults. Apply a list in order, and consecutive edits of one
// resource at once.
type Edit struct {
	balance.Edit
	Broker string
}

func record(name string) Edit { return Edit{Edit: balance.Edit{Key: name, Value: "true"}} }
func forget(name string) Edit { return Edit{Edit: balance.Edit{Key: name}} }

func (r rate) set(value string) Edit {
	return Edit{balance.Edit{Key: r.limit.Key(), Value: value}, r.broker}
}

// Begin records and throttles the moves that have no record. A rate that is set already stays.
// Start the moves afterwards.
func (l Ledger) Begin(s Start, moves []balance.Move, disks []DiskCopy, topics balance.TopicConfigs) []Edit {
	moves = slices.DeleteFunc(slices.Clone(moves), l.hasCopy)
	disks = slices.DeleteFunc(slices.Clone(disks), l.hasDiskCopy)
	records, lists := cover(s, moves, topics)
	if len(records) > 0 {
		records = append(records, l.setMissing(s.Rate, Sending, Receiving)...)
	}
	for _, d := range disks {
		d.Start = s
		records = append(records, record(d.name()))
	}
	if len(disks) > 0 {
		records = append(records, l.setMissing(s.Rate, BetweenDisks)...)
	}
	return append(records, lists...)
}

func (l Ledger) hasCopy(m balance.Move) bool {
	return slices.ContainsFunc(l.Copies, func(c Copy) bool { return c.ID == m.ID && slices.Equal(c.To, m.To) })
}

func (l Ledger) hasDiskCopy(d DiskCopy) bool {
	return slices.ContainsFunc(l.Disks, func(old DiskCopy) bool { return old.Replica == d.Replica && old.Dir == d.Dir })
}

// cover returns the records of the moves that copy something, and the changes to their topics' throttled replicas.
func cover(s Start, moves []balance.Move, topics balance.TopicConfigs) (records, lists []Edit) {
	moves = slices.DeleteFunc(slices.Clone(moves), func(m balance.Move) bool { return len(m.Adding()) == 0 })
	for _, e := range balance.Begin(moves, topics) {
		if e.Topic == "" {
			entry := strings.TrimPrefix(e.Key, balance.RunRecordPrefix)
			records = append(records, record(s.key(balance.CopyRecord, entry)))
		} else {
			lists = append(lists, Edit{Edit: e})
		}
	}
	return records, lists
}

func (l Ledger) setMissing(bytes int64, limits ...Limit) (edits []Edit) {
	for _, limit := range limits {
		if r := (rate{limit: limit, bytes: fmt.Sprint(bytes)}); l.Default(limit) == "" {
			edits = append(edits, record(r.name()), r.set(r.bytes))
		}
	}
	return edits
}

// SetRate changes a rate of a broker, or with "" the cluster-wide one, whose value is now current. If that is someone
// else's, it is returned as replaced, and Release puts it back.
func (l Ledger) SetRate(limit Limit, broker, current string, bytes int64) (edits []Edit, replaced string) {
	r := rate{limit: limit, broker: broker, bytes: fmt.Sprint(bytes), before: current}
	if current == r.bytes {
		return nil, ""
	}
	if broker == "" && limit != BetweenDisks && !l.RunRecord.ForeignRate(l.defaults, balance.Side(limit)) {
		r.before = ""
	}
	replaced = r.before
	earlier := slices.DeleteFunc(slices.Clone(l.rates), func(old rate) bool {
		return old.limit != limit || old.broker != broker
	})
	if i := slices.IndexFunc(earlier, func(old rate) bool { return old.bytes == current }); i >= 0 {
		r.before, replaced = earlier[i].before, ""
	}
	edits = []Edit{record(r.name()), r.set(r.bytes)}
	// Also the record of a value that someone has changed since goes, or Release would apply it to the new one.
	for _, old := range earlier {
		if old != r {
			edits = append(edits, forget(old.name()))
		}
	}
	return edits, replaced
}

// View is the cluster as it was after the ledger was read.
type View struct {
	Now        time.Time
	FirstSeen  map[Start]time.Time // by the clock of Now; a start without an entry is dated by its own clock
	Topics     balance.TopicConfigs
	Partitions map[balance.ID]balance.Partition // those of the ledger that exist
	Disks      map[int32][]balance.Disk         // of the brokers that have described them
	Brokers    map[string]map[string]string     // the own configs of those of Ledger.Brokers that can be changed now
	Begun      []balance.ID                     // partitions whose moves are known not to be starting
}

// isFresh allows for a clock that is ahead as well as for one that is behind.
func (v View) isFresh(s Start) bool {
	began, isSeen := v.FirstSeen[s]
	if !isSeen {
		began = time.Unix(s.Unix, 0)
	}
	return v.Now.Sub(began).Abs() < StartGrace
}

func (v View) mayBeStarting(id balance.ID, s Start) bool {
	return v.isFresh(s) && !slices.Contains(v.Begun, id)
}

func (v View) hasEnded(c Copy) bool {
	p, exists := v.Partitions[c.ID]
	return !exists || c.Done(p) || !p.Reassigning() && !v.mayBeStarting(c.ID, c.Start)
}

// findCopy reports whether the replica is moving between disks, and else in which directory it is, if that is known.
func (v View) findCopy(d DiskCopy) (isMoving bool, dir string) {
	for _, disk := range v.Disks[d.Broker] {
		if _, ok := disk.Copies[d.ID]; ok {
			return true, ""
		}
		if _, ok := disk.Logs[d.ID]; ok {
			dir = disk.Path
		}
	}
	return false, dir
}

// hasEndedOnDisk is false while the broker is down, because the move continues when it returns.
func (v View) hasEndedOnDisk(d DiskCopy) bool {
	if !slices.Contains(v.Partitions[d.ID].Replicas, d.Broker) {
		return true
	}
	_, isKnown := v.Disks[d.Broker]
	isMoving, dir := v.findCopy(d)
	return isKnown && !isMoving && (dir == d.Dir || !v.mayBeStarting(d.ID, d.Start))
}

// Release undoes what was changed for the moves that have ended. The rates go with the last move that needs them.
func (l Ledger) Release(v View) (edits []Edit) {
	var ended []balance.Entry
	var defaults []Edit
	copying, copyingOnDisk := !l.RunRecord.Empty(), false
	for _, c := range l.Copies {
		if v.hasEnded(c) {
			ended, defaults = append(ended, c.Entry), append(defaults, forget(c.name))
		} else {
			copying = true
		}
	}
	for _, d := range l.Disks {
		if v.hasEndedOnDisk(d) {
			defaults = append(defaults, forget(d.name()))
		} else {
			copyingOnDisk = true
		}
	}
	for _, e := range balance.Release(ended, v.Topics) {
		if e.Topic != "" {
			edits = append(edits, Edit{Edit: e})
		}
	}
	needed := map[Limit]bool{Sending: copying, Receiving: copying, BetweenDisks: copyingOnDisk}
	for _, r := range l.rates {
		configs, isReachable := v.Brokers[r.broker]
		if r.broker == "" {
			configs, isReachable = l.defaults, true
		}
		if needed[r.limit] || !isReachable {
			continue
		}
		if configs[r.limit.Key()] == r.bytes { // otherwise someone has changed it since
			edits = append(edits, r.set(r.before))
		}
		defaults = append(defaults, forget(r.name()))
	}
	// The defaults come last and together, so that a record never goes before what it describes.
	slices.SortStableFunc(edits, func(a, b Edit) int {
		return cmp.Or(cmp.Compare(b.Topic, a.Topic), cmp.Compare(b.Broker, a.Broker))
	})
	return append(edits, defaults...)
}

// Repair throttles again the moves that began just as another process released the same rate or list.
func (l Ledger) Repair(v View) []Edit {
	for _, c := range l.Copies {
		if !v.isFresh(c.Start) || !c.Running(v.Partitions[c.ID]) {
			continue
		}
		records, lists := cover(c.Start, []balance.Move{c.Move}, v.Topics)
		if len(lists) == 0 {
			records = nil
		}
		if edits := slices.Concat(records, l.setMissing(c.Rate, Sending, Receiving), lists); len(edits) > 0 {
			return edits
		}
	}
	for _, d := range l.Disks {
		if isMoving, _ := v.findCopy(d); isMoving && v.isFresh(d.Start) {
			return l.setMissing(d.Rate, BetweenDisks)
		}
	}
	return nil
}
