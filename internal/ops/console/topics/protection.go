package topics

import (
	"context"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// loadProtection returns "" also if the viewer may not read the topic's configuration, or it is not available in time.
func loadProtection(r *web.Request, t *Topic) string {
	read := func(ctx context.Context, c *client.Client) (string, error) {
		reasons, err := admin.ExplainProtections(ctx, c, t.Name)
		return reasons[t.Name], err
	}
	reason, err := web.Cached(r, "topics/protection "+t.Name, refreshInterval, read)
	if err != nil {
		return ""
	}
	return reason
}

// findRefusals reports whether a protection is known to refuse deleting a topic, and deleting its records.
func findRefusals(r *web.Request, t *Topic) (deletion, trim bool) {
	r, cancel := r.Briefly()
	defer cancel()
	isProtected := loadProtection(r, t) != ""
	return isProtected, isProtected && !policy.MayTrimDespiteProtection(t.Name)
}

func renderProtection(reason string) g.Node {
	if reason == "" {
		return nil
	}
	return ui.Notice(ui.Info, "This topic cannot be deleted", h.P(ui.Text(reason)))
}
