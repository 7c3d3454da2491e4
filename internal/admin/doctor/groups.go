package doctor

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/admin/group"
	"weir/internal/base/escape"
	"weir/internal/protocol/batch"
)

// watched is how long a group that is behind is observed: a little more than the five seconds between two automatic commits.
const watched = 6 * time.Second

// groups looks twice at the groups that seem to be in trouble, and keeps what has not changed.
func (r *reader) groups(ctx context.Context) error {
	if t := r.Topic("__consumer_offsets"); t != nil && slices.ContainsFunc(t.Partitions, func(p Partition) bool { return !r.served(p) }) {
		r.skip("some groups", errors.New("their coordinator is down"))
	}
	listed, err := group.List(ctx, r.Client, group.Filter{})
	if err != nil {
		return err
	}
	listed = slices.DeleteFunc(listed, func(g group.Listed) bool { return g.State == "Empty" || g.State == "Dead" })
	consumers, consumersErr := r.behind(ctx)
	shares, sharesErr := r.sharePositions(ctx, listed)
	streams := slices.DeleteFunc(slices.Clone(listed), func(g group.Listed) bool { return g.State != notReady })
	if len(consumers)+len(shares)+len(streams) > 0 {
		select {
		case <-time.After(watched):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if len(consumers) > 0 {
		consumersErr = cmp.Or(r.findStuck(ctx, consumers), consumersErr)
	}
	if len(shares)+len(streams) == 0 {
		return errors.Join(consumersErr, sharesErr)
	}
	// Both kinds of group create topics, so what was read before the wait may be out of date.
	now := &reader{r.Client, &Cluster{Cluster: admin.Cluster{Brokers: r.Brokers}}}
	if err := now.topics(ctx); err != nil {
		return errors.Join(consumersErr, sharesErr, err)
	}
	if len(shares) > 0 {
		later, err := r.sharePositions(ctx, listed)
		r.ShareTroubles, sharesErr = now.compareShares(shares, later), cmp.Or(err, sharesErr)
	}
	return errors.Join(consumersErr, sharesErr, r.findUnready(ctx, streams, now.Cluster))
}

// findStuck finds members of classic and KIP-848 consumer groups that have records to read and make no progress.
func (r *reader) findStuck(ctx context.Context, first []Stuck) error {
	later, err := r.behind(ctx)
	var failed failures
	for _, s := range unmoved(first, later) {
		// Some clients commit the offset after the last record, and so stay before the marker that ends a transaction.
		if marker, err := r.onlyMarkerLeft(ctx, s); err != nil {
			failed.add(s.Partition, err)
		} else if marker {
			continue
		}
		r.Stuck = append(r.Stuck, s)
	}
	return errors.Join(err, failed.err())
}

// unmoved returns the later positions that the same member already had at first.
func unmoved(first, later []Stuck) []Stuck {
	type position struct {
		group, member, topic string
		partition            int32
		committed            int64
	}
	at := func(s Stuck) position { return position{s.Group, s.Member, s.Topic, s.ID, s.Committed} }
	was := map[position]bool{}
	for _, s := range first {
		was[at(s)] = true
	}
	return slices.DeleteFunc(later, func(s Stuck) bool { return !was[at(s)] })
}

// onlyMarkerLeft reports whether the lag is a single transaction marker.
func (r *reader) onlyMarkerLeft(ctx context.Context, s Stuck) (bool, error) {
	if s.Committed < 0 || s.End != s.Committed+1 {
		return false, nil
	}
	req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = s.ID, s.Committed, 1024
	req.Topics = []kmsg.FetchRequestTopic{{Topic: s.Topic, TopicID: r.Topic(s.Topic).ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	res, err := client.AskNode[*kmsg.FetchResponse](ctx, r.Client, "fetch", r.Partition(s.Topic, s.ID).Leader, req)
	if err != nil {
		return false, err
	}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			b, _, malformed := batch.Next(p.RecordBatches)
			return malformed == nil && b.IsControl(), client.Refused(p.ErrorCode, nil)
		}
	}
	return false, client.Refused(res.ErrorCode, nil)
}

// behind lists the assigned partitions that members have not read to the end. With an error the list is incomplete.
func (r *reader) behind(ctx context.Context) ([]Stuck, error) {
	var failed failures
	groups, err := r.describeGroups(ctx, &failed)
	if err != nil || len(groups) == 0 {
		return nil, errors.Join(err, failed.err())
	}
	var ids []string
	for _, g := range groups {
		ids = append(ids, g.ID)
	}
	assigned := r.positions(groups, r.Admin.FetchManyOffsets(ctx, ids...), &failed)
	wanted := map[client.Partition]bool{}
	for _, s := range assigned {
		wanted[client.Partition{Topic: s.Topic, Partition: s.ID}] = true
	}
	partitions := slices.Collect(maps.Keys(wanted))
	starts, noStart, err := group.ListOffsets(ctx, r.Client, partitions, group.Earliest)
	if err != nil {
		return nil, err
	}
	ends, noEnd, err := group.ListOffsets(ctx, r.Client, partitions, group.Latest)
	if err != nil {
		return nil, err
	}
	var out []Stuck
	for _, s := range assigned {
		p := client.Partition{Topic: s.Topic, Partition: s.ID}
		if err := errors.Join(noStart[p], noEnd[p]); err != nil {
			failed.add(p, err)
		} else if s.End = ends[p]; s.End > max(s.Committed, starts[p]) {
			out = append(out, s)
		}
	}
	return out, failed.err()
}

// describeGroups returns the consumer groups that have members.
func (r *reader) describeGroups(ctx context.Context, failed *failures) ([]group.Consumer, error) {
	listed, err := group.List(ctx, r.Client, group.Filter{Types: []string{"classic", "consumer"}, Protocols: []string{"consumer"}})
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, g := range listed {
		if g.State != "Empty" && g.State != "Dead" {
			ids = append(ids, g.ID)
		}
	}
	if len(ids) == 0 {
		return nil, nil
	}
	if groups, err := group.DescribeConsumers(ctx, r.Client, ids); err == nil || ctx.Err() != nil {
		return groups, err
	}
	var groups []group.Consumer
	for _, id := range ids { // one group's error must not hide the others
		one, err := group.DescribeConsumers(ctx, r.Client, []string{id})
		if err != nil {
			failed.add("group "+escape.Name(id), err)
		}
		groups = append(groups, one...)
	}
	return groups, nil
}

// positions returns each assigned partition that has a leader, with its committed offset or -1.
func (c *Cluster) positions(groups []group.Consumer, commits kadm.FetchOffsetsResponses, failed *failures) (out []Stuck) {
	for _, g := range groups {
		if err := commits[g.ID].Err; err != nil {
			failed.add("group "+escape.Name(g.ID), err)
			continue
		}
		for _, m := range g.Members {
			for _, at := range m.Assigned {
				commit, ok := commits[g.ID].Fetched.Lookup(at.Topic, at.Partition)
				if !ok {
					commit.At = -1
				}
				switch p := c.Partition(at.Topic, at.Partition); {
				case p == nil || !c.served(*p):
					failed.add(at, errors.New("it is assigned, but unknown or without a leader"))
				case commit.Err != nil:
					failed.add(at, commit.Err)
				default:
					out = append(out, Stuck{Partition: *p, Group: g.ID, Member: m.Client, Host: m.Host, Committed: commit.At})
				}
			}
		}
	}
	slices.SortStableFunc(out, func(a, b Stuck) int { return a.Compare(b.Partition) })
	return out
}
