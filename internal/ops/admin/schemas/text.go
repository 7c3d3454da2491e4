package schemas

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/textfile"
	"weir/internal/common/security/bounded"
)

// ReadFile returns the text of a schema file.
func ReadFile(path string) (string, error) {
	data, err := bounded.ReadFile(path, schema.MaxTotalBytes)
	if err != nil {
		return "", err
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	if strings.TrimSpace(text) == "" {
		return "", fmt.Errorf("%s is empty", path)
	}
	return text, nil
}

// GuessType returns the format of a file. It is not sure about JSON that could be either Avro or JSON Schema.
func GuessType(path, text string) (_ sr.SchemaType, sure bool) {
	var top struct {
		Schema string `json:"$schema"`
		Type   any    `json:"type"`
	}
	switch extension := strings.ToLower(filepath.Ext(path)); {
	case extension == ".avsc":
		return sr.TypeAvro, true
	case extension == ".proto", extension != ".json" && strings.IndexAny(strings.TrimSpace(text), `{["`) != 0:
		return sr.TypeProtobuf, true
	case json.Unmarshal([]byte(text), &top) != nil: // a union, a name, or a syntax error
		return sr.TypeAvro, false
	case top.Schema != "" || top.Type == "object":
		return sr.TypeJSON, true
	}
	return sr.TypeAvro, top.Type == "record" || top.Type == "enum" || top.Type == "fixed"
}

// CheckJSON returns an error that names the line of a syntax error, if there is one.
func CheckJSON(text string) error {
	syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal([]byte(text), new(json.RawMessage)))
	if !ok {
		return nil
	}
	return fmt.Errorf("line %d is not JSON: %w", 1+strings.Count(text[:max(0, syntax.Offset-1)], "\n"), syntax)
}

// Indent lays out a schema for reading, since registries store JSON on one line. The result has no final line break.
func Indent(text string) string {
	var out bytes.Buffer
	if countIndents(text) <= schema.MaxBytes && json.Indent(&out, []byte(text), "", "  ") == nil {
		text = out.String()
	}
	return strings.TrimSpace(strings.ReplaceAll(text, "\r\n", "\n"))
}

// countIndents estimates what indenting adds, which grows with the square of the nesting.
func countIndents(text string) (count int) {
	tokens := json.NewDecoder(strings.NewReader(text))
	tokens.UseNumber()
	for depth := 0; ; count += depth {
		switch token, err := tokens.Token(); {
		case err != nil:
			return count
		case token == json.Delim('{'), token == json.Delim('['):
			depth++
		case token == json.Delim('}'), token == json.Delim(']'):
			depth--
		}
	}
}
