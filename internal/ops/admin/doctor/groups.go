package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
)

const (
	offsetsTopic = "__consumer_offsets"
	// watched is how long a group is observed: a little more than the five seconds between two automatic commits.
	watched = 6 * time.Second
	// surveyTimeout is for each of the two steps of a survey, and so is less than half of readTimeout.
	surveyTimeout = 8 * time.Second
)

// Group is a group of any kind.
type Group struct {
	*group.Status
	Before *group.Status // the reading before it was watched; nil if it was read only once

	TimesErr error // one reason why Times may be incomplete
}

func (g Group) String() string {
	if k := g.Kind(); k == group.ShareKind || k == group.StreamsKind {
		return fmt.Sprintf("%s group %s", k, escape.Name(g.ID))
	}
	return "group " + escape.Name(g.ID)
}

const stable = "Stable"

// owners returns the member that has each partition.
func owners(s *group.Status) map[client.Partition]*group.Member {
	out := map[client.Partition]*group.Member{}
	for i, m := range s.Members {
		for _, p := range m.Assigned {
			out[p] = &s.Members[i]
		}
	}
	return out
}

func describeMember(m group.Member) string {
	return fmt.Sprintf("member %s at %s", escape.Name(cmp.Or(m.Client, m.ID)), escape.Text(m.Host))
}

// groups reads all groups. Unless it is to be quick, it reads again those whose trouble may pass.
func (r *reader) groups(quick bool, read func(string, func(context.Context) error)) {
	if r.Topic(offsetsTopic) == nil || quick && !r.allServed() { // requests would wait for their timeouts
		return
	}
	down := slices.DeleteFunc(slices.Clone(r.Topic(offsetsTopic).Partitions), r.served)
	if len(down) > 0 {
		r.skip("some groups", errors.New("their coordinator is down"), r.missingReplicas(down)...)
	}
	var listed []group.Listed
	read("groups", func(ctx context.Context) (err error) {
		listed, err = r.listGroups(ctx)
		if len(down) > 0 && errors.Is(err, client.ErrCoordinatorOffline) {
			return nil // noted above, with the brokers that it waits for
		}
		return err
	})
	read("the use of groups without members", func(ctx context.Context) (err error) {
		listed, err = r.readGroupCrowds(ctx, listed)
		return err
	})
	read("groups", func(ctx context.Context) error { return r.surveyGroups(ctx, listed) })
	if !quick {
		read("the progress of groups", r.watchGroups)
	}
	read("the topics of groups", r.groupTopics)
	read("unread records", r.unreadRecords)
	read("the first unread records", r.measureSuspects)
}

func (c *Cluster) allServed() bool {
	all := !c.hasSilentBroker()
	c.EachPartition(func(_ Topic, p Partition) { all = all && c.served(p) })
	return all
}

func (c *Cluster) hasSilentBroker() bool {
	return slices.ContainsFunc(c.Brokers, func(b Broker) bool { return b.State == admin.Silent })
}

// listGroups returns the groups that read topics. A health check needs only those with members.
func (r *reader) listGroups(ctx context.Context) ([]group.Listed, error) {
	list := group.ListAvailable
	if !r.seeksSlowBrokers {
		list = group.ListRunning
	}
	listCtx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	listed, listErr := list(listCtx, r.Client)
	listed = slices.DeleteFunc(listed, func(g group.Listed) bool { return !g.Consumes() || g.State == "Dead" })
	return listed, listErr
}

func (r *reader) surveyGroups(ctx context.Context, listed []group.Listed) error {
	if len(listed) == 0 {
		return nil
	}
	// The starts come first, so that a group that keeps up is not seen below them.
	startsErr := r.logStarts(ctx)
	found, err := r.survey(ctx, listed)
	for _, s := range found {
		r.Groups = append(r.Groups, Group{Status: s})
	}
	return errors.Join(startsErr, err)
}

func (r *reader) survey(ctx context.Context, listed []group.Listed) ([]*group.Status, error) {
	return r.usable(listed, group.Survey(ctx, r.Client, listed, surveyTimeout))
}

// usable returns the groups whose members are known, and an error about all that is missing.
func (c *Cluster) usable(listed []group.Listed, found map[string]*group.Status) (out []*group.Status, _ error) {
	var failed failures
	for _, l := range listed {
		s := found[l.ID]
		err := cmp.Or(s.MembersErr, s.OffsetsErr)
		if errors.Is(err, kerr.UnsupportedVersion) || errors.Is(err, kerr.GroupIDNotFound) { // a feature that is off has its own finding
			continue
		}
		for p, at := range s.Positions {
			if slices.Contains(s.Unused, p.Topic) {
				delete(s.Positions, p)
				continue
			}
			if q := c.Partition(p.Topic, p.Partition); q != nil && c.served(*q) && (at.End < 0 || at.Offset < 0 && at.Retained < 0) {
				err = cmp.Or(err, s.LagErr)
			}
		}
		if err != nil && !client.HasMoved(err) && !errors.Is(err, group.ErrNoPartition) {
			failed.add(Group{Status: s}, err)
		}
		if s.MembersErr == nil {
			out = append(out, s)
		}
	}
	return out, failed.err()
}

func (r *reader) watchGroups(ctx context.Context) error {
	var suspects []group.Listed
	index := map[string]int{}
	for i, g := range r.Groups {
		if r.needsWatching(g.Status) {
			suspects, index[g.ID] = append(suspects, g.Listed), i
		}
	}
	if len(suspects) == 0 {
		return nil
	}
	clock.Sleep(ctx, clock.System{}, watched)
	found, err := r.survey(ctx, suspects)
	for _, s := range found {
		g := &r.Groups[index[s.ID]]
		g.Before, g.Status = g.Status, s
	}
	return err
}

func (c *Cluster) needsWatching(s *group.Status) bool {
	if _, isRestarting := c.findRestarts(s); isRestarting && s.Lag() > 0 {
		return true
	}
	if len(s.Members) == 0 {
		return false
	}
	owned := owners(s)
	for p := range owned {
		if c.backlog(s, p) > 0 {
			return true
		}
	}
	return s.State != stable || len(owned) == 0 || len(c.unassigned(s)) > 0 || len(assignedTwice(s)) > 0
}

// groupTopics reads the topics again, because groups and their clients create topics.
func (r *reader) groupTopics(ctx context.Context) error {
	if !slices.ContainsFunc(r.Groups, func(g Group) bool { return len(g.Members) > 0 }) {
		return nil
	}
	now := &reader{r.Client, &Cluster{Cluster: admin.Cluster{Brokers: slices.Clone(r.Brokers)}}}
	if err := now.topics(ctx); err != nil {
		return err
	}
	r.Later = now.Cluster
	return r.findUnready(ctx)
}

// latest returns the newest reading of the topics.
func (c *Cluster) latest() *Cluster { return cmp.Or(c.Later, c) }
