package liverestore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/addon/backup/serve"
	"weir/internal/common/config"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/backupcli"
)

func (s *session) execute(ctx context.Context) error {
	listener, o, err := s.listen(ctx)
	if err != nil {
		return err
	}
	gaps := &gapList{allowed: s.o.AllowGaps, lines: map[string][]string{}}
	o.OnGap = gaps.add
	server := serve.New(o)
	serving, stop := context.WithCancelCause(ctx)
	var task sync.WaitGroup
	task.Go(func() { stop(server.Serve(serving, listener)) })
	err = s.runSteps(serving, server, o)
	stop(err)
	task.Wait()
	gaps.print(s.Env)
	if err != nil {
		return s.explainFailure(ctx, context.Cause(serving))
	}
	s.Printf("\nRestored %s from point %d.\n", cli.Count(len(s.plan.Topics), "topic"), s.point.Number)
	if !s.o.Until.IsZero() {
		s.Printf("The records from %s on were left out.\n", s.o.Until.UTC().Format(time.RFC3339Nano))
	}
	if !s.plan.IsBeside() {
		s.Println("Restart the idempotent and transactional producers of these topics that were running before: " +
			"they may get PRODUCER_FENCED here. Other topics are not affected.")
	}
	if len(s.plan.ListHeld()) > 0 {
		s.Printf("Retention is off, so that old records stay. "+
			"Once the consumers have caught up, run:\n  %s\n", s.formatFinish())
	}
	return nil
}

// runSteps deletes the link last, because the link tells the next run that work is left.
func (s *session) runSteps(ctx context.Context, server *serve.Server, o serve.Options) error {
	if err := s.openLink(ctx, o); err != nil {
		return err
	}
	if err := s.createTopics(ctx); err != nil {
		return err
	}
	if err := s.retry(ctx, func() error { return s.storeHolds(ctx) }); err != nil {
		return fmt.Errorf("the topics' retention cannot be stored: %w", err)
	}
	// A consumer that starts too early then finds a position. A share group's start needs its records.
	positions := s.plan.Groups
	consumers := slices.DeleteFunc(slices.Clone(positions), func(g backup.Group) bool { return g.Share })
	groups, err := s.setPositions(ctx, consumers)
	if err != nil {
		return err
	}
	if err := s.setRunningPositions(ctx, groups); err != nil {
		return err
	}
	positions = slices.DeleteFunc(slices.Clone(positions), isAmong(s.listRunningConsumers(groups)))
	s.restoreSchemas(ctx)
	if err := s.awaitRecords(ctx, server); err != nil {
		return err
	}
	server.Allow(restoreplan.Unbounded) // a new leader may still compare its last records
	groups, err = s.setPositions(ctx, positions)
	if err != nil {
		return err
	}
	s.reportGroups(groups)
	if err := s.checkStopped(ctx, groups); err != nil {
		s.refused = append(s.refused, err)
	}
	if err := s.endMirrors(ctx); err != nil {
		return err
	}
	if s.o.isWhole() {
		err = s.restoreSettings(ctx)
	} else {
		err = s.restoreProtections(ctx)
	}
	if err != nil {
		return err
	}
	return s.deleteLink(ctx)
}

// explainFailure removes a link that has no topics, and otherwise says how to go on.
func (s *session) explainFailure(ctx context.Context, err error) error {
	if errors.Is(err, errTakenOver) {
		return cli.Failf("%v", err)
	}
	if ctx.Err() != nil {
		err = errors.New("the restore was interrupted")
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readTimeout)
	defer cancel()
	isEmpty := false
	cleanupErr := s.await(ctx, func() (bool, error) {
		isEmpty = len(s.view.Mirrors(s.link)) == 0
		return true, nil
	})
	if isEmpty && s.view.State.Link(s.link) != nil {
		cleanupErr = s.deleteLink(ctx)
	}
	if isEmpty && cleanupErr == nil {
		s.Errorf("No topic was restored, and no link remains.")
	} else {
		s.Errorf("The restore is unfinished, and incomplete topics take no writes. The same command continues it; %s",
			s.explainAbandoning())
	}
	return cli.Wrap("", err)
}

// listPartial returns the link's topics that take no writes yet.
func (s *session) listPartial() (names []string) {
	for _, t := range s.view.Mirrors(s.link) {
		if !t.Mirror.Writable() {
			names = append(names, t.Name)
		}
	}
	return names
}

func (s *session) explainAbandoning() string {
	flags := s.o.Cluster.Flags()
	command := fmt.Sprintf("weir mirror %s --delete --name %s --execute", flags, s.link)
	partial := s.listPartial()
	if len(partial) > 0 {
		command = fmt.Sprintf("weir topic delete %s -- %s && %s", flags, strings.Join(partial, " "), command)
	}
	if slices.Contains(partial, config.RegistryTopic) { // which is protected while it is copied
		command = fmt.Sprintf("weir mirror %s --pause --name %s && %s", flags, s.link, command)
	}
	return "to abandon it, run: " + command
}

// gapList collects the damage that the server meets, which it may do twice after a failover.
type gapList struct {
	allowed bool
	mu      sync.Mutex
	lines   map[string][]string // by the first damaged object
}

func (l *gapList) add(t *backup.Topic, partition int32, gap *backup.Gap) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines[gap.Objects[0].Key] = backupcli.DescribeGap(t.Name, partition, gap)
	if l.allowed {
		return nil
	}
	return withHint(fmt.Errorf("the backup is damaged: %w", gap.Objects[0]),
		"weir backup verify lists all damage; add --allow-gaps to restore the rest")
}

func (l *gapList) print(e *cli.Env) {
	for _, key := range slices.Sorted(maps.Keys(l.lines)) {
		for _, line := range l.lines[key] {
			e.Println(line)
		}
	}
}
