package overview

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"

	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/watch"
	"weir/internal/ops/console/web"
)

// quorumSilence is longer than an election, and than the time between two fetches of a follower.
const quorumSilence = 3 * time.Second

type member struct {
	kmsg.DescribeQuorumResponseTopicPartitionReplicaState
	role string
}

// quorumLost reports whether the quorum's leader has not described it for a while.
func quorumLost(s *watch.Snapshot) bool {
	q := s.Quorum
	if q.At.IsZero() {
		return q.Err != nil && !web.IsDenied(q.Err)
	}
	return s.At.Sub(q.At) > quorumSilence && !web.IsDenied(q.Err)
}

func quorumCard(s *watch.Snapshot) g.Node {
	const title = "Metadata quorum"
	q := s.Quorum
	switch {
	case web.IsDenied(q.Err):
		return nil
	case quorumLost(s):
		detail := "Without a majority of the controllers, leaders and ISRs cannot change."
		if q.Err != nil {
			detail += "\nThe last request failed: " + q.Err.Error()
		}
		return ui.Card(title, ui.Failure("No active controller responds", detail))
	case q.At.IsZero():
		return ui.Card(title, ui.Loading("Asking the controllers…"))
	}
	var members []member
	var leader member
	for _, v := range q.CurrentVoters {
		if members = append(members, member{v, "Follower"}); v.ReplicaID == q.LeaderID {
			members[len(members)-1].role = "Leader"
			leader = members[len(members)-1]
		}
	}
	slices.SortFunc(members, func(a, b member) int { return cmp.Compare(a.ReplicaID, b.ReplicaID) })
	table := ui.Table[member]{Noun: "voters", Columns: []ui.Column[member]{
		{Title: "Voter", Cell: func(m member) g.Node { return g.Text(ui.ID(m.ReplicaID)) }},
		{Title: "Role", Cell: func(m member) g.Node { return voterBadge(m, leader) }},
		{Title: "Log end", Numeric: true, Cell: func(m member) g.Node { return known(m.LogEndOffset, m.LogEndOffset) }},
		{Title: "Lag", Numeric: true, Cell: func(m member) g.Node { return known(m.LogEndOffset, leader.LogEndOffset-m.LogEndOffset) }},
	}}
	note := "epoch " + ui.Number(q.LeaderEpoch) + " · high watermark " + ui.Number(q.HighWatermark)
	if len(q.Observers) > 0 {
		note += " · " + ui.Count(len(q.Observers), "observer")
	}
	return ui.CardWith(title, ui.Muted(note), table.Render(members))
}

// voterBadge compares with the leader's timestamp, because the console's clock may differ.
func voterBadge(m, leader member) g.Node {
	switch silence := time.Duration(leader.LastFetchTimestamp-m.LastFetchTimestamp) * time.Millisecond; {
	case m.ReplicaID == leader.ReplicaID:
		return ui.Badge(ui.Info, m.role)
	case m.LastFetchTimestamp <= 0 && leader.LastFetchTimestamp > 0:
		return ui.Badge(ui.Bad, "Not seen by this leader")
	case silence > quorumSilence:
		return ui.Badge(ui.Bad, "Silent for "+ui.Duration(silence))
	default:
		return ui.Badge(ui.Neutral, m.role)
	}
}

func known(end, value int64) g.Node {
	if end < 0 {
		return ui.None()
	}
	return g.Text(ui.Number(value))
}
