package records

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/decode"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// maxFormattedBytes bounds the memory of previews, which are kept until they expire.
const maxFormattedBytes = 8 << 10

// renderPreview shows a record as consumers will read it, with the defaults that its schemas have filled in.
func (a *area) renderPreview(r *web.Request, rec *kgo.Record, partitions []int32, used encoders) (g.Node, error) {
	show := func(data []byte) g.Node { return newSnippet(data, valueSnippetBytes).render() }
	var decoded map[part]decode.Value
	if len(used) > 0 {
		var err error
		decoded, err = a.decodeParts(r, rec)
		if err != nil {
			return nil, err
		}
	}
	facts := []ui.Fact{{Label: "Partition", Value: g.Text(formatPartitions(partitions))}}
	var notices g.Group
	for _, p := range bothParts() {
		if used[p] == nil {
			facts = append(facts, ui.Fact{Label: p.title(), Value: show(p.of(rec))})
			continue
		}
		content := show(decoded[p].Text)
		if len(decoded[p].Text) <= maxFormattedBytes {
			_, content = renderPayload(decoded[p], "")
		}
		facts = append(facts, ui.Fact{Label: p.title(), Value: content},
			ui.Fact{Label: p.label("schema"), Value: ui.Text(used[p].String())})
		if used[p].HasRules() {
			notices = append(notices, ui.Notice(ui.Warn, fmt.Sprintf("The rules of the %s's schema are not run", p),
				h.P(g.Text("Fields that a serializer would check or encrypt are written as you entered them."))))
		}
	}
	if used[valuePart] != nil && string(decoded[valuePart].Text) == "null" {
		notices = append(notices, ui.Notice(ui.Info, "An encoded null is not a tombstone"))
	}
	for _, header := range rec.Headers {
		pair := ui.Row(show([]byte(header.Key)), ui.Muted("="), show(header.Value))
		facts = append(facts, ui.Fact{Label: "Header", Value: pair})
	}
	return g.Group{ui.Facts(facts...), notices, a.warnOfRawParts(r, rec)}, nil
}
