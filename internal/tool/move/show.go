package move

import (
	"fmt"
	"time"

	"weir/internal/admin/move"
	"weir/internal/cli"
	"weir/internal/tool/internal/short"
)

func tabulatePlan(s *short.Session, p move.Plan) cli.Table {
	sizeColumn := "to-copy"
	formatSize := func(bytes int64) any { return cli.Size(bytes) }
	if s.IsData() {
		sizeColumn = "copiedBytes"
		formatSize = func(bytes int64) any { return bytes }
	}
	if len(p.DirMoves) > 0 {
		t := cli.Table{Columns: []string{"topic", "partition", "broker", "fromDir", "toDir", sizeColumn}}
		for _, m := range p.DirMoves {
			t.Add(m.Topic, m.Partition, m.Broker, m.From, m.To, formatSize(m.Bytes))
		}
		return t
	}
	t := cli.Table{Columns: []string{"topic", "partition", "from", "to", sizeColumn}}
	for _, m := range p.Moves {
		t.Add(m.Topic, m.Partition, m.From, m.To, formatSize(m.Copied()))
	}
	return t
}

func printMoves(s *short.Session, moves []move.Running) error {
	if s.IsData() {
		return s.Print(tabulateData(moves))
	}
	if len(moves) == 0 && s.Output == "" {
		s.Reportf("Nothing is moving.")
		return nil
	}
	t := cli.Table{Columns: []string{"partition", "from", "to", "copied", "throttle", "by", "problem"}}
	for _, m := range moves {
		from, to := cli.Join(m.From, ","), cli.Join(m.To, ",")
		if m.BetweenDisks() {
			from, to = from+":"+m.FromDir, to+":"+m.ToDir
		}
		throttle := "unknown"
		if m.Rate == 0 {
			throttle = "none"
		} else if m.Rate > 0 {
			throttle = cli.Size(m.Rate) + "/s"
		}
		t.Add(m.Partition.String(), from, to, describeCopied(m), throttle, m.StartedBy, m.Problem)
	}
	return s.Print(t)
}

func tabulateData(moves []move.Running) cli.Table {
	t := cli.Table{Columns: []string{
		"topic", "partition", "from", "to", "adding", "removing", "broker", "fromDir", "toDir",
		"copiedBytes", "totalBytes", "totalIsUpperLimit", "throttle", "startedBy", "problem",
	}}
	for _, m := range moves {
		t.Add(m.Topic, m.Partition.Partition, m.From, m.To, short.List(m.Adding), short.List(m.Removing),
			short.Number(m.Broker), m.FromDir, m.ToDir,
			m.Copied, short.Number(m.Total), m.IsUpperLimit, short.Number(m.Rate), m.StartedBy, m.Problem)
	}
	return t
}

// describeCopied sums up the progress of moves.
func describeCopied(moves ...move.Running) string {
	var copied, total int64
	of := "of"
	for _, m := range moves {
		if m.Total < 0 {
			return "unknown"
		}
		if m.IsUpperLimit {
			of = "of at most"
		}
		copied, total = copied+m.Copied, total+m.Total
	}
	return fmt.Sprintf("%s %s %s", cli.Size(copied), of, cli.Size(total))
}

// lineInterval is how often progress is printed where there is no terminal.
const lineInterval = 10 * time.Second

type progress struct {
	e       *cli.Env
	printed time.Time
}

func newProgress(e *cli.Env) *progress { return &progress{e: e} }

func (p *progress) show(moves []move.Running) {
	if len(moves) == 0 {
		return
	}
	line := fmt.Sprintf("%s running; copied: %s", short.Count(len(moves), "move"), describeCopied(moves...))
	for _, m := range moves {
		if m.Problem != "" {
			line += fmt.Sprintf("; %s waits, because %s", m.Partition, m.Problem)
			break
		}
	}
	p.e.Status(line)
	if !p.e.Live && time.Since(p.printed) >= lineInterval {
		p.printed = time.Now()
		p.e.Errorf("%s", line)
	}
}
