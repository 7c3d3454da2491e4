package restore

import (
	"time"

	"weir/internal/addon/tier/manager"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

func (s *survey) print(e *short.Session, o Options) error {
	e.Printf("Store: %s\nLast upload: %s\n\n", o.Store, formatTime(s.lastUpload))
	table := cli.Table{Columns: []string{"topic", "topicId", "partition", "firstOffset", "lastOffset", "newestRecord", "segments", "bytes", "openTransactions"}}
	for _, t := range s.topics {
		for _, p := range t.partitions {
			if len(p.segments) == 0 {
				table.Add(t.name, t.id.String(), p.Index, "-", "-", "-", 0, 0, 0)
				continue
			}
			var size, newest int64
			for _, segment := range p.segments {
				size, newest = size+segment.Size, max(newest, segment.MaxTimestamp)
			}
			table.Add(t.name, t.id.String(), p.Index, p.start, p.end-1, formatTime(time.UnixMilli(newest)), len(p.segments), size, len(p.openTransactions()))
		}
	}
	if err := e.Show("table", table); err != nil {
		return err
	}
	e.Printf("\nLater records were never uploaded, and open transactions are aborted.\n")
	e.Printf("A topic may have had more partitions, if those uploaded nothing.\n")
	if s.incomplete+s.unused > 0 {
		e.Printf("Left in the store unused: %d incomplete segments, and %d that are expired, repeated or of another history.\n", s.incomplete, s.unused)
	}
	for _, loss := range s.losses {
		e.Printf("Lost: %s\n", loss)
	}
	if len(s.losses) > 0 {
		e.Warnf("the earlier records of a transaction that was aborted in a gap may be read as committed.")
	}
	return s.printHistories(e.Env)
}

func (s *survey) printHistories(e *cli.Env) error {
	table := cli.Table{Columns: []string{"partition", "history", "firstOffset", "lastOffset", "leaderEpoch", "lastUpload", "chosen"}}
	for _, t := range s.topics {
		for _, p := range t.partitions {
			if len(p.histories) < 2 {
				continue
			}
			for _, h := range p.histories {
				table.Add(p.String(), h.name(), h.start, h.end-1, lastEpoch(h.epochs), formatTime(h.last.uploaded()), !p.undecided && h.last == p.last)
			}
		}
	}
	if len(table.Rows) == 0 {
		return nil
	}
	e.Printf("\nThese partitions have different records under the same offsets. Only one history of each can be restored:\n")
	return e.Show("table", table)
}

func (p *plan) printOutcome(e *cli.Env, o Options) {
	e.Printf("\nNode %d is ready, with plan %s.\n", o.Node.NodeID, p.metadataTopicID())
	if len(o.Replicas) > 0 {
		e.Printf("Start no node until every controller and broker %d have printed this plan.\n", p.replicas[0])
	}
	if p.rehearsal {
		e.Printf("This is a rehearsal: the cluster never changes the store. Afterwards, stop it and delete its directories.\n")
		return
	}
	e.Printf("The topics keep their records without limit until you set retention.ms or retention.bytes.\n")
	e.Printf("Never start the old cluster again: it could delete segments of this one.\n")
	e.Printf("Once it is gone, allow deletions in the store: weir cluster set %s=false\n", manager.KeyKeepObjects)
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }
