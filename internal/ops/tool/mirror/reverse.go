package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/addon/mirror/cutover"
	"weir/internal/addon/mirror/survey"
	"weir/internal/common/config"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/storage/salvage"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/setting"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// reverse runs on the old source.
func (s *session) reverse(ctx context.Context) error {
	remote, err := s.readRemote(ctx, *s.o.Source)
	if err != nil {
		return err
	}
	if err := s.checkDirection(remote); err != nil {
		return err
	}
	link, err := s.reverseLink(remote)
	if err != nil {
		return err
	}
	plan, err := s.planReverse(&link, remote)
	if err != nil {
		return err
	}
	if err := s.checkPlan(plan, remote); err != nil {
		return err
	}
	if old := s.view.State.Link(link.Name); old != nil && !old.Closed { // it goes on copying what it did
		link.Topics = unitePatterns(old.Topics, link.Topics)
	}
	return s.truncateAndMirror(ctx, link, plan)
}

// unitePatterns returns a pattern for the names of both. Adding the same one again changes nothing.
func unitePatterns(old, added string) string {
	if old == ".*" || strings.HasSuffix("|"+old, "|"+added) {
		return old
	}
	return old + "|" + added
}

// truncateAndMirror previews a plan, or carries it out. It drops nothing before the brokers have reached the link's source.
func (s *session) truncateAndMirror(ctx context.Context, link mirror.Link, plan []cutover.Reversal) error {
	noun, verb := "reversal", "Reversed"
	if s.o.Action == Rejoin {
		noun, verb = "rejoin", "Rejoined"
	}
	if err := s.checkRefusals(plan); err != nil {
		return err
	}
	tails, err := s.readTails(ctx, plan)
	if !s.o.Execute {
		if len(tails) == 0 && err == nil {
			s.Reportf("The %s is complete: link %s mirrors %s from %s.",
				noun, link.Name, cli.Count(len(plan), "topic"), link.Bootstrap)
			return nil
		}
		return short.Failures(s.previewReverse(&link, len(plan), tails), err, s.checkTails(tails))
	}
	if err := cmp.Or(err, s.checkTails(tails)); err != nil {
		return err
	}
	s.warnOfDrops(tails)
	// Asking comes first, so that the check for writes is still fresh when the records are dropped.
	if err := s.ConfirmIfWarned(ctx, "drop them and %s", s.o.Action); err != nil {
		return err
	}
	if err := s.checkQuiet(ctx, plan); err != nil {
		return err
	}
	if err := s.storeLink(ctx, link); err != nil {
		return err
	}
	report, err := s.drive(ctx, cutover.Options{Goal: cutover.Reverse, Plan: plan, DropWithoutCopy: s.o.DropWithoutCopy})
	table := cli.Table{Columns: []string{"topic", "partition", "dropped", "broker", "keptIn"}}
	for _, t := range report.Topics {
		for _, p := range t.Partitions {
			table.Add(t.Name, p.Partition, p.Dropped, short.Number(p.Leader), optional(p.DroppedPath))
		}
	}
	if err := short.Failures(s.Print(table), s.explain(report, err)); err != nil {
		return err
	}
	s.Reportf("\n%s %s: link %s now mirrors from %s.", verb, cli.Count(len(plan), "topic"), link.Name, link.Bootstrap)
	s.Reportf("weir dump-log reads the dropped records, which are deleted after %d days.", salvage.Retention/(24*time.Hour))
	return nil
}

// readRemote reads the other cluster's topics and mirrors.
func (s *session) readRemote(ctx context.Context, bootstrap string) (*survey.View, error) {
	prefix := "the other cluster, at " + bootstrap + ": "
	c, err := client.Connect(client.Options{Bootstrap: bootstrap, Config: *cmp.Or(s.o.SourceConfig, new("")), Name: s.ClientID()})
	if err != nil {
		return nil, cli.Wrap(prefix, err)
	}
	defer c.Close()
	remote, err := admin.MirrorReader(c, cutoverWait).ReadSource(ctx)
	switch {
	case err != nil:
		return nil, cli.Wrap(prefix, err)
	case remote.ClusterID == s.view.ClusterID:
		return nil, errors.New(prefix + "it has this cluster's id")
	}
	return remote, nil
}

// reverseLink returns the link to store. A new one selects what the other cluster's link did.
func (s *session) reverseLink(remote *survey.View) (mirror.Link, error) {
	link := mirror.Link{Name: s.o.Name, Counter: 1, Groups: ".*"}
	for theirs := range remote.State.Links() {
		if theirs.SourceClusterID == s.view.ClusterID && (link.Topics == "" || theirs.Name == link.Name) {
			link.Topics, link.Groups, link.ExcludeGroups = theirs.Topics, theirs.Groups, theirs.ExcludeGroups
			_, link.ExcludeTopics = theirs.SplitExclusions()
		}
	}
	if old := s.view.State.Link(link.Name); old != nil {
		if old.SourceClusterID != "" && old.SourceClusterID != remote.ClusterID {
			return link, fmt.Errorf("link %s exists, and mirrors from another cluster; choose another name", link.Name)
		}
		link = old.Next()
	}
	link.SourceClusterID, link.Closed, link.Paused = remote.ClusterID, false, false
	if link.Topics == "" && s.o.Topics == nil {
		return link, withHint(errors.New("the other cluster has no link from this one"),
			"--bootstrap-server names the old source, and --source-bootstrap-server the cluster that took over; if its link was deleted, add --topics")
	}
	return link, s.applyFlags(&link)
}

func (s *session) checkPlan(plan []cutover.Reversal, remote *survey.View) error {
	if slices.ContainsFunc(remote.Topics, func(t survey.Topic) bool { return t.Name == "" }) {
		s.Errorf("Some mirrors of the other cluster are left out, because this client may not describe them there.")
	}
	if len(plan) == 0 {
		return withHint(errors.New("the other cluster has mirrored none of the selected topics from this one"), "--create makes a link for other topics")
	}
	return nil
}

func (s *session) checkRefusals(plan []cutover.Reversal) error {
	var refusals []string
	for _, r := range plan {
		if r.Refusal != "" {
			refusals = append(refusals, r.Topic+": "+r.Refusal)
		}
	}
	if s.warnOfFirst(refusals); refusals != nil {
		return withHint(fmt.Errorf("%s cannot mirror from the other cluster, and nothing was changed",
			cli.Count(len(refusals), "topic")),
			"check that --bootstrap-server names the cluster that the clients do not use; --topics chooses among the topics")
	}
	return nil
}

// tail is what a reversal drops from one partition.
type tail struct {
	topic     string
	partition int
	cut, end  int64 // end is -1 if unknown
	// compacted logs with a tail are copied whole, because the cleaner may have removed older values for those in the tail.
	compacted  bool
	onlyRemote bool // no disk has its beginning, so it cannot be kept
	begun      bool // an earlier command has ordered the truncation
}

// readTails returns what it can, and the first failure.
func (s *session) readTails(ctx context.Context, plan []cutover.Reversal) ([]tail, error) {
	tails, failures := admin.TryEach(plan, func(r cutover.Reversal) ([]tail, error) { return s.readTailsOf(ctx, r) })
	return slices.Concat(tails...), cmp.Or(failures...)
}

func (s *session) readTailsOf(ctx context.Context, r cutover.Reversal) (tails []tail, failure error) {
	if r.Begun && r.Next.State != mirror.Truncating {
		return nil, nil
	}
	partitions := s.listPartitions(r.Topic)
	settings, err := setting.Read(ctx, s.Client, client.TopicResource(r.Topic))
	has := func(key, word string) bool {
		return slices.ContainsFunc(settings, func(x short.Setting) bool {
			return x.Name == key && x.Value != nil && strings.Contains(strings.ToLower(*x.Value), word)
		})
	}
	ends := admin.LeaderOffsets(ctx, s.Client, partitions, admin.HighWatermark)
	var starts, localStarts map[int32]admin.Offset
	if has(config.TieredKey, "true") {
		starts = admin.LeaderOffsets(ctx, s.Client, partitions, admin.LogStart)
		localStarts = admin.LeaderOffsets(ctx, s.Client, partitions, admin.LocalLogStart)
	}
	for i, cut := range r.Next.Starts {
		id := int32(i)
		err := cmp.Or(err, ends[id].Err, starts[id].Err, localStarts[id].Err)
		if err != nil && failure == nil && !r.Begun {
			failure = fmt.Errorf("what %s-%d would drop is unknown: %w", r.Topic, i, err)
		}
		tails = append(tails, tail{r.Topic, i, cut.Offset, ends[id].At, has("cleanup.policy", "compact"),
			localStarts[id].At > max(cut.Offset, starts[id].At), r.Begun})
	}
	return tails, failure
}

// checkTails refuses before anything changes what the brokers would refuse afterwards.
func (s *session) checkTails(tails []tail) error {
	i := slices.IndexFunc(tails, func(t tail) bool { return t.onlyRemote })
	if i < 0 || s.o.DropWithoutCopy {
		return nil
	}
	return withHint(fmt.Errorf("some records of %s-%d from offset %d on are only in remote storage, so they cannot be kept aside",
		tails[i].topic, tails[i].partition, tails[i].cut), "save them with weir consume if they are needed, then add --drop-without-copy")
}

func (s *session) previewReverse(link *mirror.Link, topics int, tails []tail) error {
	table := cli.Table{Columns: []string{"topic", "partition", "cut", "end", "dropped", "note"}}
	var total int64
	for _, t := range tails {
		dropped, note := max(0, t.end-t.cut), ""
		switch total += dropped; {
		case t.end < 0:
			dropped = -1
		case t.onlyRemote:
			note = "cannot be kept: only in remote storage"
		case t.compacted && dropped > 0:
			note = "compacted: emptied and copied whole"
		}
		table.Add(t.topic, t.partition, t.cut, short.Number(t.end), short.Number(dropped), optional(note))
	}
	if err := s.Print(table); err != nil {
		return err
	}
	s.Reportf("\n%s here will refuse producers and mirror from %s.", cli.Count(topics, "topic"), link.Bootstrap)
	s.printSelection(link)
	s.Reportf("To be dropped: %s that only this cluster has, and any that are written until then.",
		cli.Count(total, "record"))
	s.Reportf("Each replica keeps them for %d days in a folder TOPIC-PARTITION.ID-stray of its log directory.", salvage.Retention/(24*time.Hour))
	s.warnOfDrops(tails)
	s.Hint("%s", s.directionAdvice())
	s.announcePreview(string(s.o.Action))
	return nil
}
