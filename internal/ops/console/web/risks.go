package web

import (
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/console/ui"
)

// NewJudge returns the judge of the viewer's changes.
func (r *Request) NewJudge() admin.Judge { return admin.NewJudge(r.Ctx, r.Client, r.Identity.User()) }

// ShowRisks puts risks above the preview. If there are any, the viewer must type the name.
func (c *Change) ShowRisks(risks []admin.Risk, name string) {
	var notices g.Group
	for _, risk := range risks {
		tone := ui.Warn
		switch risk.Kind {
		case admin.RiskStopsCluster, admin.RiskLocksOutCaller, admin.RiskCutsOff:
			tone = ui.Bad
		}
		notices = append(notices, ui.Notice(tone, risk.Title(), h.P(ui.Text(risk.Text))))
	}
	c.Preview = append(notices, c.Preview)
	if len(risks) > 0 {
		c.Confirm = name
	}
}

// ShowWarnings is ShowRisks for the warnings of a review.
func (c *Change) ShowWarnings(warnings []string, name string) {
	c.Preview = g.Group{ui.Sentences(ui.Warn, warnings), c.Preview}
	if len(warnings) > 0 {
		c.Confirm = name
	}
}
