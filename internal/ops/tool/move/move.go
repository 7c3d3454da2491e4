// Package move is weir move. The work is done by admin/move.
package move

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Start shows the plan for a request, and runs it.
func Start(ctx context.Context, s *short.Session, r move.Request, wait bool) error {
	if err := checkExists(ctx, s, r.Topic, r.Partitions...); err != nil {
		return err
	}
	plan, err := move.Propose(ctx, s.Client, r)
	if err != nil {
		return err
	}
	if plan.Empty() {
		return endInPlace(ctx, s, plan, "Nothing to move. "+strings.Join(plan.Notes, " "))
	}
	if err := s.Print(tabulatePlan(s, plan)); err != nil {
		return err
	}
	s.Errorf("%s to copy, %s.", cli.Size(plan.Copied()), plan.DescribePace())
	for _, note := range plan.Notes {
		s.Errorf("%s", note)
	}
	count := cli.Count(len(plan.Moves)+len(plan.DirMoves), "move")
	if err := s.ConfirmReview(ctx, plan.Warnings, "start "+count); err != nil {
		return err
	}
	if !wait {
		if err := plan.Start(ctx, s.Client); err != nil {
			return err
		}
		s.Reportf("Started %s. weir move wait shows the progress, and on Apache Kafka removes the throttle.", count)
		return nil
	}
	err = plan.Run(ctx, s.Client, showProgress(s.Env))
	s.Status("")
	if errors.Is(err, context.Canceled) {
		s.Errorf("Interrupted. The running moves are taken back, and their throttles removed.")
	}
	if err == nil {
		s.Reportf("Finished %s.", count)
	}
	return err
}

// endInPlace ends a command that has nothing to move. It may repeat one that was killed, and has left throttles.
func endInPlace(ctx context.Context, s *short.Session, plan move.Plan, text string) error {
	if !s.DryRun {
		if err := move.Tidy(ctx, s.Client); err != nil && !client.IsUnauthorized(err) {
			return err
		}
	}
	s.Reportf("%s", text)
	return s.PrintData(tabulatePlan(s, plan))
}

func checkExists(ctx context.Context, s *short.Session, topic string, partitions ...int32) error {
	t, err := short.FindTopic(ctx, s.Client, topic)
	if err != nil {
		return err
	}
	_, err = t.SelectPartitions(partitions)
	return err
}

// Lead makes a broker the leader of a partition.
func Lead(ctx context.Context, s *short.Session, p client.Partition, broker int32) error {
	if err := checkExists(ctx, s, p.Topic, p.Partition); err != nil {
		return err
	}
	plan, err := move.ProposeLeader(ctx, s.Client, p, broker)
	if err != nil {
		return err
	}
	if plan.Empty() {
		return endInPlace(ctx, s, plan, fmt.Sprintf("Broker %d leads %s already.", broker, p))
	}
	if err := s.Print(tabulatePlan(s, plan)); err != nil {
		return err
	}
	if s.DryRun {
		return s.EndDryRun()
	}
	if err := plan.Start(ctx, s.Client); err != nil {
		return err
	}
	s.Reportf("Broker %d leads %s, and is its preferred leader.", broker, p)
	return nil
}

// List prints the running moves.
func List(ctx context.Context, s *short.Session) error {
	if err := move.CheckRights(ctx, s.Client, client.OnCluster(kmsg.ACLOperationDescribe)); err != nil {
		return err
	}
	moves, err := listMoves(ctx, s)
	if err != nil {
		return err
	}
	return printMoves(s, moves)
}

func listMoves(ctx context.Context, s *short.Session) ([]move.Running, error) {
	l, err := move.List(ctx, s.Client)
	if gaps := l.ExplainGaps(); gaps != "" {
		s.Hint("%s", gaps)
	}
	return l.Moves, err
}

// Wait returns when no move runs.
func Wait(ctx context.Context, s *short.Session) error {
	if err := move.CheckRights(ctx, s.Client, client.OnCluster(kmsg.ACLOperationDescribe)); err != nil {
		return err
	}
	err := move.Wait(ctx, s.Client, showProgress(s.Env))
	s.Status("")
	if err != nil {
		return err
	}
	return printMoves(s, nil)
}

// Throttle changes the throttle of all running moves.
func Throttle(ctx context.Context, s *short.Session, rate int64) error {
	change, err := move.ProposeRate(ctx, s.Client, rate)
	if err != nil {
		return err
	}
	if err := printMoves(s, change.Moves); err != nil {
		return err
	}
	if err := s.ConfirmReview(ctx, change.Warnings, "change the throttle"); err != nil {
		return err
	}
	if err := change.Apply(ctx, s.Client); err != nil {
		return err
	}
	s.Reportf("The throttle is %s/s per broker until the moves end.", cli.Size(rate))
	if slices.ContainsFunc(change.Moves, func(m move.Running) bool { return m.StartedBy == "" }) {
		s.Hint("on Apache Kafka, run weir move wait to remove it at the end")
	}
	return nil
}

// Selection names the moves of some partitions, of a topic, or with neither all moves.
type Selection struct {
	Partitions []client.Partition
	Topic      string
}

// Cancel takes moves back.
func Cancel(ctx context.Context, s *short.Session, which Selection) error {
	if err := move.CheckRights(ctx, s.Client, client.OnCluster(kmsg.ACLOperationAlter)); err != nil {
		return err
	}
	moves, err := listMoves(ctx, s)
	if err != nil {
		return err
	}
	moves = slices.DeleteFunc(moves, func(m move.Running) bool {
		return which.Topic != "" && m.Topic != which.Topic ||
			which.Partitions != nil && !slices.Contains(which.Partitions, m.Partition)
	})
	for _, p := range which.Partitions {
		if !slices.ContainsFunc(moves, func(m move.Running) bool { return m.Partition == p }) {
			return cli.Failf("%s is not moving, so nothing was cancelled; weir move list shows the moves", p)
		}
	}
	if len(moves) == 0 && which.Topic != "" {
		return cli.Failf("no partition of %q is moving; weir move list shows the moves", which.Topic)
	}
	if err := printMoves(s, moves); err != nil {
		return err
	}
	warnings, err := move.ReviewCancel(ctx, s.Client, moves)
	if err != nil {
		return err
	}
	count := cli.Count(len(moves), "move")
	if err := s.ConfirmReview(ctx, warnings, "cancel "+count); err != nil {
		return err
	}
	if err := move.Cancel(ctx, s.Client, moves); err != nil || len(moves) == 0 {
		return err
	}
	s.Reportf("Cancelled %s.", count)
	if slices.ContainsFunc(moves, func(m move.Running) bool { return m.StartedBy == "" && m.Rate > 0 }) {
		s.Hint("throttles that another tool has set stay; weir doctor shows how to remove them")
	}
	return nil
}
