package sim

import (
	"fmt"
	"path"
	"slices"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage/checkpoint"
)

const voters = 3 // at most

const quorumStatePath = logDir + "/" + metalog.PartitionDir + "/" + checkpoint.QuorumStateFile

// drawQuorum gives some clusters a single node, and others voters that change.
func (s *Settings) drawQuorum(d *rng.Source) {
	switch n := d.IntN(12); {
	case s.Detection.scripted():
	case n == 0, n < 4 && s.coordinated():
		s.useSingleNode()
		s.FaultEvery *= 2 // every fault hits the same node
	case n >= 10:
		s.DynamicQuorum, s.Voters = true, 1+d.IntN(voters)
		s.dropVoterEndings()
	}
}

// dropVoterEndings drops the endings that need three voters.
func (s *Settings) dropVoterEndings() {
	if s.Ending == endNewVoter || s.Ending == endFork {
		s.Ending = ""
	}
}

func (w *World) voterOf(id int32) kraft.Voter {
	return kraft.Voter{
		Replica:    kraft.Replica{ID: id, Dir: dirOf(id)},
		Endpoints:  []kraft.Endpoint{{Name: controllerListener, Host: w.host(id), Port: controllerPort}},
		MaxVersion: kraft.MaxVersion,
	}
}

// formatQuorum stores the feature levels on a controller, and the first voters of a dynamic quorum on each of them.
func (n *node) formatQuorum() error {
	if n.id > voters {
		return nil
	}
	levels := bootstrap(n.w.set.TxnVersion)
	if !n.w.set.DynamicQuorum || int(n.id) > n.w.set.Voters {
		return metalog.WriteFirstSnapshot(n.disk, logDir, nil, levels, n.wall.Now().UnixMilli())
	}
	var first []kraft.Voter
	for i := range int32(n.w.set.Voters) {
		first = append(first, n.w.voterOf(i+1))
	}
	set, err := kraft.NewVoterSet(first)
	if err != nil {
		return err
	}
	return metalog.WriteFirstSnapshot(n.disk, logDir, &set, levels, n.wall.Now().UnixMilli())
}

// mayLoseMetadata reports whether the cluster must survive if the node's metadata log is emptied now. A record may
// be on only two voters, so the others must have joined.
func (n *node) mayLoseMetadata() bool {
	if n.id > voters {
		return true
	}
	if n.w.set.DynamicQuorum || n.w.set.Voters < voters {
		return false
	}
	return !slices.ContainsFunc(n.w.nodes[:voters], func(other *node) bool {
		_, err := other.disk.Stat(quorumStatePath)
		return other != n && err != nil
	})
}

// skipJoining lets a stopped, empty voter take part in elections at once, as one of Apache Kafka does.
func (n *node) skipJoining() error {
	if err := n.disk.MkdirAll(path.Dir(quorumStatePath), 0o755); err != nil {
		return err
	}
	state := records.NewQuorumStateData()
	state.LeaderEpoch, state.LeaderID, state.VotedID = 0, kraft.None, kraft.None
	if err := checkpoint.WriteQuorumState(n.disk, quorumStatePath, &state, 1); err != nil {
		return err
	}
	return n.disk.SyncVolume(logDir)
}

// changeVoters adds and removes voters while faults last. A further fault often hits while the change is uncommitted.
func (w *World) changeVoters() {
	if w.healed {
		return
	}
	w.after(w.between(40, 300), w.changeVoters)
	i := slices.IndexFunc(w.nodes, func(n *node) bool { return n.up && n.q.Active() })
	if i < 0 || w.stalled > 0 {
		return
	}
	change, kind := w.drawVoterChange(w.nodes[i])
	w.logger.Info("- changing voters", "kind", kind, "request", change)
	w.ask(laneKey{-3, w.nodes[i].id, "admin"}, func(dst *node, reply func(any)) {
		dst.log.Request(kraft.None, change, func(res kraft.ResponseBody, _ []vfs.Region) { reply(res) })
		w.after(w.between(0, w.set.DelayMs), w.disturbVoterChange)
	}, func(res any, _ error) {
		if r, ok := res.(kraft.ChangeResponse); ok && r.Code == kraft.OK {
			w.count.Events.add(kind)
		}
	})
}

func (w *World) drawVoterChange(leader *node) (change kraft.ChangeRequest, kind string) {
	set, _ := leader.log.Voters()
	switch v := w.voterOf(int32(1 + w.random().IntN(voters))); {
	case !set.Has(v.Replica):
		return kraft.AddVoterRequest{Voter: v, AckEarly: w.random().IntN(4) == 0}, "voters added"
	case v.ID == leader.id:
		return kraft.RemoveVoterRequest{Voter: v.Replica}, fmt.Sprintf("leaders removed from %d voters", set.Len())
	default:
		return kraft.RemoveVoterRequest{Voter: v.Replica}, "followers removed from the voters"
	}
}

func (w *World) disturbVoterChange() {
	switch n, kind := w.anyNode(), w.random().IntN(6); {
	case w.healed:
	case kind == 0:
		w.crash(n, w.mayLosePower(n))
	case kind == 1:
		w.isolate(n, w.between(20, 600))
	}
}
