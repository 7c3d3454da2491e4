package avro

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strings"

	"weir/internal/addon/registry/schema"
)

// node is a JSON value that keeps the order of its members and the digits of its numbers. The zero node is an absent value.
type node struct {
	raw   string // as written
	text  string // of a string
	key   string // of an object's member
	items []node // of an array or an object
}

func (n node) exists() bool   { return n.raw != "" }
func (n node) isString() bool { return strings.HasPrefix(n.raw, `"`) }
func (n node) isArray() bool  { return strings.HasPrefix(n.raw, "[") }
func (n node) isObject() bool { return strings.HasPrefix(n.raw, "{") }
func (n node) isNumber() bool { return n.exists() && strings.Contains("-0123456789", n.raw[:1]) }

func (n node) get(key string) node {
	for _, member := range n.items {
		if member.key == key {
			return member
		}
	}
	return node{}
}

// String describes the value for a message.
func (n node) String() string {
	switch {
	case n.isObject():
		return "an object"
	case n.isArray():
		return "an array"
	case n.isString():
		return fmt.Sprintf("%.60q", n.text)
	}
	return fmt.Sprintf("%.60s", n.raw)
}

func parseJSON(text string, maxDepth int) (node, error) {
	text = strings.ToValidUTF8(text, "\ufffd")
	err := json.Unmarshal([]byte(text), new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return node{}, fmt.Errorf("line %d is not JSON: %w", 1+strings.Count(text[:max(0, syntax.Offset-1)], "\n"), err)
	} else if err != nil {
		return node{}, err
	}
	return splitJSON(text, maxDepth)
}

// splitJSON takes a text that is valid for encoding/json, which allows repeated keys and unpaired surrogates.
func splitJSON(text string, maxDepth int) (node, error) {
	tokens := jsontext.NewDecoder(bytes.NewBufferString(text),
		jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	return jsonReader{tokens, text, maxDepth}.read()
}

// jsonReader builds nodes from the tokens of a text.
type jsonReader struct {
	tokens   *jsontext.Decoder
	text     string
	maxDepth int
}

func (r jsonReader) read() (n node, _ error) {
	start := r.tokens.InputOffset()
	token, err := r.tokens.ReadToken()
	switch kind := token.Kind(); kind {
	case '{', '[':
		n.items, err = r.readItems(kind == '{')
	case '"':
		n.text = token.String()
	}
	n.raw = strings.TrimLeft(r.text[start:r.tokens.InputOffset()], " \t\r\n,:")
	return n, err
}

// readItems gives a repeated key its first position and its last value, as Java does.
func (r jsonReader) readItems(object bool) (items []node, err error) {
	if r.tokens.StackDepth() > r.maxDepth {
		return nil, fmt.Errorf("%w: the JSON is nested more than %d levels deep", schema.ErrLimit, r.maxDepth)
	}
	positions := map[string]int{}
	for r.tokens.PeekKind() != ']' && r.tokens.PeekKind() != '}' {
		var name node
		if object {
			if name, err = r.read(); err != nil {
				return nil, err
			}
		}
		item, err := r.read()
		if err != nil {
			return nil, err
		}
		item.key = name.text
		if i, repeated := positions[item.key]; repeated {
			items[i] = item
			continue
		}
		if object {
			positions[item.key] = len(items)
		}
		items = append(items, item)
	}
	_, err = r.tokens.ReadToken()
	return items, err
}

// quotedLength returns the length of the JSON string that text begins with.
func quotedLength(text string) int {
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '"':
			return i + 1
		case '\\':
			i++
		}
	}
	return len(text)
}

// blankComments replaces the comments that Java allows in a schema with white space, and keeps the numbers of lines.
func blankComments(text string) string {
	out := make([]byte, 0, len(text))
	for text != "" {
		switch {
		case text[0] == '"':
			length := quotedLength(text)
			out, text = append(out, text[:length]...), text[length:]
		case strings.HasPrefix(text, "//"):
			_, text, _ = strings.Cut(text, "\n")
			out = append(out, '\n')
		case strings.HasPrefix(text, "/*"):
			comment, rest, closed := strings.Cut(text[2:], "*/")
			if !closed {
				return string(out) + text
			}
			out, text = append(out, " "+strings.Repeat("\n", strings.Count(comment, "\n"))...), rest
		default:
			out, text = append(out, text[0]), text[1:]
		}
	}
	return string(out)
}
