package standing

import (
	"slices"

	"weir/internal/node/metadata/image"
)

// Stance is what a broker's last heartbeat said about leading. Only the active controller knows it.
type Stance uint8

// The stances.
const (
	Unheard Stance = iota
	Willing
	Unwilling // it lacks the keys that clients with tokens need, or is drained and ready to hand over
)

// Stances returns the stance of a broker.
type Stances func(broker int32) Stance

// AvoidsLeading reports whether a broker is drained or unwilling. It is not fenced for that, because it has to serve
// where no other replica is left.
func AvoidsLeading(img *image.Image, stanceOf Stances, broker int32) bool {
	return stanceOf(broker) == Unwilling || img.IsDrained(broker)
}

// GivesWay reports whether a broker avoids leading while one of the candidates does not. An unheard candidate may
// lack keys too, so it is better only than a drained broker.
func GivesWay(img *image.Image, stanceOf Stances, broker int32, candidates []int32) bool {
	isBetter := func(id int32) bool {
		return !AvoidsLeading(img, stanceOf, id) && (stanceOf(id) == Willing || img.IsDrained(broker))
	}
	return AvoidsLeading(img, stanceOf, broker) && slices.ContainsFunc(candidates, isBetter)
}

// ChooseLeader returns the first candidate that does not give way to another, or image.NoLeader if there is none.
func ChooseLeader(img *image.Image, stanceOf Stances, candidates []int32) int32 {
	for _, id := range candidates {
		if !GivesWay(img, stanceOf, id, candidates) {
			return id
		}
	}
	return image.NoLeader
}

// IsEligible reports whether a replica may be elected without the loss of a committed record.
func IsEligible(isr, elr []int32, broker int32) bool {
	return slices.Contains(isr, broker) || len(isr) == 0 && slices.Contains(elr, broker)
}

// NextLeader returns the replica that the controller elects cleanly when it fences a partition's leader, or
// image.NoLeader. The image does not show which brokers lack keys, so the controller may pass over the result.
func NextLeader(img *image.Image, p *image.Partition) int32 {
	isr := slices.DeleteFunc(slices.Clone(p.ISR), func(id int32) bool { return id == p.Leader })
	candidates := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool {
		return !IsEligible(isr, p.ELR, id) || !IsOnline(img, p, id)
	})
	return ChooseLeader(img, func(int32) Stance { return Unheard }, candidates)
}
