package jaas

import (
	"strings"
	"testing"
)

func FuzzFindOptions(f *testing.F) {
	f.Add(`Module required a="b\101\"" c='d' ssl.key.password=e;`)
	f.Fuzz(func(t *testing.T, text string) {
		for name := range FindOptions(text) {
			if name == "" || !strings.Contains(text, name) {
				t.Errorf("option %q", name)
			}
		}
	})
}
