package move

import (
	"cmp"
	"fmt"
	"time"

	"weir/internal/ops/admin/move"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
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
			from, to = from+":"+cmp.Or(m.FromDir, "unknown"), to+":"+m.ToDir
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

func describeCopied(m move.Running) string {
	switch {
	case m.Total < 0:
		return "unknown"
	case m.IsUpperLimit:
		return fmt.Sprintf("%s of at most %s", cli.Size(m.Copied), cli.Size(m.Total))
	}
	return fmt.Sprintf("%s of %s", cli.Size(m.Copied), cli.Size(m.Total))
}

func showProgress(e *cli.Env) func([]move.Running) {
	var meter move.Meter
	show := short.NewProgressPrinter(e)
	return func(moves []move.Running) {
		if len(moves) > 0 {
			show(meter.Measure(time.Now(), moves).Text)
		}
	}
}
