package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"weir/internal/common/base/vfs/space"
	"weir/internal/node/measure/capacity"
	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/filling"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/cli"
)

// nearlyFull is the used fraction of a disk from which there is no time to lose.
const nearlyFull = 0.95

// firstLoad is the time after a broker's start in which quick growth is usually a load of initial records.
const firstLoad = time.Hour

func (c *Cluster) addDisks(b *Broker, resp admin.LogDirs) {
	if b.AddDirs(resp); c.Disks == nil {
		c.Disks = map[int32][]balance.Disk{}
	}
	if resp.ErrorCode == 0 {
		c.Disks[b.ID] = balance.DisksOf(resp)
	}
}

// shortDisk is a log directory that is short of space, or will be.
type shortDisk struct {
	Dir
	broker     Broker
	disk       balance.Disk
	forecast   capacity.Forecast
	isMeasured bool // the broker has reported the forecast

	arriving     []balance.ID // the partitions that moves bring
	copied, need int64        // the bytes of those that have arrived, and that have yet to if they do not fit
}

func (d shortDisk) measureUsed() float64 { return 1 - float64(d.Free)/float64(max(d.Total, 1)) }

func (d shortDisk) isFull() bool { return isFull(d.Dir) }

// mayBeLoading reports whether the only sign of trouble is a young broker's forecast.
func (d shortDisk) mayBeLoading() bool {
	return d.measureUsed() < space.Filling && d.need == 0 &&
		d.forecast.FullInMs > 0 && d.forecast.WatchedMs < firstLoad.Milliseconds()
}

// isFull reports whether a directory refuses records.
func isFull(d Dir) bool { return d.Total > 0 && uint64(d.Free) < space.Headroom(uint64(d.Total)) }

func (c *Cluster) hasFullDisk() bool {
	return slices.ContainsFunc(c.Brokers, func(b Broker) bool { return slices.ContainsFunc(b.Dirs, isFull) })
}

func (c *Cluster) listShortDisks() (all []shortDisk) {
	shortages := c.model(nil).Review(balance.Intent{}).Shortages
	for _, b := range c.Brokers {
		for _, dir := range b.Dirs {
			d := shortDisk{Dir: dir, broker: b, disk: c.disk(b.ID, dir.Path)}
			d.forecast, d.isMeasured = c.Filling.Forecasts.Find(b.ID, d.Path)
			i := slices.IndexFunc(shortages, func(s balance.Shortage) bool {
				return s.Broker == b.ID && s.Dir == d.Path
			})
			if d.Total == 0 || d.measureUsed() < space.Filling && i < 0 && d.forecast.FullInMs == 0 {
				continue
			}
			d.arriving, d.copied = c.arriving(b.ID, d.disk)
			if i >= 0 {
				d.arriving = append(d.arriving, shortages[i].Partitions...)
				d.need = shortages[i].Need
			}
			all = append(all, d)
		}
	}
	return all
}

// compareUrgency puts full disks first, then those that will be full soonest, and then the fullest.
func compareUrgency(a, b shortDisk) int {
	leftMs := func(d shortDisk) int64 {
		if d.isFull() {
			return 0
		}
		return cmp.Or(d.forecast.FullInMs, math.MaxInt64)
	}
	return cmp.Or(cmp.Compare(leftMs(a), leftMs(b)), cmp.Compare(b.measureUsed(), a.measureUsed()))
}

// fullDisks reports the disks that are short of space, and those that growth or running moves will fill.
func fullDisks(c *Cluster) (out []Finding) {
	var groups [][]shortDisk // by cause, each with its most urgent disk first
	for _, d := range slices.SortedStableFunc(slices.Values(c.listShortDisks()), compareUrgency) {
		if i := slices.IndexFunc(groups, func(g []shortDisk) bool { return d.sharesCauseWith(g[0]) }); i >= 0 {
			groups[i] = append(groups[i], d)
		} else {
			groups = append(groups, []shortDisk{d})
		}
	}
	for _, group := range groups {
		f := Finding{
			Severity: Advice, Title: titleDisks(group), Why: c.explainDisks(group) + c.describeRefusals(group),
			Cures: c.relieveDisks(group), Imminent: !group[0].isFull(), namesEffectsOnly: true,
		}
		for _, d := range group {
			if !d.mayBeLoading() { // scripts load a new cluster, and then expect the exit code 0
				f.Severity = max(f.Severity, Risk)
			}
			if d.measureUsed() >= nearlyFull {
				f.Severity = Broken
			}
			if d.isFull() && !slices.Contains(f.Nodes, d.broker.ID) {
				f.Nodes = append(f.Nodes, d.broker.ID)
			}
		}
		out = append(out, f)
	}
	return out
}

func titleDisks(group []shortDisk) string {
	first := group[0]
	var ids []int32
	var used float64
	for _, d := range group {
		ids = append(ids, d.broker.ID)
		used = max(used, d.measureUsed())
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	subject, verb := fmt.Sprintf("the disk below %s of broker %d", first.Path, first.broker.ID), "is"
	if len(group) > 1 {
		subject, verb = "the disks of "+verbFor(len(ids), "broker ", "brokers ")+some(ids), "are up to"
	}
	switch {
	case used >= space.Filling:
		return fmt.Sprintf("%s %s %.0f %% full", subject, verb, used*100)
	case first.forecast.FullInMs > 0:
		return subject + " will be full in about " + filling.FormatTime(first.forecast.FullInMs)
	}
	return subject + " will soon be full"
}

// explainDisks gives the figures of the most urgent disk.
func (c *Cluster) explainDisks(group []shortDisk) string {
	d := group[0]
	why := fmt.Sprintf("%s of %s are free", cli.Size(d.Free), cli.Size(d.Total))
	if len(group) > 1 {
		why += fmt.Sprintf(" below %s of broker %d", d.Path, d.broker.ID)
	}
	headroom := cli.Size(int64(space.Headroom(uint64(d.Total))))
	switch {
	case d.Free == 0: // a broker also reports that when the volume refuses its writes
		why += " (or its inodes or quota are used up), so the broker takes no more records"
	case errors.Is(c.Filling.Forecasts[d.broker.ID].Err, load.ErrNoReport):
		why += fmt.Sprintf("; Weir refuses records below %s, and on Apache Kafka the directory fails at 0 B", headroom)
	case d.isFull():
		why += ", so the broker takes no more records"
	case d.forecast.FullInMs > 0:
		why += ", which lasts about " + filling.FormatTime(d.forecast.FullInMs)
	default:
		why += fmt.Sprintf("; below %s the broker takes no more records", headroom)
	}
	if d.need > 0 {
		why += fmt.Sprintf("; moves have yet to copy %s to it", cli.Size(d.need))
	}
	return why + "; " + c.describeGrowth(d)
}

// relieveDisks limits the writers, makes room, and only then deletes.
func (c *Cluster) relieveDisks(group []shortDisk) []Cure {
	first := group[0]
	fixes := c.limitWriters(first)
	fixes = append(fixes, c.cancelArrivals(first.broker.ID, first.disk, first.arriving)...)
	for _, d := range group[:min(len(group), maxSimilar)] {
		if len(d.arriving) == 0 && spare(d.Dir) <= 0 {
			fixes = append(fixes, c.useOtherDisks(d.broker, d.Dir)...)
		}
	}
	abandoning, restored := c.abandonRestores(first.disk)
	fixes = append(fixes, abandoning...)
	// Cancelling comes before any deletion, unless it is not enough.
	cancellable := first.copied + restored
	if spare(first.Dir)+cancellable <= 0 || first.forecast.FullInMs > 0 && cancellable+first.need == 0 {
		fixes = append(fixes, c.freeSpace(first)...)
	}
	if !first.broker.Alive() { // a full disk can fence its broker, and a rebalance needs them all
		return append(fixes, Cure{What: "make room: enlarge the disk"})
	}
	return append(fixes, Cure{What: "make room: enlarge the disk, or move replicas to other brokers (weir rebalance)"})
}

// spare returns the bytes that a disk can take before it is reported. They are negative once it is.
func spare(d Dir) int64 { return d.Free - int64((1-space.Filling)*float64(d.Total)) }

func (c *Cluster) disk(broker int32, path string) balance.Disk {
	for _, d := range c.Disks[broker] {
		if d.Path == path {
			return d
		}
	}
	return balance.Disk{Path: path}
}

// arriving returns the partitions that are being copied to a disk, and the bytes that they have there.
func (c *Cluster) arriving(broker int32, d balance.Disk) (ids []balance.ID, bytes int64) {
	for id, size := range d.Copies {
		ids, bytes = append(ids, id), bytes+size
	}
	for _, p := range c.awaited(broker) {
		if size, here := d.Logs[p.Name()]; here {
			ids, bytes = append(ids, p.Name()), bytes+size
		}
	}
	return ids, bytes
}

// cancelArrivals takes back the moves to a disk, from other brokers and from the broker's other disks.
func (c *Cluster) cancelArrivals(broker int32, d balance.Disk, ids []balance.ID) []Cure {
	slices.SortFunc(ids, balance.ID.Compare)
	var partitions []Partition
	dirs := map[balance.Replica]string{}
	for _, id := range slices.Compact(ids) {
		p := c.Partition(id.Topic, id.Partition)
		if p == nil || c.comes(*p, broker) && !c.Placement(*p).Revertible() {
			continue
		}
		partitions = append(partitions, *p)
		if _, local := d.Copies[id]; local {
			dirs[balance.Replica{ID: id, Broker: broker}] = d.Path
		}
	}
	if len(partitions) == 0 {
		return nil
	}
	return []Cure{{
		What: "cancel the move of " + some(partitions) + " to this disk" + inParts(len(partitions), maxCommandItems),
		Cost: "the unfinished copies are discarded", Command: c.cancelMoves(partitions, dirs),
	}}
}

// useOtherDisks moves a disk's largest replicas to the broker's other disks, until it is a tenth below the level that is reported.
func (c *Cluster) useOtherDisks(b Broker, full Dir) []Cure {
	others := slices.DeleteFunc(slices.Clone(b.Dirs), func(d Dir) bool { return d.Unusable() || d.Cordoned || spare(d) <= 0 })
	if len(others) == 0 || !b.Alive() || c.Quorum.Lost || len(c.Disputes) > 0 || c.moving() {
		return nil
	}
	logs, dirs := c.disk(b.ID, full.Path).Logs, map[balance.Replica]string{}
	var moved []Partition
	for _, id := range slices.SortedFunc(maps.Keys(logs), func(x, y balance.ID) int { return cmp.Or(cmp.Compare(logs[y], logs[x]), x.Compare(y)) }) {
		slices.SortStableFunc(others, func(x, y Dir) int { return cmp.Compare(spare(y), spare(x)) })
		p, size := c.Partition(id.Topic, id.Partition), logs[id]
		if p != nil && slices.Contains(p.Replicas, b.ID) && size > 0 && size < spare(others[0]) && spare(full) < full.Total/10 {
			moved, dirs[balance.Replica{ID: id, Broker: b.ID}] = append(moved, *p), others[0].Path
			full.Free, others[0].Free = full.Free+size, others[0].Free-size
		}
	}
	if spare(full) <= 0 || len(moved) == 0 {
		return nil
	}
	return []Cure{{
		What: "move " + some(moved) + " to the broker's other disks" + inParts(len(moved), maxCommandItems),
		Cost: "disk load while they are copied", Command: c.moveToDirs(b.ID, moved, dirs),
	}}
}
