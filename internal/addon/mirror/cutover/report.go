package cutover

import (
	"cmp"
	"fmt"
	"slices"

	"weir/internal/addon/mirror/survey"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
)

// Report is where a run has got to.
type Report struct {
	Topics []TopicReport // by name
	Waits  []Wait        // empty when the goal is reached
	// Link is the link's last status before all topics had ended.
	Link mirror.LinkStatus
}

// TopicReport is a topic of a run.
type TopicReport struct {
	Name       string
	ID         uuid.UUID
	State      mirror.State
	How        mirror.Ending
	Partitions []PartitionReport
	// Overrun counts the offsets that the source got after the cut of a promotion, from producers that had not stopped.
	Overrun int64
}

// PartitionReport is the last that a run has learned of a partition. Unknown numbers are -1.
type PartitionReport struct {
	Partition int32
	// Cut is where the mirrored records end, or would end now.
	Cut int64
	// SourceEnd is the source's end ContactAgeMs before the status was read. What was written later is in no report.
	SourceEnd    int64
	ContactAgeMs int64
	// Paused is set if the partition was paused, and has not read the source since.
	Paused bool
	// Stop is why the partition had stopped copying, if it had.
	Stop mirror.Problem
	// MissingHead describes the older records that only the source has, if any.
	MissingHead string
	// Open are the transactions that are open at Cut, and that a failover aborts.
	Open      []mirror.Transaction
	OpenKnown bool
	// Dropped counts the offsets that a reversal has dropped on the leader, which keeps them in DroppedPath.
	Leader      int32
	Dropped     int64
	DroppedPath string
}

// Missing returns how many offsets of the source are known to be missing, or -1. The ends of logs that differ do not tell.
func (p PartitionReport) Missing() int64 {
	if p.Cut < 0 || p.SourceEnd < 0 || p.Stop.Cause == mirror.Diverged || p.Stop.Cause == mirror.Recreated {
		return -1
	}
	if p.Paused || p.Stop.Cause != "" && p.SourceEnd <= p.Cut { // it has not seen the source's new records
		return -1
	}
	return max(0, p.SourceEnd-p.Cut)
}

// Split is a producer whose transaction is open at the cut. The source may have committed it, and its other partitions may have
// the commit.
type Split struct {
	ProducerID int64
	Topic      string
	Partition  int32
	From       int64
}

// Splits returns the open transactions, by producer.
func (r Report) Splits() (splits []Split) {
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			for _, open := range p.Open {
				splits = append(splits, Split{open.ProducerID, t.Name, p.Partition, open.FirstOffset})
			}
		}
	}
	slices.SortStableFunc(splits, func(a, b Split) int { return cmp.Compare(a.ProducerID, b.ProducerID) })
	return splits
}

// ListMissingHeads returns a line for each partition that lacks older records of the source.
func (r Report) ListMissingHeads() (lines []string) {
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if p.MissingHead != "" {
				lines = append(lines, fmt.Sprintf("%s-%d: %s", t.Name, p.Partition, p.MissingHead))
			}
		}
	}
	return lines
}

// Preview returns the report for topics as they are now.
func Preview(v *survey.View, link string, topics []survey.Topic) Report {
	return Report{}.update(v.State, topics, v.Links[link])
}

// update returns the report after another view. It keeps what leaders no longer say, as when a topic has ended.
func (r Report) update(state mirror.Set, topics []survey.Topic, link mirror.LinkStatus) Report {
	earlier := map[uuid.UUID]TopicReport{}
	for _, t := range r.Topics {
		earlier[t.ID] = t
	}
	r.Topics = nil
	for _, t := range topics {
		if t.Mirror == nil {
			continue
		}
		out := TopicReport{Name: t.String(), ID: t.ID, State: t.Mirror.State, How: t.Mirror.How}
		out.Overrun = max(earlier[t.ID].Overrun, link.Overrun[t.ID])
		if !t.Mirror.Writable() {
			r.Link = link
		}
		for i, p := range t.Partitions {
			known := PartitionReport{Partition: p.ID, Cut: -1, SourceEnd: -1, ContactAgeMs: -1, Leader: -1}
			if i < len(earlier[t.ID].Partitions) {
				known = earlier[t.ID].Partitions[i]
			}
			if i < len(t.Mirror.Cuts) && known.Cut != t.Mirror.Cuts[i].Offset { // what is known is about another offset
				known.Cut, known.Open, known.OpenKnown = t.Mirror.Cuts[i].Offset, nil, false
			}
			if now := state.Summarize(t.Mirror).State; now != mirror.Stopping && !now.HasCuts() {
				known.Paused = now == mirror.Paused
			}
			known.addStatus(t.Mirror, p)
			out.Partitions = append(out.Partitions, known)
		}
		r.Topics = append(r.Topics, out)
	}
	return r
}

func (r *PartitionReport) addStatus(t *mirror.Topic, p survey.Partition) {
	s := p.Status
	if s == nil {
		return
	}
	if !t.State.HasCuts() && !s.State.HasCuts() { // afterwards End includes the markers
		r.Cut, r.Open, r.OpenKnown = s.End, s.Open, true
	} else if s.State.HasCuts() && s.Done {
		r.Open, r.OpenKnown = s.Open, true
	}
	if s.SourceEnd >= 0 {
		r.SourceEnd, r.ContactAgeMs = s.SourceEnd, s.ContactAgeMs
	}
	if s.SourceStart >= 0 && !s.State.HasCuts() { // retention resumes when the mirror ends
		r.MissingHead = p.DescribeMissingHead()
	}
	if s.Stop.Cause != "" || s.State == mirror.Draining { // a drain checks a stop again
		r.Stop = s.Stop
	}
	if s.Dropped > 0 {
		r.Leader, r.Dropped, r.DroppedPath = p.Leader, s.Dropped, s.DroppedPath
	}
}
