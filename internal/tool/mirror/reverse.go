package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/mirror"
	"weir/internal/mirror/cutover"
	"weir/internal/mirror/survey"
	"weir/internal/storage/salvage"
	"weir/internal/tool/internal/short"
)

// reverse runs on the old source. It drops nothing before the brokers have reached the new one.
func (s *session) reverse(ctx context.Context) error {
	remote, err := s.readRemote(ctx)
	if err != nil {
		return err
	}
	link, err := s.reverseLink(remote)
	if err != nil {
		return err
	}
	plan := cutover.PlanReverse(s.view, remote, link.Name, link.SelectsTopic)
	if err := s.checkPlan(plan, remote); err != nil {
		return err
	}
	if !s.o.Execute {
		return s.previewReverse(ctx, &link, plan)
	}
	if err := s.open(ctx, link); err != nil {
		return err
	}
	report, err := s.drive(ctx, cutover.Options{Goal: cutover.Reverse, Plan: plan})
	table := cli.Table{Columns: []string{"topic", "partition", "dropped", "broker", "keptIn"}}
	for _, t := range report.Topics {
		for _, p := range t.Partitions {
			table.Add(t.Name, p.Partition, p.Dropped, short.Number(p.Leader), optional(p.DroppedPath))
		}
	}
	if err := short.Failures(s.Print(table), s.explain(report, err)); err != nil {
		return err
	}
	s.Reportf("\nReversed %s: link %s now mirrors from %s.", short.Count(len(plan), "topic"), link.Name, link.Bootstrap)
	s.Reportf("weir dump-log reads the dropped records, which are deleted after %d days.", salvage.Retention/(24*time.Hour))
	return nil
}

// readRemote reads where the other cluster's mirrors have ended.
func (s *session) readRemote(ctx context.Context) (*survey.View, error) {
	const prefix = "the cluster at --source-bootstrap-server: "
	c, err := client.Connect(client.Options{Bootstrap: *s.o.Source, Config: *cmp.Or(s.o.SourceConfig, new("")), Name: s.ClientID()})
	if err != nil {
		return nil, cli.Wrap(prefix, err)
	}
	defer c.Close()
	remote, err := admin.MirrorReader(c, cutoverWait).Read(ctx)
	switch {
	case errors.Is(err, survey.ErrUnsupported):
		return nil, errors.New(prefix + "it cannot mirror, so it has not taken topics over from this one")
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
			link.Topics, link.ExcludeTopics, link.Groups, link.ExcludeGroups = theirs.Topics, theirs.ExcludeTopics, theirs.Groups, theirs.ExcludeGroups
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
	var refusals []string
	for _, r := range plan {
		if r.Refusal != "" {
			refusals = append(refusals, r.Topic+": "+r.Refusal)
		}
	}
	if s.warnOfFirst(refusals); refusals != nil {
		return withHint(fmt.Errorf("%s cannot be reversed, and nothing was changed", short.Count(len(refusals), "topic")),
			"--topics or --exclude-topics leaves them out")
	}
	return nil
}

func (s *session) previewReverse(ctx context.Context, link *mirror.Link, plan []cutover.Reversal) error {
	table := cli.Table{Columns: []string{"topic", "partition", "cut", "end", "dropped"}}
	var total int64
	var failure error
	for _, r := range plan {
		if r.Begun && r.Next.State != mirror.Truncating {
			continue
		}
		var partitions []admin.Partition
		for _, p := range s.view.Topic(r.Topic).Partitions {
			partitions = append(partitions, admin.Partition{Topic: r.Topic, ID: p.ID, Leader: p.Leader})
		}
		ends := admin.LeaderOffsets(ctx, s.Client, partitions, admin.HighWatermark)
		for i, start := range r.Next.Starts {
			end, dropped := ends[int32(i)], int64(-1)
			if end.Err == nil {
				dropped = max(0, end.At-start.Offset)
				total += dropped
			} else if failure == nil {
				failure = fmt.Errorf("the end of %s-%d is unknown: %w", r.Topic, i, end.Err)
			}
			table.Add(r.Topic, i, start.Offset, short.Number(end.At), short.Number(dropped))
		}
	}
	if err := s.Print(table); err != nil {
		return err
	}
	s.Reportf("\n%s here will refuse producers and mirror from %s.", short.Count(len(plan), "topic"), link.Bootstrap)
	s.printSelection(link)
	s.Reportf("To be dropped: %s that the other cluster never got, and any that are written until then.", short.Count(total, "record"))
	s.Reportf("Each replica keeps them for %d days in a folder TOPIC-PARTITION.ID-stray of its log directory.", salvage.Retention/(24*time.Hour))
	s.isPreview("reverse")
	return failure
}
