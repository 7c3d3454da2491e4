package escape

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
)

func TestOrdinaryTextIsUnchanged(t *testing.T) {
	for _, s := range []string{"", "orders-1", `DOMAIN\user`, `a "b" 100%`, "café 注文\u3000שלום", "می\u200cخواهم", "\ufffd"} {
		if Text(s) != s || Name(s) != s || Sprintf("%s", s) != s {
			t.Errorf("%q became %q and %q", s, Text(s), Name(s))
		}
	}
}

func TestControlsAndInvalidBytesAreEscaped(t *testing.T) {
	const raw, want = "é\r\n\t\x1b\x7f\u009b\u202e\u2028\xe9\xe8.", `é\r\n\t\x1b\x7f\u009b\u202e\u2028\xe9\xe8.`
	if Text(raw) != want || Text(want) != want || Name(raw) != `"`+want+`"` {
		t.Errorf("text %q, name %q", Text(raw), Name(raw))
	}
	got := Sprintf("%s|%s|%q|%5.1f|%v", Lines("a\n\tb\r"), Join([]string{"c\n", "d"}), "\n", 1.25, nil)
	if want := "a\n\tb\\r|c\\n\nd|\"\\n\"|  1.2|<nil>"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestJSONLogKeepsItsValues(t *testing.T) {
	const id = "a\n\x1b\u009b\u202e"
	var out strings.Builder
	slog.New(slog.NewJSONHandler(JSONWriter{&out}, nil)).Info(id)
	var entry struct{ Msg string }
	line, ended := strings.CutSuffix(out.String(), "\n")
	if err := json.Unmarshal([]byte(line), &entry); err != nil || entry.Msg != id || !ended || !isPlain(line) {
		t.Errorf("%q: %v", &out, err)
	}
}

func TestTruncatedEscapesWhatItKeeps(t *testing.T) {
	for text, want := range map[string]string{"abc": "abc", "a\nbc": `a\nb...`, "abé": `ab\xc3...`} {
		if got := Truncated(text, 3); got != want {
			t.Errorf("Truncated(%q, 3) = %s, want %s", text, got, want)
		}
	}
}
