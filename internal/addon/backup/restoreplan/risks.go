package restoreplan

import (
	"context"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/node/metadata/policy"
)

// expiryMargin is how long a restore is assumed to take, from its preview to its end.
const expiryMargin = 24 * time.Hour

// ListFaults returns what the point lacks of the planned topics.
func (p *Plan) ListFaults() []string {
	var sources []*backup.Topic
	for _, t := range p.Topics {
		sources = append(sources, t.Source)
	}
	return p.Point.ListFaults(sources...)
}

// WarnOfExpiry says so if weir backup --keep may soon delete the point. That command sees a restore only in the
// cluster that it backs up, so runningCluster is empty for a rebuild.
func (p *Plan) WarnOfExpiry(ctx context.Context, h *backup.History, now time.Time, runningCluster string) error {
	due, err := h.FindExpiry(ctx, p.First)
	if err != nil {
		return err
	}
	if due.IsZero() && p.Point.Keep > 0 && runningCluster != p.Point.ClusterID {
		due = now.Add(p.Point.Keep) // the next run may follow at any moment
	}
	if due.IsZero() || due.Sub(now) >= expiryMargin {
		return nil
	}
	const expiry = "weir backup --keep may delete point %d from %s on. "
	from := due.UTC().Format(time.RFC3339)
	if runningCluster == p.Point.ClusterID {
		p.notef(expiry+"It keeps the point once this restore has begun.", p.First, from)
	} else {
		p.warnf(expiry+"It cannot see this restore, so stop it until the restore has ended.", p.First, from)
	}
	return nil
}

// ListProtected returns the new names of the topics that were protected in the point, except copies beside them.
func (p *Plan) ListProtected() []string {
	var old []policy.Protection
	for _, s := range p.Point.Settings {
		if protection, ok := policy.ParseKey(s.Key); ok {
			old = append(old, protection)
		}
	}
	var names []string
	for _, t := range p.Topics {
		if !t.IsBeside && len(policy.SelectCovering(old, t.Source.Name)) > 0 {
			names = append(names, t.Name)
		}
	}
	return names
}
