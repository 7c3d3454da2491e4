package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/cli"
)

// These functions return one line of weir move where that can do the job, and otherwise a command with a file inside.

// looksLikeFlag reports whether a move's topic cannot be an argument.
func looksLikeFlag(m balance.Move) bool { return strings.HasPrefix(m.Topic, "-") }

// review judges moves as the command that makes them will.
func (c *Cluster) review(moves []balance.Move) balance.Review {
	var partitions []Partition
	for _, m := range moves {
		partitions = append(partitions, *c.Partition(m.Topic, m.Partition))
	}
	return c.model(partitions).Review(balance.Intent{Moves: moves})
}

// addRisks extends the cost of moves by what their review finds. Without moves there is no cost.
func (c *Cluster) addRisks(cost string, moves []balance.Move) string {
	if len(moves) == 0 {
		return ""
	}
	review := c.review(moves)
	for _, flaw := range slices.Sorted(maps.Keys(review.Flaws)) {
		cost += "; " + string(flaw)
	}
	for _, s := range review.Shortages {
		if len(s.Excess) > 0 {
			cost += fmt.Sprintf("; %s of broker %d lacks the space for %s", s.Dir, s.Broker, some(s.Excess))
		}
	}
	return cost
}

// execute returns the command that makes moves between brokers.
func (c *Cluster) execute(moves []balance.Move) string {
	if len(moves) != 1 || looksLikeFlag(moves[0]) {
		return c.reassign(c.executeFlags(), moves, nil)
	}
	return c.formatMove(fmt.Sprintf("partition %s --to %s", moves[0].ID, cli.Join(moves[0].To, ",")), moves)
}

// resize is execute for moves that give partitions the same number of replicas.
func (c *Cluster) resize(moves []balance.Move) string {
	if len(moves) < 2 || looksLikeFlag(moves[0]) {
		return c.execute(moves)
	}
	// The line changes exactly those partitions of its topic that have another number.
	t, factor, changed := c.Topic(moves[0].Topic), len(moves[0].To), 0
	for _, p := range t.Partitions {
		if len(p.Replicas) != factor || c.Placement(p).Reassigning() {
			changed++
		}
	}
	if changed != len(moves) || slices.ContainsFunc(moves, func(m balance.Move) bool { return m.Topic != t.Name }) {
		return c.execute(moves)
	}
	return c.formatMove("topic "+t.Name, moves)
}

// formatMove completes a line. It consents to fewer replicas.
func (c *Cluster) formatMove(what string, moves []balance.Move) string {
	if m := moves[0]; len(m.To) != len(m.From) {
		what += fmt.Sprintf(" --replicas %d", len(m.To))
	}
	if len(c.review(moves).Flaws[balance.FewerReplicas]) > 0 {
		what += " --yes"
	}
	return fmt.Sprintf("weir move %s %s", what, c.ConnectFlags)
}

// moveToDirs returns the command that moves replicas of one broker to its other disks.
func (c *Cluster) moveToDirs(broker int32, partitions []Partition, dirs map[balance.Replica]string) string {
	moves := inPlace(partitions)
	if len(moves) != 1 || looksLikeFlag(moves[0]) {
		return c.reassign(c.executeFlags(), moves, dirs)
	}
	dir := cli.Quote(dirs[balance.Replica{ID: moves[0].ID, Broker: broker}])
	return fmt.Sprintf("weir move partition %s --from %d --to-dir %s %s", moves[0].ID, broker, dir, c.ConnectFlags)
}

// cancelMoves returns the command that takes back the moves of partitions. dirs has their targets on the same broker.
func (c *Cluster) cancelMoves(partitions []Partition, dirs map[balance.Replica]string) string {
	flags, moves := c.cancelFlags(partitions), inPlace(partitions)
	// weir move cancel would end a whole balancing run, and leave the throttles of reassign-partitions.
	leavesThrottles := flags == "--cancel" && len(c.Throttles) > 0 && c.MoveLedger.Empty()
	if !c.Balancing.Empty() || leavesThrottles || slices.ContainsFunc(moves, looksLikeFlag) {
		return c.reassign(flags, moves, dirs)
	}
	names := cli.Join(partitions[:min(len(partitions), maxCommandItems)], " ")
	return fmt.Sprintf("weir move cancel %s %s", names, c.ConnectFlags)
}
