package api

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/software"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/quota"
	"weir/internal/node/quota/clients"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
)

// consumerFetch is a fetch by anyone but a follower.
type consumerFetch struct {
	fetchState
	account     clients.Account    // of consumer_byte_rate
	storeFailed bool               // a row has an error of the remote store
	leaders     map[int32]struct{} // the brokers that error rows name

	promptNodes []wire.NodeEndpoint // the addresses that a prompt changes
	prompted    *image.Image        // the state of which a prompt informs the client; nil without a prompt
}

func (f *consumerFetch) serve(ctx context.Context) wire.Response {
	f.account = f.call.account(quota.Fetch)
	f.start(f, f.account.CapResponse(f.handler.responseLimit(f.req)))
	defer f.finish()
	atArrival := f.img
	if f.call.authorizer != nil {
		f.session.reauthorize(f.call, f.img)
	}

	f.readNews()
	if part, _ := f.findPrompt(f.img); part != nil {
		f.isUrgent = true
	}
	var waited time.Duration
	if f.shouldWait() {
		limit := f.shortenForStore(f.shortenAfterFailover(f.maxWait()))
		waited = f.awaitRecords(ctx, limit, nil)
	}
	f.awaitStore(ctx, waited)

	f.redirectIfLeaving(atArrival)
	f.redirectIfCutOff()
	f.addPrompt()
	f.noteServed()
	return f.respond()
}

func (f *consumerFetch) respond() *wire.FetchResponse {
	res := f.buildResponse()
	res.Nodes = f.promptNodes
	endpoints(f.img, f.call.Conn.Listener(), f.leaders, func(b *image.Broker, e image.Endpoint) {
		res.Nodes = append(res.Nodes, wire.NodeEndpoint{NodeID: b.ID, Host: e.Host, Port: int32(e.Port), Rack: b.Rack})
	})
	withinQuota := f.applyQuotas(res)
	if withinQuota {
		f.recordReads()
		f.countReads()
		if f.prompted != nil {
			f.call.Conn.Prompts.Known = listBrokers(f.prompted)
		}
	} else {
		f.withhold(res)
	}
	f.cacheSession(res, withinQuota)
	return res
}

func (f *consumerFetch) authorize(p *fetchPart) error {
	if f.call.authorizer == nil {
		return nil
	}
	return p.authorize(f.call, f.img)
}

// checkReplica accepts every replica, because the read checks its role.
func (*consumerFetch) checkReplica(*fetchPart) error { return nil }

func (f *consumerFetch) read(p *fetchPart, q partition.ReadRequest, _ int64) readOutcome {
	if broker, ok := f.findNearFollower(p); ok {
		f.redirect(p, broker)
		return readMore
	}
	q.Isolation = partition.ReadUncommitted
	if f.req.IsolationLevel == 1 {
		q.Isolation = partition.ReadCommitted
	}
	q.AnyReplica = f.mayReadFromFollower(p)
	got, err := f.readVisible(p, q)
	switch {
	case errors.Is(err, wholelog.ErrPending):
		f.isLoading = true
		f.addUnreadRow(p)
		return readPostponed
	case wholelog.Unavailable(err):
		f.failWithoutHurry(p, err)
		return readMore
	case err != nil:
		return f.failRead(p, got, err)
	}
	if got.FirstBatchCut && q.MaxBytes == f.budget || got.LaterSegment {
		f.isExhausted = true
	}
	return f.fillRow(p, got)
}

// mayAwaitEpoch holds a consumer only at a replica that is about to lead.
func (*consumerFetch) mayAwaitEpoch(p *fetchPart) bool { return p.replica.TakingOver() }

func (f *consumerFetch) explainError(p *fetchPart, err error, hint leaderHint) {
	if p.replica != nil {
		reportOutOfRange(f.call, p.replica, err)
	}
	if hint == noHint {
		return
	}
	if hint == fencedByOtherLeader && f.call.Conn.Quirks().Has(software.NeedsNotLeaderCode) {
		p.row.ErrorCode = kerr.NotLeaderForPartition.Code
	}
	if f.leaders == nil {
		f.leaders = map[int32]struct{}{}
	}
	f.leaders[p.row.CurrentLeader.LeaderID] = struct{}{}
}
