package move

import (
	"cmp"
	"path"
	"slices"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

// placeOnBrokers returns the moves that fulfil a request.
func placeOnBrokers(
	c *balance.Cluster, drained []int32, chosen []balance.Partition, r Request,
) ([]balance.Move, error) {
	for _, id := range r.To {
		lacks := func(p balance.Partition) bool { return !slices.Contains(p.Target(), id) }
		switch {
		case !slices.ContainsFunc(chosen, lacks): // it only keeps what it has
		case slices.Contains(drained, id):
			return nil, refuseDrained(id)
		case c.Disks[id] == nil && c.Broker(id).Role != balance.Open:
			return nil, admin.Refusef("broker %d is down or has no working disk, so it takes no replicas", id)
		case c.Broker(id).Role != balance.Open:
			return nil, admin.Refusef("broker %d is cordoned, as after a decommission, so it takes no replicas; "+
				"to use it again, remove its setting cordoned.log.dirs", id)
		}
	}
	targets, err := chooseTargets(c, drained, chosen, r)
	if err != nil {
		return nil, err
	}
	var moves []balance.Move
	for i, p := range chosen {
		m := balance.Move{ID: p.ID, From: balance.Without(p.Replicas, p.Adding...), To: targets[i], Bytes: p.Bytes}
		lagging := balance.Without(balance.Without(m.To, m.Adding()...), p.ISR...)
		switch {
		case m.Done(p):
			continue
		case p.Reassigning() && !m.Running(p):
			return nil, refuseMoving(p.ID)
		case p.Leader < 0:
			return nil, admin.Refusef("%s has no leader to copy from; weir doctor shows why", p.ID)
		case len(m.To) < len(m.From) && len(lagging) > 0 && !m.Running(p): // the controller would wait for it
			return nil, admin.Refusef("%s cannot lose replicas while it keeps one on broker %d, which is not in sync; "+
				"keep others with --to, or wait for that broker", p.ID, lagging[0])
		}
		moves = append(moves, m)
	}
	return moves, nil
}

// chooseTargets returns the new replicas of each chosen partition.
func chooseTargets(c *balance.Cluster, drained []int32, chosen []balance.Partition, r Request) ([][]int32, error) {
	if len(r.Partitions) == 1 && len(r.From) == 0 && len(r.To) > 0 {
		if factor := cmp.Or(r.Replicas, len(chosen[0].Target())); factor != len(r.To) {
			return nil, admin.Refusef("%s needs a replication factor of %d, but --to lists %d; "+
				"--from moves a single replica, and --replicas %[3]d changes the replication factor",
				chosen[0].ID, factor, len(r.To))
		}
		return [][]int32{r.To}, nil
	}
	model := narrow(c, drained, chosen, r)
	if err := adopt(model, chosen, balance.Replace(model)); err != nil {
		return nil, err
	}
	if r.Replicas > 0 {
		if err := adopt(model, chosen, balance.Resize(model, r.Topic, r.Replicas)); err != nil {
			return nil, err
		}
	}
	targets := make([][]int32, len(chosen))
	for i, p := range model.Partitions {
		targets[i] = p.Replicas
	}
	spreadLeaders(chosen, targets)
	return targets, nil
}

// narrow returns a model with only the chosen partitions, as they are after their running moves. The brokers that they
// have to leave are leaving, and only those that they may go to are open.
func narrow(c *balance.Cluster, drained []int32, chosen []balance.Partition, r Request) *balance.Cluster {
	model := &balance.Cluster{Brokers: slices.Clone(c.Brokers), Disks: c.Disks, MinRacks: c.MinRacks}
	isExcluded := func(id int32) bool { return len(r.To) > 0 && !slices.Contains(r.To, id) }
	isLeaving := func(id int32) bool { return slices.Contains(r.From, id) || len(r.From) == 0 && isExcluded(id) }
	for _, p := range chosen {
		p.Replicas, p.Adding, p.Removing = p.Target(), nil, nil
		for _, id := range slices.Clone(p.Replicas) {
			if !isLeaving(id) {
				continue
			}
			if r.Replicas > 0 && len(p.Replicas) > r.Replicas { // it needs no replacement
				p.Replicas = balance.Without(p.Replicas, id)
			}
			if model.Broker(id) == nil { // unregistered
				model.Brokers = append(model.Brokers, balance.Broker{ID: id})
			}
		}
		model.Partitions = append(model.Partitions, p)
	}
	for i, b := range model.Brokers {
		switch {
		case isLeaving(b.ID):
			model.Brokers[i].Role = balance.Leaving
		case isExcluded(b.ID) || slices.Contains(drained, b.ID):
			model.Brokers[i].Role = balance.Closed
		}
	}
	// Of equally good brokers the planner takes the first.
	loads := c.Loads(nil)
	slices.SortStableFunc(model.Brokers, func(a, b balance.Broker) int {
		x, y := loads[a.ID], loads[b.ID]
		return cmp.Or(cmp.Compare(x.Bytes, y.Bytes), cmp.Compare(x.Replicas, y.Replicas))
	})
	return model
}

// adopt makes a plan's moves in the model, unless a partition is stuck.
func adopt(model *balance.Cluster, chosen []balance.Partition, plan balance.Plan) error {
	if len(plan.Stuck) > 0 {
		s := plan.Stuck[0]
		if s.Obstacle == balance.TooFewBrokers {
			return refuseTooFew(model.Brokers, chosen, s.ID)
		}
		return admin.Refusef("%s cannot move: %s", s.ID, s.Obstacle)
	}
	targets := map[balance.ID][]int32{}
	for _, m := range plan.Moves {
		targets[m.ID] = m.To
	}
	for i, p := range model.Partitions {
		if to, ok := targets[p.ID]; ok {
			model.Partitions[i].Replicas = to
		}
	}
	return nil
}

func refuseTooFew(brokers []balance.Broker, chosen []balance.Partition, id balance.ID) error {
	var open []int32
	for _, b := range brokers {
		if b.Role == balance.Open {
			open = append(open, b.ID)
		}
	}
	available := "no broker"
	if len(open) > 0 {
		available = "only " + nameBrokers(slices.Sorted(slices.Values(open)))
	}
	i := slices.IndexFunc(chosen, func(p balance.Partition) bool { return p.ID == id })
	return admin.Refusef("%s cannot move: each replica needs a broker of its own, and %s can take one; it is on %s",
		id, available, nameBrokers(chosen[i].Replicas))
}

// spreadLeaders gives each partition that loses its preferred leader the replica that leads the fewest of the others.
func spreadLeaders(chosen []balance.Partition, targets [][]int32) {
	leads := map[int32]int{}
	var vacant []int
	for i, p := range chosen {
		if first := targets[i][0]; first == p.Target()[0] {
			leads[first]++
		} else {
			vacant = append(vacant, i)
		}
	}
	for _, i := range vacant {
		// A replica that stays may be out of sync or drained.
		candidates := balance.Without(targets[i], chosen[i].Target()...)
		if len(candidates) == 0 {
			candidates = targets[i]
		}
		first := slices.MinFunc(candidates, func(a, b int32) int { return leads[a] - leads[b] })
		targets[i] = append([]int32{first}, balance.Without(targets[i], first)...)
		leads[first]++
	}
}

// placeOnDisk returns the moves that take the chosen replicas to a log directory.
func placeOnDisk(c *balance.Cluster, chosen []balance.Partition, r Request) (moves []DirMove, _ error) {
	for _, broker := range r.From {
		disks := c.Disks[broker]
		to, err := findDisk(disks, broker, r.Dir)
		if err != nil {
			return nil, err
		}
		held := slices.DeleteFunc(slices.Clone(chosen), func(p balance.Partition) bool {
			return !slices.Contains(p.Replicas, broker)
		})
		if len(held) == 0 {
			return nil, admin.Refusef("broker %d has no replica of these partitions", broker)
		}
		for _, p := range held {
			from, bytes := findLog(disks, p.ID)
			arrivesElsewhere := func(d balance.Disk) bool {
				_, arrives := d.Copies[p.ID]
				return arrives && d.Path != to.Path
			}
			switch {
			case p.Reassigning() || slices.ContainsFunc(disks, arrivesElsewhere):
				return nil, refuseMoving(p.ID)
			case from == "":
				return nil, admin.Refusef("the replica of %s on broker %d is offline; weir doctor shows why",
					p.ID, broker)
			case from == to.Path:
				continue
			case to.Cordoned:
				return nil, admin.Refusef("%s of broker %d is cordoned, so it takes no replicas", to.Path, broker)
			}
			moves = append(moves, DirMove{balance.Replica{ID: p.ID, Broker: broker}, from, to.Path, bytes})
		}
	}
	return moves, nil
}

func findDisk(disks []balance.Disk, broker int32, dir string) (balance.Disk, error) {
	if len(disks) == 0 {
		return balance.Disk{}, admin.Refusef("broker %d is down or drained, or has no working disk", broker)
	}
	var paths []string
	for _, d := range disks {
		if path.Clean(d.Path) == path.Clean(dir) {
			return d, nil
		}
		paths = append(paths, d.Path)
	}
	return balance.Disk{}, admin.Refusef("broker %d has no working log directory %q, only %s",
		broker, dir, cli.Join(paths, ", "))
}

// findLog returns the directory and the size of a replica, or "" if the disks have none.
func findLog(disks []balance.Disk, id balance.ID) (dir string, bytes int64) {
	for _, d := range disks {
		if size, ok := d.Logs[id]; ok {
			return d.Path, size
		}
	}
	return "", 0
}
