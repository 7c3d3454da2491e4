package backupcli

import (
	"context"
	"fmt"
	"slices"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/common/config"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/internal/short"
)

// PrintPlan shows the planned topics, what their point lacks, and what the restore changes.
func PrintPlan(e *short.Session, r *backup.Repository, plan *restoreplan.Plan) error {
	p := plan.Point
	e.Printf("Backup: %s\n", r)
	e.Printf("Point: %d, taken at %s from cluster %s\n\n", p.Number, FormatTime(p.Time), config.OneLine(p.ClusterID))
	table := cli.Table{Columns: []string{"topic", "partitions", "replicas", "offsets", "size", "openTransactions"}}
	hasOpen := false
	for _, planned := range plan.Topics {
		t := planned.Source
		var offsets int64
		open := 0
		for _, l := range t.Logs {
			offsets += l.End - l.Start
			open += len(l.Open)
		}
		hasOpen = hasOpen || open > 0
		table.Add(t.Name, len(t.Logs), t.Replicas, offsets, amount.FormatBytes(float64(t.CountBytes())), open)
	}
	if err := e.Show("table", table); err != nil {
		return err
	}
	e.Println()
	if hasOpen {
		e.Println("A restore aborts the open transactions.")
	}
	for _, omission := range p.Omissions {
		e.Printf("Not included: %s\n", config.OneLine(omission))
	}
	for _, fault := range plan.ListFaults() {
		e.Printf("Incomplete: %s\n", config.OneLine(fault))
	}
	for _, note := range plan.Notes {
		e.Println(note)
	}
	for _, warning := range plan.Warnings {
		e.Warnf("%s", warning)
	}
	return nil
}

// PrintMissing names the planned partitions that lack objects. It lists the objects, and does not read them.
func PrintMissing(ctx context.Context, e *cli.Env, r *backup.Repository, plan *restoreplan.Plan) error {
	broken, err := r.FindBroken(ctx, plan.ListStored())
	if err != nil {
		return fmt.Errorf("the objects of %s cannot be listed: %w", r, err)
	}
	var names []string
	for _, l := range broken {
		names = append(names, fmt.Sprintf("%s-%d", l.Topic.Name, l.Log.Partition))
	}
	if len(names) > 0 {
		e.Printf("Warning: objects of %s are missing, and weir backup verify names them. "+
			"Choose another point, or restore the rest with --allow-gaps.\n", cli.Some(slices.Compact(names)))
	}
	return nil
}

// CheckFaults refuses topics of which the point has an incomplete copy, without --allow-gaps.
func CheckFaults(plan *restoreplan.Plan, allowGaps bool) error {
	if len(plan.ListFaults()) == 0 || allowGaps {
		return nil
	}
	return cli.Failf("point %d is incomplete, as listed above; choose another with --point, "+
		"or add --allow-gaps to restore what it has", plan.Point.Number)
}

// DescribeGap returns lines that name the lost offsets, their objects, and the transactions that are aborted for it.
func DescribeGap(topic string, partition int32, gap *backup.Gap) []string {
	lines := []string{fmt.Sprintf("Lost: offsets %d to %d of %s-%d", gap.From, gap.To-1, topic, partition)}
	for _, damage := range gap.Objects {
		lines = append(lines, "  "+damage.Error())
	}
	for _, txn := range gap.Aborted {
		lines = append(lines, fmt.Sprintf("  the transaction of producer %d from offset %d ended there, and is aborted",
			txn.ProducerID, txn.FirstOffset))
	}
	return lines
}
