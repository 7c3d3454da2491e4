package mirror

import (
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
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

// contactAdvice says what to check when the brokers cannot use the source.
func (s *session) contactAdvice() string {
	const connects = "it is the brokers that connect to --source-bootstrap-server, with the settings in --source-command-config"
	switch s.view.Links[s.o.Name].Problem.Cause {
	case mirror.SameCluster:
		return "--bootstrap-server and --source-bootstrap-server must name two clusters with different cluster ids"
	case mirror.Unreachable:
		return connects + "; a listener disconnects them if security.protocol is not its own"
	default:
		return connects
	}
}

// emptyLinkAdvice names the likely mistake of a link that mirrors nothing, or returns "".
func (s *session) emptyLinkAdvice(link *mirror.Link, status mirror.LinkStatus) string {
	if len(s.view.Mirrors(link.Name)) > 0 {
		return ""
	}
	own := func(t survey.Topic) bool { return t.Mirror.Writable() && link.MatchesTopic(t.Name) }
	switch {
	case slices.ContainsFunc(s.view.Topics, own):
		return "this cluster has such topics itself; if it is the source, --delete the link and swap the addresses: " +
			"--bootstrap-server names the cluster that gets the copies"
	case status.Matched == 0 && strings.Count(link.Topics, "*") > strings.Count(link.Topics, ".*"):
		return "a pattern is a regular expression, in which .* stands for any text; --alter --topics changes it"
	}
	return ""
}

// selectionNotes returns, as clauses, where a link does not do what its patterns suggest.
func selectionNotes(link *mirror.Link, topics []survey.Topic) (notes []string) {
	var unselected []string
	for _, t := range topics {
		if t.Name != "" && !t.Mirror.Writable() && link.Err == nil && !link.SelectsTopic(t.Name) {
			unselected = append(unselected, t.Name)
		}
	}
	if unselected != nil {
		notes = append(notes, fmt.Sprintf("the link goes on copying %s that it no longer selects, such as %s; end or delete a mirror to stop that",
			cli.Count(len(unselected), "topic"), unselected[0]))
	}
	if link.Closed && countActive(topics) > 0 {
		notes = append(notes, "a promotion or failover has closed the link, so it copies no new topics and no ACLs")
	}
	if link.ACLs != "" && !strings.Contains(link.ACLs, ":") && !link.SelectsPrincipal("User:a") {
		notes = append(notes, "the pattern of --acls lacks a type; a principal is written like User:app")
	}
	return notes
}

// missingNotes returns, as clauses, what the operator probably expects a link to copy, although it does not.
func (s *session) missingNotes(link *mirror.Link) []string {
	if link.Err != nil || link.Closed {
		return nil
	}
	for name := range strings.SplitSeq(strings.ReplaceAll(link.Topics, `\.`, "."), "|") {
		if !strings.ContainsAny(name, `*+?()[]{}^$\`) && link.SelectsTopic(name) && s.view.Topic(name) == nil {
			return []string{"the link has not copied a topic named " + name +
				"; the source may not have it yet, or may hide it for lack of rights"}
		}
	}
	return nil
}

// noteUnprotected cannot tell what the source protects, because the command does not connect to it.
func (s *session) noteUnprotected(ctx context.Context, topics []survey.Topic) {
	const note, timeout = "Note: a link copies neither protections nor rules for topics", 2 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	current, err := admin.ReadPolicy(ctx, s.Client)
	if err != nil {
		s.Reportf("%s, and those of this cluster cannot be read: %v", note, err)
		return
	}
	var names []string
	for _, t := range topics {
		if t.Name != "" && t.Name != config.RegistryTopic && !current.Protects(t.Name) {
			names = append(names, t.Name)
		}
	}
	if len(names) > 0 {
		s.Reportf("%s. Unprotected here: %s. If the source protects them, run weir topic protect here too.",
			note, cli.Some(names))
	}
}

// checkDirection refuses a reversal on the cluster that has the mirrors.
func (s *session) checkDirection(remote *survey.View) error {
	mirrors := func(v *survey.View, source string) bool {
		return slices.ContainsFunc(v.Topics, func(t survey.Topic) bool { return t.Mirror != nil && t.Mirror.SourceClusterID == source })
	}
	if mirrors(remote, s.view.ClusterID) || !mirrors(s.view, remote.ClusterID) {
		return nil
	}
	return withHint(errors.New("this cluster has mirrored the other one, so it cannot be reversed"), endedAdvice)
}

// endedAdvice names both ways to mirror again after a takeover. Each truncates one cluster, so the operator has to choose.
const endedAdvice = "where are the clients? If they stayed on the source, as in a rehearsal, run --rejoin on this cluster; " +
	"if they have moved here, run --reverse on the old source"

// directionAdvice names the right command for an operator who is about to truncate the live cluster.
func (s *session) directionAdvice() string {
	if s.o.Action == Rejoin {
		return "where are the clients? If they have moved to this cluster, run --reverse on the old source instead"
	}
	return "where are the clients? If they stayed on this cluster, as in a rehearsal, run --rejoin on the other one instead"
}

// warnOfSkippedInputs names the topics that the groups' offsets may have been ahead of when the command began.
func (s *session) warnOfSkippedInputs(report cutover.Report) {
	for _, reported := range report.Topics {
		switch t := s.view.Topic(reported.Name); {
		case t == nil || t.Mirror == nil:
		case t.Mirror.State == mirror.Paused || survey.Summarize(*t).Stopped > 0:
			s.Reportf("%s was paused or had stopped. An application that writes to it may skip inputs; reset its group to a time before its last record.", t)
		case t.Mirror.Starts != nil && !t.Mirror.Writable() && s.view.Links[s.o.Name].Recovered[t.ID] != t.Mirror.SinceMs:
			s.Reportf("%s was reversed or rejoined at %s, and is not known to have caught up with the groups' offsets since. "+
				"An application that writes to it may skip inputs; reset its group to a time before its last record.",
				t, time.UnixMilli(t.Mirror.SinceMs).UTC().Format(time.RFC3339))
		}
	}
}
