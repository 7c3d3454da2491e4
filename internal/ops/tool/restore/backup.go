package restore

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/backupcli"
	"weir/internal/ops/tool/internal/short"
)

// Backup holds the flags that only a restore from a backup has.
type Backup struct {
	URL            string
	StoreConfig    string
	At             string
	Point          int64
	Until          time.Time // zero for all records
	BytesPerSecond float64
	Brokers        []string // each is ID or ID:RACK; empty: this node, if it is the whole cluster
	// File and HasOverrides say how the node's configuration was given, for the command that the preview prints.
	File         string
	HasOverrides bool
}

// RunBackup shows what a point of a backup holds and, with Options.Execute, writes this node's part of it.
func RunBackup(ctx context.Context, e *cli.Env, o Options, b Backup) error {
	repository, err := backupcli.Open(ctx, e, o.FS, backupcli.Place{URL: b.URL, StoreConfig: b.StoreConfig})
	if err != nil {
		return err
	}
	r := &rebuild{Options: o, flags: b, env: &short.Session{Env: e, Yes: o.Yes}, repository: repository}
	return r.run(ctx)
}

// rebuild is one node's restore from a backup.
type rebuild struct {
	Options
	pointPlan
	flags      Backup
	env        *short.Session
	repository *backup.Repository
	isAlone    bool // this node is the whole cluster
}

func (r *rebuild) run(ctx context.Context) error {
	if !r.Execute {
		if err := r.prepare(ctx, 0); err != nil {
			return err
		}
		if err := backupcli.PrintMissing(ctx, r.env.Env, r.repository, r.content); err != nil {
			return err
		}
		if err := r.checkSpace(); err != nil {
			r.env.Printf("Warning: --execute would refuse, because %v.\n", err)
		}
		r.printCommand()
		return nil
	}
	n, err := openNode(r.FS, r.Node)
	if err != nil {
		return err
	}
	defer n.unlock()
	if err := r.prepare(ctx, n.stored.Voters.Len()); err != nil {
		return err
	}
	if !r.isAlone && r.flags.Point == 0 {
		r.printCommand()
		return cli.Failf("--point is missing: without it, a backup that still runs could give each node another point")
	}
	if err := backupcli.CheckFaults(r.content, r.AllowGaps); err != nil {
		return err
	}
	if err := r.checkSpace(); err != nil {
		return cli.Failf("nothing was changed, because %v", err)
	}
	if err := r.env.ConfirmIfWarned(ctx, "restore this node"); err != nil {
		return err
	}
	if err := r.surveyGaps(ctx); err != nil {
		return err
	}
	r.deriveIDs(n.meta.ClusterID)
	if err := r.addPositions(); err != nil {
		return err
	}
	finished, err := r.keepFinished(n)
	if err != nil {
		return err
	}
	err = n.restore(r.Options, r.buildRecords, func() error { return r.writeLogs(ctx, finished) })
	if errors.Is(err, errGaps) {
		return r.explainGaps()
	}
	if err != nil && ctx.Err() != nil {
		return cli.Failf("the restore was interrupted; run it again before you start this node")
	}
	if err != nil {
		return cli.Failf("the restore is incomplete; remove the cause and run it again: %v", err)
	}
	r.printOutcome()
	return nil
}

// prepare makes the plan and prints it.
func (r *rebuild) prepare(ctx context.Context, formattedVoters int) (err error) {
	r.isAlone = isWholeCluster(r.Node, formattedVoters) && len(r.flags.Brokers) <= 1
	if err := r.chooseBrokers(); err != nil {
		return err
	}
	history, err := r.repository.ReadHistory(ctx)
	if err != nil {
		return err
	}
	r.until, err = restoreplan.LocateUntil(ctx, history, r.flags.Until, r.Now)
	if err != nil {
		return err
	}
	choice := backupcli.Choice{At: r.flags.At, Number: r.flags.Point}
	last, err := choice.Or(r.until.After).Read(ctx, r.repository, history, r.Now)
	if err != nil {
		return err
	}
	chosen := restoreplan.Choice{Topics: r.Topics, Exclude: r.Exclude, AllowGaps: r.AllowGaps}
	past, err := r.until.Rewind(ctx, r.repository, last, chosen)
	if err != nil {
		return err
	}
	r.point = past.Point
	if err := backupcli.CheckEmptied(r.point, choice); err != nil {
		return err
	}
	topics, err := r.selectTopics()
	if err != nil {
		return err
	}
	if err := r.planTopics(past, topics); err != nil {
		return err
	}
	if err := r.content.WarnOfExpiry(ctx, history, r.Now, ""); err != nil {
		return err
	}
	if err := backupcli.PrintPlan(r.env, r.repository, r.content); err != nil {
		return err
	}
	r.env.Printf("Groups: %d, ACLs: %d, quotas: %d, SCRAM credentials: %d\n",
		len(r.content.Groups), len(r.point.ACLs), len(r.point.Quotas), len(r.point.Users))
	for _, note := range r.notes {
		r.env.Println(note)
	}
	return nil
}

func (r *rebuild) explainGaps() error {
	const lead = "the backup is damaged, as listed above, and this node is unfinished; "
	if r.isAlone {
		return cli.Failf(lead + "choose another point, or add --allow-gaps to restore the rest")
	}
	return cli.Failf(lead + "choose another point, or add --allow-gaps to restore the rest. " +
		"Do the same on every node; first empty and format those that are ready")
}

// formatCommand returns a weir restore line for the same point and topics.
func (r *rebuild) formatCommand(more ...string) string {
	words := []string{"weir", "restore", "--from", r.flags.URL, "--point", strconv.FormatInt(r.point.Number, 10)}
	for _, flag := range [][]string{
		{"--store-config", r.flags.StoreConfig},
		{"--topic", strings.Join(r.Topics, ",")},
		{"--exclude", strings.Join(r.Exclude, ",")},
	} {
		if flag[1] != "" {
			words = append(words, flag...)
		}
	}
	words = append(words, more...)
	for i, word := range words {
		words[i] = cli.Quote(word)
	}
	return strings.Join(words, " ") + " --execute"
}

func (r *rebuild) printCommand() {
	words := []string{"-c", r.flags.File}
	where := "run"
	if len(r.flags.Brokers) > 0 {
		words = append(words, "--brokers", strings.Join(r.flags.Brokers, ","))
	}
	if !r.isAlone {
		where = "run this on every broker and controller, each with its own file"
		for _, setting := range r.listFileSettings() {
			words = append(words, "--override", setting)
		}
	}
	if !r.flags.Until.IsZero() {
		words = append(words, "--until", r.flags.Until.UTC().Format(time.RFC3339Nano))
	}
	if r.flags.BytesPerSecond > 0 {
		words = append(words, "--rate", fmt.Sprintf("%.0fB", r.flags.BytesPerSecond))
	}
	if r.AllowGaps {
		words = append(words, "--allow-gaps")
	}
	r.env.Printf("\nNothing was changed. To restore, %s:\n  %s\n", where, r.formatCommand(words...))
	if r.flags.HasOverrides { // they may hold secrets, and differ between the nodes
		r.env.Println("Add the node's own --override flags.")
	}
}

func (r *rebuild) printOutcome() {
	e := r.env
	e.Printf("\nNode %d is ready, with plan %s.\n", r.Node.NodeID, r.origin)
	if !r.isAlone {
		e.Println("Start no node until all have printed this plan. " +
			"It depends on the flags, the cluster id and the release.")
		for _, setting := range r.listFileSettings() {
			e.Printf("It also depends on %s.\n", setting)
		}
	}
	e.Println("No records expire for now. Once the consumers have caught up, give the topics their retention back:")
	e.Println("  weir restore -b HOST:PORT --finish --execute")
}
