package web

import (
	g "maragu.dev/gomponents"

	"weir/internal/ops/admin"
	"weir/internal/ops/console/ui"
)

// ShowPreview puts an operation's risks and notes above the preview. With risks, the viewer must type the name.
func (c *Change) ShowPreview(p admin.Preview, name string) {
	c.Preview = g.Group{ui.Sentences(ui.Info, p.Notes), c.Preview}
	c.ShowRisks(p.Risks, name)
}
