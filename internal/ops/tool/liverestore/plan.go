package liverestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/addon/mirror/survey"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/backupcli"
)

type target = restoreplan.Topic

const (
	anotherCopyHint = "restore a topic under another name with --topic NAME --as NEW"
	takenNameHint   = anotherCopyHint + ", or leave it out with --exclude"
)

// findCopy returns the cluster's topic if a restore of this point has created it for the target.
func (s *session) findCopy(t target) *survey.Topic {
	found := s.view.Topic(t.Name)
	if found == nil || found.Mirror == nil {
		return nil
	}
	m := found.Mirror
	isSame := m.SourceID == t.Source.ID && m.SourceClusterID == s.source
	if !isSame || (m.Link != s.link && !m.Writable()) {
		return nil
	}
	return found
}

// isComplete reports whether an earlier run has done everything.
func (s *session) isComplete() bool {
	lacksTopic := slices.ContainsFunc(s.plan.Topics, func(t target) bool { return s.findCopy(t) == nil })
	hasRun := !s.o.isWhole() || len(s.view.Mirrors(s.link)) > 0
	return hasRun && !lacksTopic && s.view.State.Link(s.link) == nil
}

func (s *session) restore(ctx context.Context) (err error) {
	place := backupcli.Place{URL: s.o.From, StoreConfig: s.o.StoreConfig}
	s.repository, err = backupcli.Open(ctx, s.Env, s.o.FS, place)
	if err != nil {
		return err
	}
	if err := s.readCluster(ctx); err != nil {
		return err
	}
	if err := s.choosePoint(ctx); err != nil {
		return err
	}
	if err := s.planTargets(ctx); err != nil {
		return err
	}
	if err := s.checkCuts(); err != nil {
		return err
	}
	if len(s.plan.Topics) == 0 && !s.o.isWhole() {
		return s.completeSchemas(ctx)
	}
	if s.isComplete() {
		return s.repeat(ctx)
	}
	if err := s.checkUnused(ctx); err != nil {
		return err
	}
	if err := s.checkNames(ctx); err != nil {
		return err
	}
	if s.view.State.Link(s.link) == nil { // an unfinished restore must be able to end
		if err := s.checkUntrimmed(ctx); err != nil {
			return err
		}
	}
	obstacles, err := s.preview(ctx)
	if err != nil {
		return err
	}
	if !s.o.Execute {
		for _, obstacle := range obstacles {
			s.Printf("Warning: --execute would refuse, because %v.\n", obstacle)
		}
		s.Printf("\nThis is a preview, and nothing was changed. Add --execute to restore.\n")
		return nil
	}
	if len(obstacles) > 0 {
		return cli.Failf("nothing was changed, because %v", errors.Join(obstacles...))
	}
	if err := s.ConfirmIfWarned(ctx, "restore"); err != nil {
		return err
	}
	return s.execute(ctx)
}

// repeat gives groups the positions that an earlier run could not set.
func (s *session) repeat(ctx context.Context) error {
	s.Printf("These topics were restored from point %d before, so no records are copied, and any gaps remain. "+
		"For another copy or point, give --as a new name.\n", s.point.Number)
	settable, err := s.previewPositions(ctx)
	if err != nil {
		return err
	}
	if !s.o.isWhole() {
		s.reportSchemas(ctx)
	}
	if s.o.Execute {
		err = s.complete(ctx, settable)
	} else {
		s.Println("This is a preview. With --execute, groups get the positions that they lack.")
	}
	if err != nil || s.o.isWhole() {
		return err
	}
	return s.checkUntrimmed(ctx)
}

// complete adds to the topics of an earlier restore the holds, positions and schemas that they lack.
func (s *session) complete(ctx context.Context, groups []backup.Group) error {
	if err := s.ConfirmIfWarned(ctx, "complete the restore"); err != nil {
		return err
	}
	if err := s.retry(ctx, func() error { return s.storeHolds(ctx) }); err != nil {
		return err
	}
	states, err := s.setPositions(ctx, groups)
	s.reportGroups(states)
	if err == nil {
		s.restoreSchemas(ctx)
	}
	return err
}

// checkUntrimmed keeps a command from counting an earlier copy as restored although its records are gone.
func (s *session) checkUntrimmed(ctx context.Context) error {
	restored := group.Offsets{}
	for _, t := range s.plan.Topics {
		if s.findCopy(t) == nil {
			continue
		}
		for _, l := range t.Source.Logs {
			restored[client.Partition{Topic: t.Name, Partition: l.Partition}] = l.Start
		}
	}
	if len(restored) == 0 {
		return nil
	}
	partitions := group.Sorted(restored)
	starts, err := group.Known(ctx, s.client, partitions, group.Earliest)
	if err != nil {
		return err
	}
	trimmed := slices.DeleteFunc(partitions, func(p client.Partition) bool { return starts[p] <= restored[p] })
	if len(trimmed) == 0 {
		return nil
	}
	err = fmt.Errorf("restored records have since been deleted from %s, and a restore never overwrites a topic",
		cli.Some(trimmed))
	return withHint(err,
		"if the deletion was intended, as with retention, leave that topic out; otherwise "+anotherCopyHint)
}

func (s *session) planTargets(ctx context.Context) error {
	topics, err := backupcli.SelectTopics(s.point, s.o.Topics, s.o.Exclude)
	if err != nil {
		return err
	}
	var targets []target
	for _, t := range topics {
		name := cmp.Or(s.o.As, t.Name)
		isBeside := name != t.Name && s.view.Topic(t.Name) != nil
		targets = append(targets, target{Name: name, Source: t, IsBeside: isBeside})
	}
	var cluster restoreplan.Cluster
	err = s.retry(ctx, func() (err error) {
		cluster, err = s.readDefaults(ctx)
		return err
	})
	if err != nil {
		return err
	}
	// A broker that is down for the moment still gets its replicas.
	described, err := s.client.Cluster(ctx, "describeCluster", true)
	if err != nil {
		return err
	}
	cluster.Brokers = len(described.Brokers)
	s.wantsAllSchemas = slices.ContainsFunc(targets, target.IsRegistry)
	s.plan = s.past.Plan(s.planRegistry(targets), cluster, time.Now())
	if err := s.plan.ExcludeGroups(s.o.ExcludeGroups); err != nil {
		return cli.Failf("--exclude-group: %v", err)
	}
	if s.o.NoGroups {
		s.plan.Groups = nil
		s.plan.Notes = append(s.plan.Notes, "With --no-groups, no group gets a position.")
	}
	return nil
}

// checkUnused keeps a forgotten --topic from bringing deleted topics and revoked rights back.
func (s *session) checkUnused(ctx context.Context) error {
	if !s.o.isWhole() || s.o.Force || s.view.State.Link(s.link) != nil {
		return nil
	}
	sign, err := s.findSignOfUse(ctx)
	if sign == "" || err != nil {
		return err
	}
	return withHint(fmt.Errorf("without --topic everything is restored, also settings and ACLs, "+
		"but this cluster does not look new: %s", sign),
		"name the topics with --topic; if you do want everything, add --force, and --exclude the topics that exist")
}

func (s *session) findSignOfUse(ctx context.Context) (string, error) {
	for _, t := range s.view.Topics {
		if !mirror.IsInternal(t.Name) {
			return "it has the topic " + t.String(), nil
		}
	}
	if len(s.point.ACLs) == 0 {
		return "", nil
	}
	existing, err := admin.AllACLs(ctx, s.client)
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return "", nil
	case len(existing) > 0:
		return "it has ACLs", err
	case s.view.ClusterID == s.point.ClusterID:
		return "it has the id of the cluster that was backed up", err
	}
	return "", err
}

// checkNames refuses names that are taken, and a command that would leave a part of an unfinished restore out.
func (s *session) checkNames(ctx context.Context) error {
	var taken []string
	planned := map[string]bool{}
	for _, t := range s.plan.Topics {
		planned[t.Name] = true
		found := s.view.Topic(t.Name)
		if found == nil || s.findCopy(t) != nil {
			continue
		}
		if !found.Mirror.Writable() && isRestored(*found) {
			return cli.Failf("topic %s belongs to an unfinished restore with another --topic or --as; "+
				"repeat that command, or delete the topic and the mirror link %s", t.Name, found.Mirror.Link)
		}
		if isRestored(*found) {
			// That point may have expired, so do not suggest deleting what could be the last copy.
			return withHint(fmt.Errorf("a restore never overwrites a topic, and %s is from an earlier restore", t.Name),
				takenNameHint)
		}
		taken = append(taken, t.Name)
	}
	if len(taken) > 0 {
		return s.explainTaken(ctx, taken)
	}
	for _, name := range s.listPartial() {
		if name != "" && !planned[name] {
			return cli.Failf("the unfinished restore includes topic %s; to leave it out, delete it first", name)
		}
	}
	return nil
}

// explainTaken says what a deletion of the topics would cost. Often a producer has created them again.
func (s *session) explainTaken(ctx context.Context, names []string) error {
	refusal := fmt.Errorf("a restore never overwrites a topic, and the cluster has %s", cli.Some(names))
	advice := `to keep both the old and the new ones, see "If a client has created the topic again"`
	if !s.o.Until.IsZero() { // those steps would append the bad records again
		advice = `to keep its later good ones, see "Undo a bad deployment"`
	}
	hint := takenNameHint + "; deleting it would lose its records, so " + advice + " in docs/operate/backup.md"
	count, err := s.countOffsets(ctx, names)
	switch {
	case err != nil:
		return withHint(fmt.Errorf("%w, whose records cannot be counted: %w", refusal, err), hint)
	case count > 0:
		return withHint(fmt.Errorf("%w, with up to %s", refusal, cli.Count(count, "record")), hint)
	}
	return withHint(fmt.Errorf("%w, without records", refusal), takenNameHint+
		"; if a client has created it again, stop that client, and delete the topic if it is still empty")
}

func (s *session) countOffsets(ctx context.Context, topics []string) (count int64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, reportWait)
	defer cancel()
	partitions := s.listPartitions(topics...)
	starts, startsErr := group.Known(ctx, s.client, partitions, group.Earliest)
	ends, endsErr := group.Known(ctx, s.client, partitions, group.Latest)
	for p, end := range ends {
		count += end - starts[p]
	}
	return count, cmp.Or(startsErr, endsErr)
}

func (s *session) listPartitions(topics ...string) []client.Partition {
	var partitions []client.Partition
	for _, name := range topics {
		for _, p := range s.view.Topic(name).Partitions {
			partitions = append(partitions, client.Partition{Topic: name, Partition: p.ID})
		}
	}
	return partitions
}

// preview prints the plan, and returns the reasons why it must not be carried out.
func (s *session) preview(ctx context.Context) (obstacles []error, _ error) {
	if err := s.plan.WarnOfExpiry(ctx, s.history, time.Now(), s.view.ClusterID); err != nil {
		return nil, err
	}
	if err := backupcli.PrintPlan(s.Session, s.repository, s.plan); err != nil {
		return nil, err
	}
	if !s.o.Execute {
		if err := backupcli.PrintMissing(ctx, s.Env, s.repository, s.plan); err != nil {
			return nil, err
		}
	}
	s.reportSchemas(ctx)
	groups, err := s.compareGroups(ctx, s.plan.Groups)
	if err != nil {
		return nil, err
	}
	s.previewGroups(groups)
	for _, t := range s.plan.Topics {
		s.warnOfWiderAccess(ctx, t)
	}
	shortage := s.previewSpace(ctx)
	obstacles = []error{backupcli.CheckFaults(s.plan, s.o.AllowGaps), s.checkStopped(ctx, groups), shortage}
	if s.o.Execute && errors.Join(obstacles...) == nil {
		obstacles = append(obstacles, s.checkTransactions(ctx, groups))
	}
	obstacles = slices.DeleteFunc(obstacles, func(err error) bool { return err == nil })
	if !s.plan.IsBeside() {
		s.Println("Keep the topics' producers and consumers stopped until the restore has ended.")
	}
	if s.o.isWhole() {
		return obstacles, s.previewSettings(ctx)
	}
	return obstacles, nil
}
