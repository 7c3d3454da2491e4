package demo

import (
	"strings"
	"testing"
)

func TestShortTerminalShowsLostMajority(t *testing.T) {
	v := view{nodes: make([]nodeView, maxNodes)}
	var out strings.Builder
	show(Options{Out: &out, Screen: true}, v)
	rows := strings.Split(strings.TrimSuffix(out.String(), backToPrompt), "\x1b[E\x1b[K")
	if len(rows) < maxNodes || !strings.HasPrefix(rows[3], "no majority of controllers (0 of 9 run)") || rows[len(rows)-1] == "" {
		t.Errorf("%q", rows)
	}
}
