package groupruntime

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/coordinator/sharestate"
)

// ShareState is the client of the share coordinators. Each method returns one result for each element, in bounded time.
type ShareState interface {
	Initialize(ctx context.Context, partitions []sharestate.Init) []sharestate.Result
	Delete(ctx context.Context, partitions []sharestate.Key) []sharestate.Result
	Summary(ctx context.Context, partitions []sharestate.Key) []sharestate.Result
}

// shareBusyBackoff is how often an operator's request checks whether the group's previous change has ended.
const shareBusyBackoff = 20 * time.Millisecond

// ShareHeartbeat handles a ShareGroupHeartbeat. The response does not wait for share state to be initialized.
func (g *Groups) ShareHeartbeat(
	ctx context.Context, q *kmsg.ShareGroupHeartbeatRequest, from classic.Client,
) (*kmsg.ShareGroupHeartbeatResponse, *share.Error) {
	if err := share.Validate(q); err != nil {
		return nil, err
	}
	lookup := group.ShareMember
	if q.MemberEpoch == 0 {
		lookup = group.ShareCreate
	} else if q.MemberEpoch < 0 {
		lookup = group.ShareExisting
	}
	var res *kmsg.ShareGroupHeartbeatResponse
	done := make(shareOutcome, 1)
	g.stepShare(q.GroupID, lookup, g.admitShare(ctx, q.GroupID, q), func(s *share.Step) (err *share.Error) {
		res, err = s.Heartbeat(q, from)
		return err
	}, func(change *committedChange, err *share.Error) {
		g.initialize(q.GroupID, change)
		done <- err
	})
	if err := done.wait(ctx, g.o.Clock); err != nil {
		return nil, err
	}
	return res, nil
}

// initialize carries out a Change for which no request waits. It may be nil.
func (g *Groups) initialize(id string, change *committedChange) {
	if change == nil {
		return
	}
	g.carryOut(id, change, func(err *share.Error) {
		if err != nil && err.Kind != kerr.NotCoordinator {
			g.o.Logger.Warn("group coordinator: initialized share partitions were not recorded",
				"group", id, "err", err)
		}
	})
}

// AlterShareOffsets sets the start offsets of a share group without members, and creates the group if it is missing.
func (g *Groups) AlterShareOffsets(
	ctx context.Context, q *kmsg.AlterShareGroupOffsetsRequest,
) (*kmsg.AlterShareGroupOffsetsResponse, *share.Error) {
	var res *kmsg.AlterShareGroupOffsetsResponse
	change, err := g.changeShareState(ctx, q.GroupID, group.ShareCreate, g.admitShare(ctx, q.GroupID, q), func(s *share.Step) (err *share.Error) {
		res, err = s.AlterOffsets(q)
		return err
	})
	if err != nil {
		return nil, err
	}
	change.ReportAltered(res)
	return res, nil
}

// DeleteShareOffsets deletes the share state of topics in a share group without members.
func (g *Groups) DeleteShareOffsets(
	ctx context.Context, q *kmsg.DeleteShareGroupOffsetsRequest,
) (*kmsg.DeleteShareGroupOffsetsResponse, *share.Error) {
	var res *kmsg.DeleteShareGroupOffsetsResponse
	change, err := g.changeShareState(ctx, q.GroupID, group.ShareExisting, nil, func(s *share.Step) (err *share.Error) {
		res, err = s.DeleteOffsets(q)
		return err
	})
	if err != nil {
		return nil, err
	}
	change.ReportDeleted(res)
	return res, nil
}

// deleteShareGroup deletes a share group's state, and then the group.
func (g *Groups) deleteShareGroup(ctx context.Context, id string) *kerr.Error {
	change, err := g.changeShareState(ctx, id, group.ShareExisting, nil, (*share.Step).DeleteGroup)
	if err == nil {
		err = change.Failure()
	}
	if err != nil {
		return err.Kind
	}
	return nil
}

// changeShareState runs an operator's request to its end, and returns the Change with its results. It waits for the
// group's previous Change for at most the commit timeout.
func (g *Groups) changeShareState(
	ctx context.Context, id string, lookup group.ShareLookup, admit admission, decide func(*share.Step) *share.Error,
) (*share.Change, *share.Error) {
	for until := g.o.Clock.Now().Add(g.o.Timeout); ; {
		done, change := make(shareOutcome, 1), &share.Change{}
		g.stepShare(id, lookup, admit, decide, func(c *committedChange, err *share.Error) {
			if c == nil {
				done <- err
				return
			}
			change = c.Change
			g.carryOut(id, c, func(err *share.Error) { done <- err })
		})
		err := done.wait(ctx, g.o.Clock)
		if err == nil {
			return change, nil
		}
		if err != share.ErrBusy || g.o.Clock.Now().After(until) || ctx.Err() != nil {
			return nil, err
		}
		clock.Sleep(ctx, g.o.Clock, shareBusyBackoff)
	}
}

// committedChange is a Change that may be carried out.
type committedChange struct {
	*share.Change
	// leading ends its retries with the leadership. Deletions have no epoch, so a late one would remove the state that the
	// next coordinator has initialized.
	leading context.Context
}

// carryOut sends a committed Change to the share coordinators in the background, and records the results. It outlives
// the request, as the group takes no other Change until then. done must not block.
func (g *Groups) carryOut(id string, c *committedChange, done func(*share.Error)) {
	clock.Go(g.o.Clock, func() {
		switch {
		case len(c.Initialize) > 0 && c.SparesState(g.image().SumLosses(OffsetsTopic) > 0):
			c.Results = g.initializeMissing(c.leading, c.Initialize)
		case len(c.Initialize) > 0:
			c.Results = g.o.ShareState.Initialize(c.leading, c.Initialize)
		case len(c.Delete) > 0:
			c.Results = g.o.ShareState.Delete(c.leading, c.Delete)
		}
		finish := func(s *share.Step) *share.Error { return s.Finish(c.Change) }
		g.stepShare(id, group.ShareExisting, nil, finish, func(_ *committedChange, err *share.Error) { done(err) })
	})
}

// stepShare has a share group take a step. done is called once, when the step is committed or has failed, and must not
// block. It gets a Change only without an error, and must then pass it to carryOut.
func (g *Groups) stepShare(
	id string, lookup group.ShareLookup, admit admission, decide func(*share.Step) *share.Error, done func(*committedChange, *share.Error),
) {
	var change *committedChange
	var refused *share.Error
	ended := false
	end := func(err error) {
		if ended {
			return
		}
		ended = true
		if err != nil {
			change, refused = nil, &share.Error{Kind: coordinator.KindOf(err), Text: coordinator.KindOf(err).Description}
		}
		done(change, refused)
	}
	g.rt.Submit(g.Partition(id), "share group", func(m *member, v groupView) (groupResult, error) {
		if admit != nil {
			if err := admit(m, v); err != nil {
				end(err)
				return groupResult{}, nil
			}
		}
		var begun *share.Change
		r, err := g.decide(m, v, func(s group.Step) (r group.Result) {
			r, begun, refused = m.core.StepShare(s, id, lookup, decide)
			return r
		})
		if begun != nil {
			change = &committedChange{begun, m.leading}
		}
		follow := r.Done
		tell := g.await(m, v, func(err error) {
			if err != nil && begun != nil {
				m.post("abort a share state change", func(v groupView) (groupResult, error) {
					m.core.AbortShareChange(g.step(v), id, begun)
					return groupResult{}, nil
				})
			}
			end(err)
		})
		r.Done = func(err error) { follow(err); tell(err) }
		return r, err
	}, func(_ any, err error) {
		if err != nil {
			end(err)
		}
	})
}

// shareOutcome receives how a request has ended, once.
type shareOutcome chan *share.Error

func (o shareOutcome) wait(ctx context.Context, c clock.Clock) *share.Error {
	refused, err := clock.Receive(ctx, c, o, nil)
	if err != nil {
		return &share.Error{Kind: kerr.CoordinatorNotAvailable}
	}
	return refused
}

// DescribeShare describes a share group.
func (g *Groups) DescribeShare(ctx context.Context, id string) kmsg.ShareGroupDescribeResponseGroup {
	d, err := kmsg.ShareGroupDescribeResponseGroup{}, kerr.InvalidGroupID
	if id != "" {
		d, err = read(ctx, g, g.Partition(id), func(_ *group.Core, s group.Step) kmsg.ShareGroupDescribeResponseGroup {
			return s.DescribeShare(id)
		})
	}
	if err != nil {
		d = kmsg.NewShareGroupDescribeResponseGroup()
		d.GroupID, d.ErrorCode = id, err.Code
	}
	return d
}

// SharePartitions returns the partitions for which a share group has state; none if there is no such group.
func (g *Groups) SharePartitions(ctx context.Context, id string) (share.Partitions, *kerr.Error) {
	return read(ctx, g, g.Partition(id), func(_ *group.Core, s group.Step) share.Partitions {
		if found := s.State.Share(id); found != nil {
			return found.Initialized()
		}
		return nil
	})
}

// ShareStats sums the counts of the partitions that this broker leads. It waits for no commit.
func (g *Groups) ShareStats(ctx context.Context) (sum group.ShareStats) {
	ids, _ := g.rt.Active()
	for _, id := range ids {
		if one, err := read(ctx, g, id, (*group.Core).ShareStats); err == nil { // else it has moved to another broker
			sum.Empty, sum.Stable, sum.Rebalances = sum.Empty+one.Empty, sum.Stable+one.Stable, sum.Rebalances+one.Rebalances
		}
	}
	return sum
}
