package groupruntime

import (
	"context"

	"weir/internal/common/base/escape"
	"weir/internal/common/protocol/software"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/coordinator/sharestate"
)

type quirksKey struct{}

// WithQuirks returns the context for a commit that a client library has sent.
func WithQuirks(ctx context.Context, quirks software.Quirks) context.Context {
	return context.WithValue(ctx, quirksKey{}, quirks)
}

// tracksEpochs reports whether a commit's library sends the leader epoch of the last record that it has read (KIP-320).
func tracksEpochs(ctx context.Context) bool {
	quirks, _ := ctx.Value(quirksKey{}).(software.Quirks)
	return quirks.Has(software.TracksEpochs)
}

// reconcileOffsets lowers the offsets that point into the lost tail of a log.
func (g *Groups) reconcileOffsets() {
	g.rt.SubmitActive("reconcile offsets", func(m *member, v groupView) (groupResult, error) {
		return g.decide(m, v, func(s group.Step) group.Result {
			r, again := m.core.Reconcile(s, g.reconciler.End)
			if again {
				g.reconciler.Retry()
			}
			return r
		})
	}, g.reconciler.Retry)
}

// initializeMissing initializes the share partitions that have no state. For the others it returns their summaries.
func (g *Groups) initializeMissing(ctx context.Context, inits []sharestate.Init) []sharestate.Result {
	keys := make([]sharestate.Key, len(inits))
	for i, in := range inits {
		keys[i] = in.Key
	}
	results := g.o.ShareState.Summary(ctx, keys)
	var missing []sharestate.Init
	var places []int
	for i, in := range inits {
		if share.Replaces(in, results[i]) {
			missing, places = append(missing, in), append(places, i)
		}
	}
	if len(missing) == 0 {
		return results
	}
	if first := missing[0]; first.StartOffset != sharestate.Unset {
		g.o.Logger.Warn("group coordinator: share state is missing; delivering from the log start",
			"group", escape.Name(first.Key.Group), "partitions", len(missing))
	}
	for i, r := range g.o.ShareState.Initialize(ctx, missing) {
		results[places[i]] = r
	}
	return results
}
