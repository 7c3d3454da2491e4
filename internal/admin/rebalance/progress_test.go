package rebalance

import (
	"strings"
	"testing"
	"time"

	"weir/internal/cli"
	"weir/internal/metadata/balance"
)

func TestStalledCopyIsNamedInsteadOfAnETA(t *testing.T) {
	var out strings.Builder
	moves := []balance.Move{{ID: balance.ID{Topic: "t"}, From: []int32{1}, To: []int32{2}, Bytes: 1000}}
	p, now := newProgress(&cli.Env{Stderr: &out}, moves), time.Unix(1, 0)
	p.report(now, 0, moves)
	for _, step := range []struct {
		copied  int64
		stalled bool
	}{{400, false}, {400, true}, {500, false}} {
		out.Reset()
		now = now.Add(stallTimeout)
		p.report(now, step.copied, moves)
		if line := out.String(); strings.Contains(line, "t-0 has made no progress") != step.stalled || strings.Contains(line, "ETA") == step.stalled {
			t.Errorf("%+v: %s", step, line)
		}
	}
}
