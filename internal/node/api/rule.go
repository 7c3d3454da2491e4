package api

import (
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// A rule authorizes the requests of one API. Every Handler has one, and with an authorizer the table reaches a handler only
// through it. The rules are in the files rule*.go. The zero rule is refused by NewTable.
type rule struct {
	// guard passes what the client may do to next, and adds errors for the rest to the response.
	guard func(ctx context.Context, c *Call, req kmsg.Request, next executor) wire.Response
	// refuse builds the response to a request that fails as a whole. Without it, a request that arrives before the ACLs are
	// loaded closes its connection.
	refuse func(req kmsg.Request, err error) kmsg.Response
	// public APIs need no permission, and so no ACLs.
	public bool
	// exempt picks requests that bypass guard. It may be nil.
	exempt func(c *Call, req kmsg.Request) bool
}

// executor is a handler, or the part of one that a rule guards.
type executor interface {
	Handle(ctx context.Context, c *Call, req kmsg.Request) wire.Response
}

type executorFunc func(ctx context.Context, c *Call, req kmsg.Request) wire.Response

func (f executorFunc) Handle(ctx context.Context, c *Call, req kmsg.Request) wire.Response {
	return f(ctx, c, req)
}

var errACLsNotLoaded = errors.New("the ACLs are not loaded yet, and the client is not a super user")

// enforce runs a request under the rule.
func (r *rule) enforce(ctx context.Context, c *Call, req kmsg.Request, next executor) wire.Response {
	switch {
	case c.authorizer == nil, r.public, r.exempt != nil && r.exempt(c, req):
		return next.Handle(ctx, c, req)
	case c.authorizer.Ready(c.Subject()):
		return r.guard(ctx, c, req, next)
	case r.refuse == nil:
		return wire.Fail{Err: errACLsNotLoaded}
	}
	return reply(r.refuse(req, kerr.UnknownServerError)) // the protocol has no code for it, and Kafka sends this one
}

// public is the rule of an API that anybody may call.
func public() rule { return rule{public: true} }

// whole is the rule of an API whose requests are allowed or refused as a whole.
func whole[Q kmsg.Request](check func(c *Call, req Q) error, refuse func(req Q, err error) kmsg.Response) rule {
	return guarded(func(ctx context.Context, c *Call, req Q, next executor) wire.Response {
		if err := check(c, req); err != nil {
			return reply(refuse(req, err))
		}
		return next.Handle(ctx, c, req)
	}).refusing(func(req kmsg.Request, err error) kmsg.Response { return refuse(as[Q](req), err) })
}

// onCluster is the rule of an API that needs one operation on the cluster.
func onCluster[Q kmsg.Request](op kmsg.ACLOperation, refuse func(req Q, err error) kmsg.Response) rule {
	return whole(func(c *Call, _ Q) error { return c.requireCluster(op) }, refuse)
}

// guarded is the rule of an API whose rows are authorized one by one.
func guarded[Q kmsg.Request](guard func(ctx context.Context, c *Call, req Q, next executor) wire.Response) rule {
	return rule{guard: func(ctx context.Context, c *Call, req kmsg.Request, next executor) wire.Response {
		return guard(ctx, c, as[Q](req), next)
	}}
}

// listing is the rule of an API that anybody may call, and whose handler leaves out what the client may not see.
func listing() rule {
	return guarded(func(ctx context.Context, c *Call, req kmsg.Request, next executor) wire.Response {
		return next.Handle(ctx, c, req)
	})
}

// refusing returns the rule with a response for requests that fail as a whole.
func (r rule) refusing(refuse func(req kmsg.Request, err error) kmsg.Response) rule {
	r.refuse = refuse
	return r
}

// exempting returns the rule with an exception for the requests that exempt picks.
func (r rule) exempting(exempt func(c *Call, req kmsg.Request) bool) rule {
	r.exempt = exempt
	return r
}

// denied is a row of a request that the handler must not see.
type denied[T any] struct {
	row T
	err error
}

// withhold removes the rows that fail the check from a request and returns them. If all pass, it allocates nothing.
func withhold[T any](rows *[]T, check func(row *T) error) []denied[T] {
	var out []denied[T]
	all, kept := *rows, 0
	for i := range all {
		if err := check(&all[i]); err != nil {
			out = append(out, denied[T]{all[i], err})
			continue
		}
		all[kept] = all[i]
		kept++
	}
	*rows = slices.Clip(all[:kept])
	return out
}

// handleRest runs the handler on the rows that are left of a request, if there are any, and lets edit complete the response.
func handleRest[R kmsg.Response](ctx context.Context, c *Call, req kmsg.Request, left int, next executor, edit func(res R)) wire.Response {
	if left == 0 {
		return amend(reply(req.ResponseKind()), edit)
	}
	return amend(next.Handle(ctx, c, req), edit)
}

// amend lets edit change a handler's response, if it has one.
func amend[R kmsg.Response](res wire.Response, edit func(res R)) wire.Response {
	switch r := res.(type) {
	case wire.Message:
		edit(r.Response.(R))
	case wire.Pending:
		return r.Then(func(res wire.Response) wire.Response { return amend(res, edit) })
	}
	return res
}

// distinct yields the first of the withheld rows with each key, and whether there are more.
func distinct[T any, K comparable](rows []denied[T], key func(row *T) K) iter.Seq2[*denied[T], bool] {
	return func(yield func(*denied[T], bool) bool) {
		counts := make(map[K]int, len(rows))
		for i := range rows {
			counts[key(&rows[i].row)]++
		}
		for i := range rows {
			k := key(&rows[i].row)
			if n := counts[k]; n > 0 && !yield(&rows[i], n > 1) {
				return
			}
			counts[k] = 0
		}
	}
}
