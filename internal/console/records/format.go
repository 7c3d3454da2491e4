package records

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"strings"
	"unicode"
	"unicode/utf8"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/base/escape"
	"weir/internal/console/ui"
)

const (
	maxShownBytes = 256 << 10
	maxHexBytes   = 32 << 10
	maxIndent     = 16 // deeper levels are not indented further, which keeps the output linear
)

// isText reports whether data is UTF-8 without control characters other than line breaks and tabs.
func isText(data []byte) bool {
	isControl := func(c rune) bool { return unicode.IsControl(c) && !strings.ContainsRune("\t\r\n", c) }
	return utf8.Valid(data) && !bytes.ContainsFunc(data, isControl)
}

func isJSON(data []byte) bool { return utf8.Valid(data) && json.Valid(data) }

// renderPayload shows a key or value, whose snippet starts at its beginning, as "json", "text", "hex", or whatever fits for "".
func renderPayload(s snippet, view string) (shownAs string, node g.Node) {
	data := []byte(s.text)
	validJSON := len(data) == s.size && isJSON(data)
	var note string
	switch {
	case view == "hex", view == "text":
	case validJSON:
		view = "json"
	case view == "json":
		if view, note = "text", "This is not valid JSON, so it is shown as text."; len(data) < s.size {
			note = "This is too large to format as JSON."
		}
	case isText(data):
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
