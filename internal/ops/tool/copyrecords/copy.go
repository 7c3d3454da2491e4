// Package copyrecords is weir copy. Package copying does the work.
package copyrecords

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/copying"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/filter"
	"weir/internal/ops/admin/keyed"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Options are those of a copy, with its topics and its filter as the user has typed them.
type Options struct {
	copying.Options
	FromName   string
	ToName     string // "" sends the records back
	ToProfile  string // "" for the source's cluster
	FilterText string
	Decoding   func(flag string) string // the values of decode.Flags
}

// Run previews a copy, and runs it.
func Run(ctx context.Context, s *short.Session, o Options) error {
	var err error
	o.Source, o.Notify = s.Client, s.Hint
	o.Target, err = connectToTarget(ctx, s, o.ToProfile)
	if err != nil {
		return err
	}
	if o.Target != o.Source {
		defer o.Target.Close()
	}
	if err := o.resolve(ctx); err != nil {
		return err
	}
	plan, err := copying.NewPlan(ctx, o.Options)
	if err != nil {
		return explain(err)
	}
	s.ShowPreview(plan.Preview)
	if plan.CountOffsets() == 0 {
		s.Reportf("There is nothing to copy.")
		return printResult(s, plan, copying.Progress{})
	}
	verb := "Copying"
	if plan.IsResumed {
		verb = "Resuming the copy with"
	}
	records := "up to " + cli.Count(plan.CountOffsets(), "record")
	s.Errorf("%s %s of %s. The progress is kept in group %s.", verb, records, o.FromName, plan.Name)
	if err := s.ConfirmIfWarned(ctx, "copy %s", records); err != nil {
		return err
	}
	return runPlan(ctx, s, plan)
}

func runPlan(ctx context.Context, s *short.Session, plan *copying.Plan) error {
	started, show := time.Now(), short.NewProgressPrinter(s.Env)
	done, err := plan.Run(ctx, func(p copying.Progress) {
		if elapsed := time.Since(started); elapsed > time.Second {
			rate := float64(p.Records) / elapsed.Seconds()
			show(fmt.Sprintf("%s copied, %.0f a second, up to %d left", cli.Count(p.Records, "record"), rate, p.Left))
		}
	})
	s.Status("")
	if done.Undecoded > 0 {
		s.Hint("the filter could not decode %s, and left them out", cli.Count(done.Undecoded, "record"))
	}
	if done.Repeats > 0 {
		s.Hint("left out %s whose original had already gone back", cli.Count(done.Repeats, "dead letter"))
	}
	if done.LeftOut > 0 && err == nil {
		records := cli.Count(done.LeftOut, "record")
		err = cli.Failf("%s could not be sent back, and stayed in %s", records, plan.From.Name)
	}
	s.Reportf("Copied %s.", cli.Count(done.Records, "record"))
	if err != nil && done.Left > 0 {
		s.Hint("up to %s are left; the same command continues there", cli.Count(done.Left, "record"))
	}
	if errors.Is(err, context.Canceled) {
		err = cli.Failf("the copy was interrupted")
	}
	return errors.Join(explain(err), printResult(s, plan, done))
}

func printResult(s *short.Session, plan *copying.Plan, done copying.Progress) error {
	table := cli.Table{Columns: []string{"group", "copied", "left"}}
	table.Add(plan.Name, done.Records, done.Left)
	return s.PrintData(table)
}

func (o *Options) resolve(ctx context.Context) (err error) {
	o.Filter, err = filter.Parse(o.FilterText)
	if err != nil {
		return cli.Misusef("--filter: %v", err)
	}
	decoder, err := decode.FromFlags(o.Decoding, o.Source.Props)
	if err != nil {
		return cli.Misuse(err.Error())
	}
	o.Decoder = decoder.WithCluster(o.Source)
	o.From, err = short.FindTopic(ctx, o.Source, o.FromName)
	if err != nil || o.ToName == "" {
		return err
	}
	var to admin.Topic
	to, err = short.FindTopic(ctx, o.Target, o.ToName)
	o.To = &to
	return err
}

// connectToTarget returns the session's own client unless a profile is named.
func connectToTarget(ctx context.Context, s *short.Session, profile string) (*client.Client, error) {
	if profile == "" {
		return s.Client, nil
	}
	cluster, err := client.FindCluster(s.Env, cli.ClusterFlags{Profile: profile})
	if err != nil {
		return nil, err
	}
	target, err := client.Connect(client.Options{
		Bootstrap: cluster.Bootstrap, Config: cluster.Config, Name: s.ClientID(), Env: s.Env,
	})
	if err != nil {
		return nil, err
	}
	if err := checkDifferent(ctx, s.Client, target); err != nil {
		target.Close()
		return nil, err
	}
	return target, nil
}

// checkDifferent refuses two profiles of one cluster, whose copy would lack the transactions and their warnings.
func checkDifferent(ctx context.Context, source, target *client.Client) error {
	from, err := source.Cluster(ctx, "describeCluster", false)
	if err != nil {
		return err
	}
	to, err := target.Cluster(ctx, "describeCluster", false)
	if err == nil && from.ClusterID == to.ClusterID {
		return cli.Failf("--to-profile names the cluster of the source; leave it out")
	}
	return err
}

func explain(err error) error {
	_, isUnknown := errors.AsType[*keyed.UnknownError](err)
	if !isUnknown && !errors.Is(err, copying.ErrUnknownHash) {
		return err
	}
	hint := "name the hash of the target's producers with --partitioner (" + strings.Join(keyed.Names(), ", ") +
		"), or use --keep-partitions"
	return &cli.Failure{Code: 1, Text: err.Error(), Hint: hint}
}
