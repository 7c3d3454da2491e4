package textfile

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestDecode(t *testing.T) {
	for name, c := range map[string]struct{ data, want string }{
		"empty":        {"", ""},
		"line endings": {"a\r\nb\rc\nd", "a\nb\nc\nd"},
		"marks":        {BOM + BOM + "a\r\n" + BOM + "b" + BOM, "a\nb" + BOM},
		"Latin-1":      {"caf\xe9", "caf\xe9"},
		"UTF-16LE":     {"\xff\xfea\x00\xe9\x00\r\x00\n\x00=\xd8\x00\xde", "aé\n😀"},
		"UTF-16BE":     {"\xfe\xff\x00a\x00\xe9", "aé"},
	} {
		if got, err := Decode([]byte(c.data)); err != nil || got != c.want {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}

func TestDecodeNamesTheCause(t *testing.T) {
	for data, want := range map[string]string{
		"\xff\xfea\x00b":                "damaged",
		"\xff\xfe=\xd8a\x00":            "damaged",
		`{\rtf1\ansi a=1}`:              "formatting",
		"a\x00=\x001\x00":               "line 1 has the byte 0x00",
		"a=1\nb\x00=\x001\x00":          "line 2 has the byte 0x00",
		"\xff\xfe\x00\x00a\x00\x00\x00": "plain text in UTF-8",
		"PK\x03\x04\x14\x00":            "plain text in UTF-8",
		"a=1\r\nb=2\x1a":                "line 2 has the byte 0x1a",
	} {
		if _, err := Decode([]byte(data)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", data, err, want)
		}
	}
}

func TestLookalike(t *testing.T) {
	for _, c := range []struct{ text, found, plain string }{
		{"--café", "", "--café"},
		{"\u2013topic", "a typographic dash (U+2013)", "-topic"},
		{"\u201ca\u201d", "a typographic quote (U+201C)", `"a"`},
		{"\uff0d\uff0da\uff1db", "a full-width character (U+FF0D)", "--a=b"},
		{"a\u00a0b\u200b", "a non-ASCII space (U+00A0)", "a b"},
	} {
		if found, plain := Lookalike(c.text), Plain(c.text); found != c.found || plain != c.plain {
			t.Errorf("%q: got %q and %q", c.text, found, plain)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, seed := range []string{"a\r\nb", BOM + "a", "\xff\xfea\x00\r\x00", "\x00\x00\xfe\xff\x00\x00\x00a"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := Decode(data)
		if err == nil && (strings.Contains(text, "\r") || strings.Contains("\n"+text, "\n"+BOM)) {
			t.Errorf("%q became %q", data, text)
		}
	})
}

func TestScanner(t *testing.T) {
	for data, want := range map[string]string{
		"a\r\nb\rc\n\n\r\rd":             "a|b|c||||d|",
		"a\r\n":                          "a|",
		BOM + "a\n\xe9":                  "a|\xe9|",
		"\xff\xfea\x00\r\x00\n\x00b\x00": "a|b|",
	} {
		for _, in := range []io.Reader{strings.NewReader(data), iotest.OneByteReader(strings.NewReader(data))} {
			got := ""
			for s := NewScanner(in); s.Scan(); {
				got += s.Text() + "|"
			}
			if got != want {
				t.Errorf("%q: got %q, want %q", data, got, want)
			}
		}
	}
}
