package records

import (
	"bytes"
	"encoding/json"
	"io"
	"net/url"
	"strings"
	"testing"

	"weir/internal/common/base/escape"
	"weir/internal/ops/console/web"
)

func FuzzLayOutJSON(f *testing.F) {
	deep := strings.Repeat("[", 999) + strings.Repeat("]", 999)
	for _, seed := range []string{`1`, ` "a\\" `, `{"a":[1e400,{ },[ ],"\":"],"a":null}`, "\"\u202e\"", deep} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if !isJSON(data) {
			return
		}
		var laidOut, got, want bytes.Buffer
		layOutJSON(data, func(_, text string) { laidOut.WriteString(text) })
		if err := json.Compact(&want, data); err != nil {
			t.Fatal(err)
		}
		if err := json.Compact(&got, laidOut.Bytes()); err != nil || !bytes.Equal(got.Bytes(), escape.JSON(want.Bytes())) {
			t.Errorf("%q became %q: %v", data, laidOut.Bytes(), err)
		}
		if laidOut.Len() > len(data)*(2*maxIndent+2) {
			t.Errorf("%d bytes became %d", len(data), laidOut.Len())
		}
	})
}

func FuzzInput(f *testing.F) {
	f.Add("time", "2026-01-31 14:00", []byte("a\xffb"))
	f.Add("offset", "1.2.-1", []byte(strings.Repeat("é", 300)+"1x2x-1"))
	f.Add("hex", "x*$", []byte{})
	f.Fuzz(func(t *testing.T, kind, text string, data []byte) {
		r := &web.Request{Form: url.Values{"start": {kind}, "at": {text}}}
		for _, cursor := range []string{"", text} {
			if p, err := parseStart(r, cursor, 0); err == nil && (p.Offset < 0 || len(p.Offsets) > maxPagedPartitions) {
				t.Errorf("%q gives %+v", text, p)
			}
		}
		if payload, err := parsePayload("value", text, kind); err == nil && (payload == nil) != (kind == "null") {
			t.Errorf("%q as %q gives %#v", text, kind, payload)
		}
		if headers, err := parseHeaders(text, kind); err == nil && len(headers) > maxShownHeaders {
			t.Errorf("%d headers", len(headers))
		}
		m, err := newMatcher(text, "regex", "")
		if err != nil {
			return
		}
		if at := m.find(t.Context(), data); at != nil {
			s := newMatchSnippet(data, keySnippetBytes, at)
			if err := s.render().Render(io.Discard); err != nil || len(s.text) > keySnippetBytes || !bytes.HasPrefix(data[s.from:], []byte(s.text)) {
				t.Errorf("snippet %+v: %v", s, err)
			}
		}
	})
}
