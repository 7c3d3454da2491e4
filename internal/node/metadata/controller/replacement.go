package controller

import (
	"fmt"
	"slices"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/image"
)

// Replacing the replicas of a dead broker never waits for moves that only even out the cluster.

// purpose reports whether a move takes a replica off a dead broker.
func (b *balanceStep) purpose(m balance.Move) balance.Purpose {
	if slices.ContainsFunc(without(m.From, m.To...), b.dead) {
		return balance.Replacement
	}
	return balance.EveningOut
}

func (b *balanceStep) dead(id int32) bool { return b.brokers[id].state == brokerDead }

func (b *balanceStep) replaces(m balance.Move) bool { return b.purpose(m) == balance.Replacement }

// nextReplacements returns the index of the first planned batch with a replacement, -1 if there is none.
func (b *balanceStep) nextReplacements() int {
	return slices.IndexFunc(b.batches, func(batch []balance.Move) bool { return slices.ContainsFunc(batch, b.replaces) })
}

// startReplacements starts the replacements of one batch, and leaves its other moves for later.
func (b *balanceStep) startReplacements(i int) {
	moves := slices.DeleteFunc(slices.Clone(b.batches[i]), func(m balance.Move) bool { return !b.replaces(m) })
	if b.batches[i] = slices.DeleteFunc(b.batches[i], b.replaces); len(b.batches[i]) == 0 {
		b.batches = slices.Delete(b.batches, i, i+1)
	}
	b.startMoves(moves)
}

// redirect turns a running move that would keep a replica on a dead broker into its replacement: the replica that was to go
// stays instead. Nothing that was copied is lost. It returns the move as it is now.
func (b *balanceStep) redirect(e balance.Entry, p *image.Partition) balance.Move {
	dead := slices.IndexFunc(e.To, func(id int32) bool { return b.dead(id) && b.brokers[id].settled() && !slices.Contains(p.Adding, id) })
	spare := slices.IndexFunc(p.Removing, func(id int32) bool { return slices.Contains(p.ISR, id) })
	if !b.o.Enabled || dead < 0 || spare < 0 {
		return e.Move
	}
	m := e.Move
	m.To = slices.Clone(e.To)
	m.To[dead] = p.Removing[spare]
	if checkMove(b.d.Image(), p, m.To, false) != nil { // another replica's broker is unregistered; nothing can be reassigned
		return e.Move
	}
	b.note(fmt.Sprintf("automatic balancing redirects the move of %s to %v: broker %d is dead", e.ID, m.To, e.To[dead]))
	b.edit(balance.Release([]balance.Entry{e}, b.topicConfigs))
	b.edit(balance.Begin([]balance.Move{m}, b.topicConfigs))
	b.commit(e.ID, moveStarted{m.To}, nil)
	return m
}
