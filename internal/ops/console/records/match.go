package records

import (
	"bytes"
	"context"
	"errors"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"weir/internal/common/base/pattern"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/console/web"
)

const (
	maxQueryBytes = 1000
	// Matching takes time in proportion to the pattern's compiled size, which repetition such as {1000} multiplies.
	maxPatternSize = 2000
	// A pattern whose estimate is larger is not compiled.
	maxPatternBytes = 8 << 20
	maxCompiles     = 2 // at a time
	// Larger input is matched in a slower way that can be cancelled.
	maxUninterruptedBytes = 64 << 10
)

// matcher finds a query in records.
type matcher struct {
	texts   [][]byte       // the query, and how it is written in decoded JSON
	pattern *regexp.Regexp // nil for exact text
	in      string         // "key", "value", "headers", or "" for all
}

func newMatcher(query, mode, in string) (*matcher, error) {
	m := &matcher{in: in}
	if query == "" || len(query) > maxQueryBytes {
		return nil, web.Invalid("A query has 1 to %d bytes.", maxQueryBytes)
	}
	if in != "" && in != "key" && in != "value" && in != "headers" {
		return nil, web.Invalid("A search looks in key, value or headers, not in %.40q.", in)
	}
	switch mode {
	case "":
		for _, text := range spellings(query) {
			m.texts = append(m.texts, []byte(text))
		}
		return m, nil
	case "fold":
		texts := spellings(query)
		for i, text := range texts {
			texts[i] = regexp.QuoteMeta(text)
		}
		query = "(?i)" + strings.Join(texts, "|")
	case "regex":
	default:
		return nil, web.Invalid("The kind of match is fold or regex, not %.40q.", mode)
	}
	tooComplex := web.Invalid("The regular expression is too complex. Use smaller repetition counts.")
	size, err := pattern.Size(query)
	if bad, ok := errors.AsType[*syntax.Error](err); ok && bad.Code == syntax.ErrLarge || size > maxPatternBytes {
		return nil, tooComplex
	}
	var parsed *syntax.Regexp
	var program *syntax.Prog
	if err == nil {
		parsed, err = syntax.Parse(query, syntax.Perl)
	}
	if err == nil {
		program, err = syntax.Compile(parsed.Simplify())
	}
	if err == nil && mode == "regex" && len(program.Inst) > maxPatternSize {
		return nil, tooComplex
	}
	if err == nil {
		m.pattern, err = regexp.Compile(query)
	}
	if err != nil {
		return nil, web.Invalid("%v", err)
	}
	return m, nil
}

// spellings returns the query, the query as a part of a JSON string, and the query without the spaces of formatted JSON.
func spellings(query string) []string {
	quoted := decode.AppendString(nil, query)
	texts := []string{query, string(quoted[1 : len(quoted)-1]), strings.NewReplacer(`": `, `":`, `, "`, `,"`).Replace(query)}
	slices.Sort(texts)
	return slices.Compact(texts)
}

// find returns the start and end of the first match, or nil. Null matches nothing.
func (m *matcher) find(ctx context.Context, data []byte) []int {
	switch {
	case data == nil:
		return nil
	case m.pattern == nil:
		for _, text := range m.texts {
			if i := bytes.Index(data, text); i >= 0 {
				return []int{i, i + len(text)}
			}
		}
		return nil
	case len(data) <= maxUninterruptedBytes:
		return m.pattern.FindIndex(data)
	}
	return m.pattern.FindReaderIndex(&cancellableReader{ctx: ctx, data: bytes.NewReader(data)})
}

type cancellableReader struct {
	ctx  context.Context
	data *bytes.Reader
}

func (r *cancellableReader) ReadRune() (rune, int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, 0, err
	}
	return r.data.ReadRune()
}

// findIn looks in the decoded text, and then in the bytes.
func (m *matcher) findIn(ctx context.Context, part string, v decode.Value, limit int) (snippet, bool) {
	if m.in != "" && m.in != part {
		return snippet{}, false
	}
	if v.IsJSON() && !bytes.Equal(v.Text, v.Raw) {
		if at := m.find(ctx, v.Text); at != nil {
			s := newMatchSnippet(v.Text, limit, at)
			s.label = formatLabel(v)
			return s, true
		}
	}
	if at := m.find(ctx, v.Raw); at != nil {
		return newMatchSnippet(v.Raw, limit, at), true
	}
	return snippet{}, false
}

// match returns the record's row, with the first match marked. A nil matcher matches every record.
func (m *matcher) match(ctx context.Context, r *reader.Record, decoded *decode.Record) (row, bool) {
	if m == nil {
		return newRow(r, decoded), true
	}
	if s, ok := m.findIn(ctx, "key", decoded.Key, keySnippetBytes); ok {
		found := newRow(r, decoded)
		found.key = s
		return found, true
	}
	if s, ok := m.findIn(ctx, "value", decoded.Value, valueSnippetBytes); ok {
		found := newRow(r, decoded)
		found.value = s
		return found, true
	}
	for header := range r.Headers.All {
		for i, data := range [2][]byte{header.Key, header.Value} {
			if s, ok := m.findIn(ctx, "headers", decode.Value{Format: decode.Binary, Raw: data}, keySnippetBytes); ok {
				found := newRow(r, decoded)
				found.header = &[2]snippet{newSnippet(header.Key, keySnippetBytes), newSnippet(header.Value, keySnippetBytes)}
				found.header[i] = s
				return found, true
			}
		}
		if ctx.Err() != nil {
			break
		}
	}
	return row{}, false
}
