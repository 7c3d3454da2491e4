package balance

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// unlimited is the free space of a disk whose broker does not report it. Sums of it do not overflow.
const unlimited = 1 << 55

// Disk is a log directory that works.
type Disk struct {
	Path     string
	Free     int64
	Cordoned bool
	Logs     map[ID]int64 // bytes of each replica
	Copies   map[ID]int64 // bytes of each replica that is arriving from another disk of the broker
}

// DisksOf returns the disks that a broker has described.
func DisksOf(res *kmsg.DescribeLogDirsResponse) []Disk { return listDisks(res, 0) }

// DisksWithStalled is DisksOf with the disks that seem to hang. Unlike failed ones, they keep their moves.
func DisksWithStalled(res *kmsg.DescribeLogDirsResponse) []Disk {
	return listDisks(res, kerr.RequestTimedOut.Code)
}

func listDisks(res *kmsg.DescribeLogDirsResponse, toleratedError int16) (disks []Disk) {
	for _, dir := range res.Dirs {
		if dir.ErrorCode != 0 && dir.ErrorCode != toleratedError {
			continue
		}
		d := Disk{Path: dir.Dir, Free: unlimited, Cordoned: dir.IsCordoned}
		d.Logs, d.Copies = map[ID]int64{}, map[ID]int64{}
		if dir.TotalBytes > 0 {
			d.Free = min(max(dir.UsableBytes, 0), unlimited)
		}
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				if id := (ID{Topic: t.Topic, Partition: p.Partition}); p.IsFuture {
					d.Copies[id] = p.Size
				} else {
					d.Logs[id] = p.Size
				}
			}
		}
		disks = append(disks, d)
	}
	return disks
}

// usable returns the part of the free bytes that moves may fill.
func usable(free int64) int64 { return free / 10 * 9 }

// Measure takes the brokers' responses for SetDisks. An open broker without one is closed.
func (c *Cluster) Measure(dirs map[int32]*kmsg.DescribeLogDirsResponse) {
	disks := map[int32][]Disk{}
	for _, b := range c.Brokers {
		if disks[b.ID] = nil; dirs[b.ID] != nil {
			disks[b.ID] = DisksOf(dirs[b.ID])
		}
	}
	c.SetDisks(disks)
	c.SetRates()
}

// SetDisks fills in sizes and space, and closes the brokers none of whose disks accepts replicas. A broker without
// an entry is taken to have space.
func (c *Cluster) SetDisks(disks map[int32][]Disk) {
	c.Disks = disks
	for i := range c.Partitions {
		p := &c.Partitions[i]
		p.Bytes = 0
		for _, id := range p.Replicas {
			_, size := c.find(Replica{p.ID, id})
			p.Bytes = max(p.Bytes, size)
		}
	}
	pending := c.listTransfers(Intent{})
	for i := range c.Brokers {
		b := &c.Brokers[i]
		described, isKnown := disks[b.ID]
		b.Space, b.diskSpace = unlimited, nil
		if !isKnown {
			continue
		}
		open := keepOpen(described)
		if b.Role == Open && len(open) == 0 {
			b.Role = Closed
		}
		b.setSpace(open, pending[b.ID])
	}
}

// keepOpen returns the disks that accept replicas.
func keepOpen(disks []Disk) []Disk {
	return slices.DeleteFunc(slices.Clone(disks), func(d Disk) bool { return d.Cordoned })
}

func (b *Broker) setSpace(open []Disk, running []transfer) {
	b.Space = 0
	space := measureSpace(open, running)
	for i := range space {
		space[i] = max(space[i], 0)
		b.Space = min(b.Space+space[i], unlimited)
	}
	if len(space) > 1 {
		b.diskSpace = space
	}
	for _, t := range running {
		if t.dir == "" {
			b.Space = max(b.Space-t.bytes, 0)
		}
	}
}

// measureSpace returns what each disk can take on top of the transfers that are bound for it.
func measureSpace(disks []Disk, transfers []transfer) []int64 {
	space := make([]int64, len(disks))
	for i, d := range disks {
		space[i] = usable(d.Free)
		for _, t := range transfers {
			if t.dir != "" && t.dir == d.Path {
				space[i] -= t.bytes
			}
		}
	}
	return space
}

func findRoomiest(space []int64) int { return slices.Index(space, slices.Max(space)) }

// hasSpace reports whether a new replica fits on one of the broker's disks.
func (n *node) hasSpace(p *part) bool {
	return p.Bytes <= n.Space && (n.diskSpace == nil || p.Bytes <= slices.Max(n.diskSpace))
}

// reserve counts a new replica against the disk that has the most space.
func (n *node) reserve(p *part) {
	n.Space -= p.Bytes
	if n.diskSpace != nil {
		disk := findRoomiest(n.diskSpace)
		n.diskSpace[disk] -= p.Bytes
		n.diskOf[p] = disk
	}
}

// release undoes reserve.
func (n *node) release(p *part) {
	n.Space += p.Bytes
	if n.diskSpace != nil {
		n.diskSpace[n.diskOf[p]] += p.Bytes
		delete(n.diskOf, p)
	}
}

// Replica is a partition on a broker.
type Replica struct {
	ID
	Broker int32
}

// find returns the directory and the size of a replica, or "" if it has no log yet.
func (c *Cluster) find(r Replica) (dir string, bytes int64) {
	for _, d := range c.Disks[r.Broker] {
		if size, ok := d.Logs[r.ID]; ok {
			return d.Path, size
		}
	}
	return "", 0
}

// transfer is what remains to be copied of one replica.
type transfer struct {
	ID
	bytes  int64
	leader int32
	dir    string // "" until the broker has chosen
	local  bool   // it comes from another disk of the same broker

	isIntended bool // it is part of the moves under review
}

// listFlows returns the throttles that a transfer to a broker passes.
func (t transfer) listFlows(to int32) []Flow {
	switch {
	case t.local:
		return []Flow{{to, DiskSide}}
	case t.leader < 0:
		return nil
	}
	return []Flow{{t.leader, LeaderSide}, {to, FollowerSide}}
}

// listTransfers returns what each broker has yet to copy for the running moves and the intended ones, which
// replace them.
func (c *Cluster) listTransfers(in Intent) map[int32][]transfer {
	targets, dirs, pending := targetsOf(in.Moves), in.Dirs, map[int32][]transfer{}
	var brokers []int32
	for _, p := range c.Partitions {
		to, planned := targets[p.ID]
		brokers = appendHolders(brokers[:0], p, to)
		for _, id := range brokers {
			r := Replica{p.ID, id}
			now, copied := c.find(r)
			t := transfer{ID: p.ID, leader: p.Leader, dir: cmp.Or(dirs[r], now)}
			t.local = slices.Contains(p.ISR, id) || slices.Contains(p.Replicas, id) && !slices.Contains(p.Adding, id)
			t.isIntended = planned && !t.local || dirs[r] != ""
			if t.dir != now {
				copied = 0
			}
			for _, d := range c.Disks[id] {
				if size, arriving := d.Copies[p.ID]; arriving && cmp.Or(dirs[r], d.Path) == d.Path {
					t.dir, copied = d.Path, size
				}
			}
			if t.bytes = p.Bytes - copied; t.bytes > 0 && (!t.local || t.dir != now) {
				pending[id] = append(pending[id], t)
			}
		}
	}
	return pending
}

// appendHolders appends the brokers of a partition's target, which for nil is its present one, and its old replicas.
// A replica that leaves goes on with its move between disks until then.
func appendHolders(brokers []int32, p Partition, to []int32) []int32 {
	brokers = append(brokers, to...)
	for _, id := range p.Replicas {
		isAbandoned := to != nil && slices.Contains(p.Adding, id)
		if !isAbandoned && !slices.Contains(to, id) {
			brokers = append(brokers, id)
		}
	}
	return brokers
}

func targetsOf(moves []Move) map[ID][]int32 {
	targets := make(map[ID][]int32, len(moves))
	for _, m := range moves {
		targets[m.ID] = m.To
	}
	return targets
}

// chooseDisks gives transfers a disk, the largest first, until the rest fits wherever the broker puts it. A broker
// chooses without knowing a replica's size. It returns the choices that the broker has to be told.
func chooseDisks(disks []Disk, transfers []transfer) map[ID]string {
	open := keepOpen(disks)
	if len(open) == 0 {
		return nil
	}
	var unplaced []*transfer
	var rest int64
	for i, t := range transfers {
		if t.dir == "" {
			unplaced = append(unplaced, &transfers[i])
			rest += t.bytes
		}
	}
	slices.SortStableFunc(unplaced, func(a, b *transfer) int { return cmp.Compare(b.bytes, a.bytes) })
	space, chosen := measureSpace(open, transfers), map[ID]string{}
	for _, t := range unplaced {
		if rest <= slices.Min(space) {
			break
		}
		disk := findRoomiest(space)
		t.dir = open[disk].Path
		space[disk] -= t.bytes
		rest -= t.bytes
		if t.isIntended && len(open) > 1 {
			chosen[t.ID] = t.dir
		}
	}
	return chosen
}

// Shortage is a disk that moves would fill. Space that they free does not count, as that may happen last.
type Shortage struct {
	Broker     int32
	Dir        string
	Need, Free int64
	Partitions []ID
	Excess     []ID // the intended moves without which the others fit
}

func findShortage(broker int32, d Disk, transfers []transfer) (Shortage, bool) {
	s := Shortage{Broker: broker, Dir: d.Path, Free: d.Free}
	left := usable(d.Free)
	var intended []transfer
	for _, t := range transfers {
		if t.dir == "" || t.dir != d.Path {
			continue
		}
		s.Need += t.bytes
		s.Partitions = append(s.Partitions, t.ID)
		if t.isIntended {
			intended = append(intended, t)
		} else {
			left -= t.bytes
		}
	}
	for _, t := range intended {
		if t.bytes > left {
			s.Excess = append(s.Excess, t.ID)
		} else {
			left -= t.bytes
		}
	}
	return s, s.Need > usable(d.Free)
}
