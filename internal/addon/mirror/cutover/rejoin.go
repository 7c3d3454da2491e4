package cutover

import (
	"fmt"

	"weir/internal/addon/mirror/survey"
	"weir/internal/node/metadata/mirror"
)

// PlanRejoin returns a plan, by name, that undoes the end of some mirrors: each goes back to its own cuts, and copies from
// source again.
func PlanRejoin(mirrors []survey.Topic, source *survey.View) (plan []Reversal) {
	for _, ours := range mirrors {
		if ours.Mirror.SourceClusterID == source.ClusterID {
			plan = append(plan, planTopicRejoin(ours, source.Topic(ours.Name)))
		}
	}
	return plan
}

func planTopicRejoin(ours survey.Topic, theirs *survey.Topic) Reversal {
	r, old := Reversal{Topic: ours.String()}, ours.Mirror
	recreated := theirs != nil && !old.SourceID.IsZero() && old.SourceID != theirs.ID
	reversed := theirs != nil && theirs.Mirror != nil && theirs.Mirror.SourceID == ours.ID
	switch {
	case ours.Name == "":
		r.Refusal = "this client may not describe it"
	case old.State.IsEnding():
		r.Refusal = "its promotion or failover is unfinished; finish or cancel that first"
	case !old.Writable():
		r.Next, r.Begun = *old, true
	case theirs == nil:
		r.Refusal = "the source has no such topic, or this client may not describe it there"
	case reversed && !theirs.Mirror.Writable():
		r.Refusal = "the source was reversed, and now mirrors it from this cluster"
	case reversed && (recreated || theirs.Mirror.Reversals > old.Reversals):
		r.Refusal = "the other cluster has mirrored it and taken it over since; use --reverse"
	case recreated:
		r.Refusal = "the source's topic was created again"
	case len(ours.Partitions) > len(theirs.Partitions):
		r.Refusal = describeExtraPartitions(ours, *theirs)
	default:
		r.Next = old.Next(mirror.Truncating)
		r.Next.Starts = startsAt(old.Cuts, len(ours.Partitions))
	}
	return r
}

func describeExtraPartitions(ours, theirs survey.Topic) string {
	return fmt.Sprintf("it has %d partitions here and %d there; add the others there first", len(ours.Partitions), len(theirs.Partitions))
}

// startsAt returns the offsets from which a topic's partitions drop their records. One without a cut has nothing in common.
func startsAt(cuts []mirror.Cut, partitions int) []mirror.Cut {
	starts := make([]mirror.Cut, partitions)
	for i := range min(len(cuts), partitions) {
		starts[i].Offset = cuts[i].Offset
	}
	return starts
}
