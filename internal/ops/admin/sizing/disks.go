package sizing

import (
	"cmp"
	"math"
	"slices"
)

// sameFree is by how many bytes two readings of one file system's free space may differ. A busy broker writes
// between them, and one disk that counts twice would double the capacity.
const sameFree = 256 << 20

// volume is a file system with log directories of one broker. All figures are bytes.
type volume struct {
	node       *node
	dirs       []Dir
	size       float64 // infinite if unknown
	now        float64
	logs       float64 // the part of now that is in dirs
	otherFiles float64 // the part of now that is not in known partitions

	atRetention, afterGrowth float64 // without otherFiles
	endless                  float64 // per second
}

func (v *volume) isKnown() bool { return !math.IsInf(v.size, 1) }

func (v *volume) use() float64 { return (v.otherFiles + v.afterGrowth) / v.size }

func (v *volume) takesReplicas() bool {
	return len(v.dirs) == 0 || slices.ContainsFunc(v.dirs, func(d Dir) bool { return !d.Cordoned })
}

func sumLogs(d Dir) (sum float64) {
	for _, size := range d.Logs {
		sum += float64(size)
	}
	for _, size := range d.Copies {
		sum += float64(size)
	}
	return sum
}

// holds reports whether a directory seems to be on the volume, which brokers do not say. Two disks that are evenly
// filled also have the same free space, but neither has used enough for the logs of both.
func (v *volume) holds(d Dir, logs float64) bool {
	first := v.dirs[0]
	return d.Total == first.Total && max(d.Free-first.Free, first.Free-d.Free) <= sameFree && v.logs+logs <= v.now
}

// listVolumes returns at least one volume. A stated capacity makes it exactly one, which has only logs.
func (m *model) listVolumes(n *node) (volumes []*volume) {
	if m.Capacity > 0 || len(n.Dirs) == 0 || slices.ContainsFunc(n.Dirs, func(d Dir) bool { return d.Total == 0 }) {
		v := &volume{node: n, dirs: n.Dirs, size: cmp.Or(m.Capacity, math.Inf(1))}
		for _, d := range n.Dirs {
			v.now += sumLogs(d)
		}
		return []*volume{v}
	}
	for _, d := range n.Dirs {
		logs := sumLogs(d)
		i := slices.IndexFunc(volumes, func(v *volume) bool { return v.holds(d, logs) })
		if i < 0 {
			i = len(volumes)
			volumes = append(volumes, &volume{node: n, size: float64(d.Total), now: float64(d.Total - d.Free)})
		}
		volumes[i].dirs = append(volumes[i].dirs, d)
		volumes[i].logs += logs
	}
	return volumes
}

// projectDisks puts each replica where it will be once the moves under way have finished.
func (m *model) projectDisks() {
	for _, n := range m.nodes {
		n.volumes = m.listVolumes(n)
		for _, v := range n.volumes {
			v.otherFiles = v.now
		}
		var unplaced []*part
		for _, p := range n.parts {
			switch v := n.claimLogs(p); {
			case !slices.Contains(p.target, n.ID):
			case v == nil:
				unplaced = append(unplaced, p)
			default:
				v.add(p)
			}
		}
		for _, p := range unplaced {
			slices.MinFunc(n.volumes, compareForNewReplica).add(p)
		}
		for _, v := range n.volumes {
			m.report.Disks = append(m.report.Disks, m.describeVolume(v))
		}
	}
	slices.SortStableFunc(m.report.Disks, func(a, b Disk) int {
		return cmp.Compare(b.AfterGrowth/b.Size, a.AfterGrowth/a.Size)
	})
}

func compareForNewReplica(a, b *volume) int {
	return cmp.Or(compareBools(b.takesReplicas(), a.takesReplicas()), cmp.Compare(a.use(), b.use()))
}

// compareBools puts false first.
func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// claimLogs takes a partition's logs out of the other files, and returns the volume that keeps the replica, or nil.
func (n *node) claimLogs(p *part) *volume {
	var current, future *volume
	for _, v := range n.volumes {
		for _, d := range v.dirs {
			size, isHere := d.Logs[p.ID]
			copied, isArriving := d.Copies[p.ID]
			v.otherFiles = max(v.otherFiles-float64(size+copied), 0)
			if isHere {
				current = v
			}
			if isArriving {
				future = v
			}
		}
	}
	return cmp.Or(future, current)
}

func (v *volume) add(p *part) {
	v.atRetention += p.atRetention
	v.afterGrowth += p.afterGrowth
	if p.limit == Unlimited {
		v.endless += p.rate
	}
}

func (m *model) describeVolume(v *volume) Disk {
	hasSizes := m.report.Total.Now.IsKnown()
	d := Disk{
		Broker: v.node.ID, Dirs: []string{},
		Size:        figureIf(v.isKnown(), v.size),
		Now:         figureIf(len(v.dirs) > 0, v.now),
		AtRetention: figureIf(hasSizes, v.otherFiles+v.atRetention),
		AfterGrowth: figureIf(hasSizes, v.otherFiles+v.afterGrowth),
		Endless:     figureIf(m.report.Total.Rate.IsKnown(), v.endless),
	}
	for _, dir := range v.dirs {
		d.Dirs = append(d.Dirs, dir.Path)
	}
	d.Fits = compareWithLimit(d.AfterGrowth/d.Size, 1-m.Headroom, m.report.IsLowerBound)
	return d
}
