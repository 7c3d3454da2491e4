package groupruntime

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/meaning"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/streams"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// Join waits until the member's rebalance has come to its end.
func (g *Groups) Join(ctx context.Context, q *kmsg.JoinGroupRequest, from classic.Client) kmsg.Response {
	r, err := g.ask(ctx, q.Group, q, "join", func(c *group.Core, s group.Step, to classic.Waiter) group.Result { return c.Join(s, q, from, to) })
	if err != nil {
		return classic.RefusedJoin(q.Version, "", err)
	}
	return r
}

// Sync waits for the leader's assignment.
func (g *Groups) Sync(ctx context.Context, q *kmsg.SyncGroupRequest) kmsg.Response {
	r, err := g.ask(ctx, q.Group, q, "sync", func(c *group.Core, s group.Step, to classic.Waiter) group.Result { return c.Sync(s, q, to) })
	if err == kerr.CoordinatorLoadInProgress {
		err = kerr.RebalanceInProgress // Java's consumer would throw the other one at its application
	}
	if err != nil {
		return &kmsg.SyncGroupResponse{Version: q.Version, ErrorCode: err.Code, MemberAssignment: []byte{}}
	}
	return r
}

// Heartbeat keeps a member's session.
func (g *Groups) Heartbeat(ctx context.Context, q *kmsg.HeartbeatRequest) kmsg.Response {
	r, err := g.ask(ctx, q.Group, q, "heartbeat", func(c *group.Core, s group.Step, to classic.Waiter) group.Result { return c.Heartbeat(s, q, to) })
	switch {
	case err == kerr.CoordinatorLoadInProgress:
		// Not an error to a member: its session begins anew once all is loaded.
		return q.ResponseKind()
	case err != nil:
		return &kmsg.HeartbeatResponse{Version: q.Version, ErrorCode: err.Code}
	}
	return r
}

// Leave takes members out of a group.
func (g *Groups) Leave(ctx context.Context, q *kmsg.LeaveGroupRequest) kmsg.Response {
	r, err := g.ask(ctx, q.Group, q, "leave", func(c *group.Core, s group.Step, to classic.Waiter) group.Result { return c.Leave(s, q, to) })
	if err != nil {
		return &kmsg.LeaveGroupResponse{Version: q.Version, ErrorCode: err.Code}
	}
	return r
}

// Commit stores offsets.
func (g *Groups) Commit(ctx context.Context, q *kmsg.OffsetCommitRequest) *kmsg.OffsetCommitResponse {
	var r kmsg.Response
	var err *kerr.Error
	if q.MemberID == mirror.CommitMember || q.MemberID == mirror.ReleaseMember {
		r, err = g.commitMirrored(ctx, q)
	} else {
		r, err = g.ask(ctx, q.Group, q, "commit", func(c *group.Core, s group.Step, to classic.Waiter) group.Result {
			if q.MemberID == meaning.SeekMember {
				return c.Seek(s, q, to)
			}
			s.TracksEpochs = tracksEpochs(ctx)
			return c.Commit(s, q, to)
		})
	}
	if err != nil {
		return group.CommitRefused(q, err)
	}
	return r.(*kmsg.OffsetCommitResponse)
}

// DeleteOffsets removes offsets.
func (g *Groups) DeleteOffsets(ctx context.Context, q *kmsg.OffsetDeleteRequest) *kmsg.OffsetDeleteResponse {
	r, err := g.ask(ctx, q.Group, q, "delete offsets", func(c *group.Core, s group.Step, to classic.Waiter) group.Result { return c.DeleteOffsets(s, q, to) })
	if err != nil {
		return &kmsg.OffsetDeleteResponse{Version: q.Version, ErrorCode: err.Code}
	}
	return r.(*kmsg.OffsetDeleteResponse)
}

// Fetch tells committed offsets. With stable set it sees all that was appended
// before, and leaves out what open transactions are about to change.
func (g *Groups) Fetch(ctx context.Context, q *kmsg.OffsetFetchRequestGroup, stable bool) (kmsg.OffsetFetchResponseGroup, *kerr.Error) {
	res, err := g.fetchStored(ctx, q, stable)
	if err == nil {
		err = g.fillStarts(ctx, &res)
	}
	if err == nil {
		err = g.noteFetchedSeeks(ctx, q.Group, &res)
	}
	if err != nil {
		return kmsg.OffsetFetchResponseGroup{}, err
	}
	return res, nil
}

func (g *Groups) fetchStored(
	ctx context.Context, q *kmsg.OffsetFetchRequestGroup, stable bool,
) (kmsg.OffsetFetchResponseGroup, *kerr.Error) {
	id := g.Partition(q.Group)
	if !stable {
		s, err := g.rt.Committed(id)
		epoch, epochErr := g.rt.Epoch(id)
		if err = cmp.Or(err, epochErr); err != nil {
			g.rt.ReadOnly(id, func(_ *member, v groupView, appended *group.State) {
				// A consumer names its partitions, and must not resume before a commit that may have been acknowledged.
				if v.State.SameOffsets(appended, q) {
					s, epoch, err = v.State, v.Epoch, nil
				}
			})
		}
		if err != nil {
			return kmsg.OffsetFetchResponseGroup{}, coordinator.KindOf(err)
		}
		return g.fetchFrom(s, id, epoch, q, false)
	}
	return inLoop(ctx, g, id, func(m *member, v groupView, to func(kmsg.OffsetFetchResponseGroup, error)) (groupResult, error) {
		r, refused := g.fetchFrom(v.State, id, v.Epoch, q, true)
		if refused != nil {
			return groupResult{}, refused
		}
		respond := func(err error) {
			if errors.Is(err, coordinator.ErrNotCommitted) {
				err = kerr.NotCoordinator // as on Apache Kafka, so that the client looks for its coordinator again
			}
			to(r, err)
		}
		return groupResult{Done: g.await(m, v, respond)}, nil
	})
}

// fetchFrom reads offsets from the state of a partition that this broker leads in epoch.
func (g *Groups) fetchFrom(s *group.State, id, epoch int32, q *kmsg.OffsetFetchRequestGroup, stable bool) (kmsg.OffsetFetchResponseGroup, *kerr.Error) {
	img, behind := g.imageSince(id, epoch)
	if behind { // it cannot tell the offsets of a deleted topic from those of a new one yet
		return kmsg.OffsetFetchResponseGroup{}, kerr.CoordinatorLoadInProgress
	}
	if err := s.MayFetch(q); err != nil {
		return kmsg.OffsetFetchResponseGroup{}, err
	}
	res := s.Fetch(q, stable, img)
	// No consumer may resume in a lost tail, and some list all offsets to do so. But tools must work while a partition has no leader.
	logEnd := func(id image.PartitionID, losses image.Losses) (int64, bool) {
		end, known := g.reconciler.End(id, losses)
		if !known && q.Topics == nil && img.Partition(id).Leader == image.NoLeader {
			return math.MaxInt64, true
		}
		return end, known
	}
	if img != nil && img.HasLosses() && !s.ReconcileFetched(&res, img, logEnd) {
		return kmsg.OffsetFetchResponseGroup{}, kerr.CoordinatorLoadInProgress
	}
	return res, nil
}

// read asks a core for what is committed, and waits for no commit.
func read[T any](ctx context.Context, g *Groups, id int32, f func(c *group.Core, s group.Step) T) (T, *kerr.Error) {
	var out T
	if g.rt.ReadOnly(id, func(m *member, v groupView, _ *group.State) { out = f(m.core, g.step(v)) }) {
		return out, nil
	}
	return inLoop(ctx, g, id, func(m *member, v groupView, to func(T, error)) (groupResult, error) {
		s, err := g.rt.Committed(id)
		if err == nil {
			at := g.step(v)
			at.State = s
			to(f(m.core, at), nil)
		}
		return groupResult{}, err
	})
}

// answer is what a request waits for; the first one counts.
type answer[T any] struct {
	v   T
	err error
}

// answers takes the answer to one request.
type answers[T any] chan answer[T]

func (a answers[T]) give(v T, err error) {
	select {
	case a <- answer[T]{v, err}:
	default: // it has been answered
	}
}

// wait returns the answer, or CoordinatorNotAvailable when ctx ends before.
func (a answers[T]) wait(ctx context.Context, c clock.Clock) (T, *kerr.Error) {
	select {
	case got := <-a: // on a broker that waits for nobody it is there already
		return got.v, coordinator.KindOf(got.err)
	default:
	}
	got, err := clock.Receive(ctx, c, a, nil)
	if err != nil {
		return got.v, kerr.CoordinatorNotAvailable
	}
	return got.v, coordinator.KindOf(got.err)
}

// inLoop runs f with a partition's core and waits until f, or what it leaves
// behind, calls to: the first call counts. An error of f is an answer, too.
func inLoop[T any](ctx context.Context, g *Groups, id int32, f func(m *member, v groupView, to func(T, error)) (groupResult, error)) (T, *kerr.Error) {
	out := make(answers[T], 1)
	decide := func(m *member, v groupView) (groupResult, error) { return f(m, v, out.give) }
	g.rt.SubmitInline(id, "read", decide, func(_ any, err error) {
		var none T
		out.give(none, err)
	})
	return out.wait(ctx, g.o.Clock)
}

// Describe tells of a group. One that waits for a rebalance is logged, with those
// it waits for, unless that was done a moment ago.
func (g *Groups) Describe(ctx context.Context, id string, version int16) kmsg.DescribeGroupsResponseGroup {
	type described struct {
		d kmsg.DescribeGroupsResponseGroup
		w *classic.Missing
	}
	x, err := read(ctx, g, g.Partition(id), func(c *group.Core, s group.Step) described {
		d, w := c.Describe(s, id, version)
		return described{d, w}
	})
	if err != nil {
		d := kmsg.NewDescribeGroupsResponseGroup()
		d.Group, d.ErrorCode = id, err.Code
		return d
	}
	if x.w != nil && !x.w.Told {
		g.logWaiting(x.w)
	}
	return x.d
}

// List tells of the groups of this broker; a partition that is being loaded makes
// the whole list fail, so that no group seems to be missing.
func (g *Groups) List(ctx context.Context, states, types []string) ([]kmsg.ListGroupsResponseGroup, *kerr.Error) {
	ids, loading := g.rt.Readable()
	if loading > 0 {
		return nil, kerr.CoordinatorLoadInProgress
	}
	filter, bound := group.Filter{States: states, Types: types}, 0
	var listings []group.Listing
	for _, id := range ids {
		l, err := read(ctx, g, id, (*group.Core).List)
		switch {
		case err == kerr.NotCoordinator: // lost meanwhile: another broker tells of them
		case err != nil:
			return nil, err
		default:
			listings = append(listings, l)
			bound += l.Bound(filter)
		}
	}
	// The walk takes place outside of the partitions' loops, so that no commit or heartbeat waits for it.
	var out []kmsg.ListGroupsResponseGroup
	for _, l := range listings {
		if ctx.Err() != nil {
			return nil, kerr.CoordinatorNotAvailable
		}
		out = l.Append(slices.Grow(out, bound-len(out)), filter)
	}
	return out, nil
}

// Delete removes a group with its offsets.
func (g *Groups) Delete(ctx context.Context, id string) *kerr.Error {
	_, err := inLoop(ctx, g, g.Partition(id), func(m *member, v groupView, to func(struct{}, error)) (groupResult, error) {
		var refused *kerr.Error
		r, err := g.decide(m, v, func(s group.Step) (r group.Result) {
			r, refused = m.core.DeleteGroup(s, id)
			return r
		})
		follow := r.Done
		tell := g.await(m, v, func(err error) {
			if err == nil && refused != nil {
				err = refused
			}
			to(struct{}{}, err)
		})
		r.Done = func(err error) { follow(err); tell(err) }
		return r, err
	})
	if err == kerr.GroupIDNotFound {
		return g.deleteShareGroup(ctx, id)
	}
	return err
}

// Summary is the groups of this broker for metrics.
type Summary struct {
	// Partitions of __consumer_offsets that this broker leads, and those of them
	// that are still being loaded.
	Partitions, Loading int
	Offsets             int
	States              map[classic.State]int  // classic groups in each state
	Consumers           map[consumer.State]int // consumer groups in each state
	Streams             map[streams.State]int  // streams groups in each state
	Waiting             []*classic.Missing     // rebalances that wait for somebody, the oldest first
	group.Stats
}

// Summary asks every partition; it waits for no commit.
func (g *Groups) Summary(ctx context.Context) Summary {
	out := Summary{States: map[classic.State]int{}, Consumers: map[consumer.State]int{}, Streams: map[streams.State]int{}}
	ids, loading := g.rt.Active()
	out.Partitions, out.Loading = len(ids)+loading, loading
	for _, id := range ids {
		type snapshot struct {
			Summary
			listing group.Listing
		}
		one, err := read(ctx, g, id, func(c *group.Core, s group.Step) snapshot {
			counts := Summary{Offsets: s.State.NumOffsets(), Waiting: c.Missing(s.Now), Stats: c.Stats()}
			return snapshot{counts, c.List(s)}
		})
		if err != nil {
			continue // not ours any more
		}
		out.Offsets += one.Offsets
		one.listing.CountStates(out.States, out.Consumers, out.Streams)
		out.Waiting = append(out.Waiting, one.Waiting...)
		out.Commits, out.Deletions = out.Commits+one.Commits, out.Deletions+one.Deletions
		out.Expirations, out.Rebalances = out.Expirations+one.Expirations, out.Rebalances+one.Rebalances
		out.Bumps, out.StreamsRebalances = out.Bumps+one.Bumps, out.StreamsRebalances+one.StreamsRebalances
	}
	slices.SortFunc(out.Waiting, func(a, b *classic.Missing) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Group, b.Group))
	})
	return out
}
