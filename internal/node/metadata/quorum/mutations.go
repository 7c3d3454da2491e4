package quorum

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/controller"
	"weir/internal/node/quota"
)

// MutationQuotas limits how many partitions a client creates and deletes (KIP-599).
type MutationQuotas interface {
	Mutate(c quota.Client, strict bool, step func(*quota.Allowance)) (throttleMs int32)
}

type envelopeKey struct{}

// InEnvelope marks the requests of ctx as forwarded by a broker for the client from.
func InEnvelope(ctx context.Context, from Origin) context.Context {
	return context.WithValue(ctx, envelopeKey{}, from)
}

// clientOf returns the client that made a request, directly or through a broker.
func clientOf(ctx context.Context) (Origin, bool) {
	if from, ok := ctx.Value(envelopeKey{}).(Origin); ok {
		return from, true
	}
	return originOf(ctx)
}

// strictSince returns the first version of an API that knows THROTTLING_QUOTA_EXCEEDED, or false if the API mutates no partitions.
func strictSince(k kmsg.Key) (version int16, limited bool) {
	switch k {
	case kmsg.CreateTopics:
		return 6, true
	case kmsg.DeleteTopics:
		return 5, true
	case kmsg.CreatePartitions:
		return 3, true
	}
	return 0, false
}

// chargeMutations makes a step count against the quota of the request's client; a node's own requests have none. After the commit,
// report puts what is left of the throttle time into the response.
func (n *Node) chargeMutations(ctx context.Context, req kmsg.Request, f step) (charged step, report func(kmsg.Response)) {
	since, limited := strictSince(kmsg.Key(req.Key()))
	from, ok := clientOf(ctx)
	if !limited || !ok || n.o.Quotas == nil {
		return f, func(kmsg.Response) {}
	}
	client := quota.Client{User: from.Principal.Name}
	if from.ClientID != nil {
		client.ID = *from.ClientID
	}
	strict := req.GetVersion() >= since
	var until time.Time
	charged = func(s controller.Step) (r controller.Result) {
		throttleMs := n.o.Quotas.Mutate(client, strict, func(a *quota.Allowance) {
			s.Mutations = a
			r = f(s)
		})
		until = n.o.Clock.Now().Add(time.Duration(throttleMs) * time.Millisecond)
		return r
	}
	return charged, func(res kmsg.Response) {
		if left := until.Sub(n.o.Clock.Now()).Milliseconds(); left > 0 {
			res.(kmsg.SetThrottleResponse).SetThrottle(int32(left))
		}
	}
}
