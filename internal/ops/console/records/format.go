package records

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"strings"
	"unicode/utf8"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/console/ui"
)

const (
	maxShownBytes = 256 << 10
	maxHexBytes   = 32 << 10
	maxIndent     = 16 // deeper levels are not indented further, which keeps the output linear
)

func isJSON(data []byte) bool { return utf8.Valid(data) && json.Valid(data) }

// renderPayload shows a key or value as "json", "text", "hex", or whatever fits for "". JSON is what the decoder made of it.
func renderPayload(v decode.Value, view string) (shownAs string, node g.Node) {
	whole := v.Raw
	if view != "hex" && view != "text" && v.IsJSON() {
		whole = v.Text
	}
	s := newSnippet(whole, maxShownBytes)
	data := []byte(s.text)
	var note string
	switch {
	case view == "hex", view == "text":
	case (v.IsJSON() || view == "json") && len(data) < s.size:
		view, note = "text", "This is too large to format as JSON."
	case v.IsJSON(), view == "json" && isJSON(data):
		view = "json"
	case view == "json":
		view, note = "text", "This is not valid JSON, so it is shown as text."
	case v.Format == decode.Text:
		view = "text"
	default:
		view = "hex"
	}
	switch view {
	case "json":
		node = h.Pre(h.Class("pre"), h.Code(renderJSON(data)))
	case "hex":
		data = data[:min(len(data), maxHexBytes)]
		node = h.Div(h.Class("hex-dump"), ui.Pre(strings.TrimSuffix(hex.Dump(data), "\n")))
	default:
		if node = ui.Pre(s.text); !utf8.Valid(data) {
			note += ` Bytes that are not UTF-8 are shown as \xNN.`
		}
	}
	if len(data) < s.size {
		note += " The first " + ui.Size(len(data)) + " of " + ui.Size(s.size) + " are shown; download it for the rest."
	}
	if v.Err != nil {
		node = g.Group{ui.Notice(ui.Warn, "Not decoded", h.P(ui.Textf("%.1000s", v.Err))), node}
	}
	return view, g.Group{node, g.If(note != "", h.P(h.Class("muted small"), g.Text(strings.TrimSpace(note))))}
}

func renderJSON(valid []byte) (nodes g.Group) {
	layOutJSON(valid, func(class, text string) {
		if class == "" {
			nodes = append(nodes, g.Text(text))
		} else {
			nodes = append(nodes, h.Span(h.Class(class), g.Text(text)))
		}
	})
	return nodes
}

// layOutJSON indents valid JSON. Tokens are copied, never decoded, so numbers, key order and duplicate keys stay as they are.
func layOutJSON(rest []byte, emit func(class, text string)) {
	const space = " \t\r\n"
	depth := 0
	newline := func() string { return "\n" + strings.Repeat("  ", min(depth, maxIndent)) }
	for rest = bytes.Trim(rest, space); len(rest) > 0; {
		token := rest[:tokenLength(rest)]
		rest = bytes.TrimLeft(rest[len(token):], space)
		switch c := token[0]; {
		case (c == '{' || c == '[') && (rest[0] == '}' || rest[0] == ']'):
			emit("", string(token)+string(rest[:1]))
			rest = bytes.TrimLeft(rest[1:], space)
		case c == '{' || c == '[':
			depth++
			emit("", string(token)+newline())
		case c == '}' || c == ']':
			depth--
			emit("", newline()+string(token))
		case c == ',':
			emit("", ","+newline())
		case c == ':':
			emit("", ": ")
		case c == '"' && bytes.HasPrefix(rest, []byte(":")):
			emit("json-key", string(escape.JSON(token)))
		case c == '"':
			emit("json-string", string(escape.JSON(token)))
		default:
			emit("json-literal", string(token))
		}
	}
}

func tokenLength(valid []byte) int {
	if valid[0] == '"' {
		i := 1
		for ; valid[i] != '"'; i++ {
			if valid[i] == '\\' {
				i++
			}
		}
		return i + 1
	}
	if end := bytes.IndexAny(valid, "{}[],: \t\r\n"); end >= 0 {
		return max(1, end)
	}
	return len(valid)
}
