package avro

import (
	"encoding/json"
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
	return (&jsonReader{text + " ", maxDepth}).read(0)
}

// jsonReader splits JSON that is known to be valid and to end with a space.
type jsonReader struct {
	rest     string
	maxDepth int
}

const separators = " \t\r\n,:"

func (r *jsonReader) peek() byte {
	r.rest = strings.TrimLeft(r.rest, separators)
	return r.rest[0]
}

func (r *jsonReader) read(depth int) (n node, err error) {
	first := r.peek()
	start := r.rest
	switch first {
	case '{', '[':
		n.items, err = r.readItems(first == '{', depth+1)
	case '"':
		n.text, err = r.readString()
	default:
		r.rest = r.rest[strings.IndexAny(r.rest, separators+"]}"):]
	}
	n.raw = start[:len(start)-len(r.rest)]
	return n, err
}

func (r *jsonReader) readString() (string, error) {
	quoted := r.rest[:quotedLength(r.rest)]
	r.rest = r.rest[len(quoted):]
	if !strings.Contains(quoted, `\`) {
		return quoted[1 : len(quoted)-1], nil
	}
	var text string
	err := json.Unmarshal([]byte(quoted), &text)
	return text, err
}

// readItems gives a repeated key its first position and its last value, as Java does.
func (r *jsonReader) readItems(object bool, depth int) (items []node, err error) {
	if depth > r.maxDepth {
		return nil, fmt.Errorf("%w: the JSON is nested more than %d levels deep", schema.ErrLimit, r.maxDepth)
	}
	positions := map[string]int{}
	for r.rest = r.rest[1:]; !strings.ContainsRune("]}", rune(r.peek())); {
		key := ""
		if object {
			if key, err = r.readString(); err != nil {
				return nil, err
			}
		}
		item, err := r.read(depth)
		if err != nil {
			return nil, err
		}
		item.key = key
		if i, repeated := positions[key]; repeated {
			items[i] = item
			continue
		}
		if object {
			positions[key] = len(items)
		}
		items = append(items, item)
	}
	r.rest = r.rest[1:]
	return items, nil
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
