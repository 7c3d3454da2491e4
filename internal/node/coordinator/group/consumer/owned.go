package consumer

import (
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/group/assignor"
)

func (o Owned) add(topic uuid.UUID, p, granted int32) {
	if o[topic] == nil {
		o[topic] = map[int32]int32{}
	}
	o[topic][p] = granted
}

// filter returns the partitions that keep accepts, with their grant epochs.
func (o Owned) filter(keep func(topic uuid.UUID, p int32) bool) Owned {
	var out Owned
	for t, ps := range o {
		for p, granted := range ps {
			if keep(t, p) {
				if out == nil {
					out = Owned{}
				}
				out.add(t, p, granted)
			}
		}
	}
	return out
}

func union(sets ...Owned) Owned {
	out := Owned{}
	for _, o := range sets {
		for t, ps := range o {
			for p, granted := range ps {
				out.add(t, p, granted)
			}
		}
	}
	return out
}

// assignment lists the partitions in the order of records and responses.
func (o Owned) assignment() assignor.Assignment {
	a := make(assignor.Assignment, 0, len(o))
	for _, t := range o.topics() {
		a = append(a, assignor.Partitions{Topic: t, Partitions: o.partitions(t)})
	}
	return a
}
