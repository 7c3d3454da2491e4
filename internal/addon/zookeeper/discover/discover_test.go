package discover

import (
	"fmt"
	"testing"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"a":             "{[a:2181] }",
		"a:1, [::1]/k":  "{[a:1 [::1]:2181] /k}",
		"a:1/":          "{[a:1] }",
		"a:1/k,b:1/k":   "error",
		"a:1;b:1":       "error",
		"a:1 b:1":       "error",
		"--list":        "error",
		"zk://a":        "error",
		"a:port":        "error",
		"/k":            "error",
		"a:1/k/../more": "error",
	} {
		c, err := Parse(text)
		got := fmt.Sprint(c)
		if err != nil {
			got = "error"
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func FuzzParsers(f *testing.F) {
	f.Add(`{"endpoints":["Q://0.0.0.0:1"],"listener_security_protocol_map":{"Q":"PLAINTEXT"}}`)
	f.Add("a:1,b/k")
	f.Fuzz(func(t *testing.T, text string) {
		if n, err := parseNode("1", []byte(text), "reached"); err == nil && (n.Listeners[0].Host == "" || n.Listeners[0].Host == "0.0.0.0") {
			t.Errorf("%v cannot be dialed", n)
		}
		if c, err := Parse(text); err == nil && len(c.Servers) == 0 {
			t.Error("no servers")
		}
	})
}
