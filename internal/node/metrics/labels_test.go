package metrics

import (
	"strings"
	"testing"
	"time"
)

func TestEveryGroupIDGetsALabelOfItsOwn(t *testing.T) {
	ids := []string{"caf\xe9", "caf\xe8", `caf\xe9`, `"caf\xe9"`, "café", "a\x1b[2J\nb"}
	var g Groups
	for _, id := range ids {
		g.Waiting = append(g.Waiting, WaitingRebalance{Group: id, Members: 1, For: time.Minute})
	}
	r := New()
	r.RegisterGroups(func() Groups { return g })
	_, text := get(t, serve(t, r, func() error { return nil }), "/metrics")
	series := strings.Count(text, "\nweir_group_rebalance_waiting_seconds{")
	if series != len(ids) || !strings.Contains(text, `{group="café"}`) || strings.Contains(text, "\x1b") {
		t.Errorf("%d series for %d groups:\n%.300s", series, len(ids), text)
	}
}
