package rebalance

import (
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/admin/rebalance"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
	fake "weir/test/harness/fakecluster"
)

func newOptions(c *fake.Cluster, leaving ...int32) Options {
	return Options{Options: rebalance.Options{
		Options: client.Options{Bootstrap: c.Address()}, Leaving: leaving, Rate: 1000, IgnoreTraffic: true,
	}}
}

func TestUnattendedRunNeedsYesOnlyAfterAWarning(t *testing.T) {
	for name, x := range map[string]struct {
		leaving      []int32
		execute, yes bool
		wantErr      string
		want         []int32
	}{
		"no warning":           {leaving: []int32{2}, execute: true, want: []int32{1, 4}},
		"a plan":               {leaving: []int32{2, 4}, want: []int32{1, 2}},
		"a lost rack":          {leaving: []int32{2, 4}, execute: true, wantErr: "Nothing was", want: []int32{1, 2}},
		"a lost rack, and yes": {leaving: []int32{2, 4}, execute: true, yes: true, want: []int32{1, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			fake.Run(t, func(c *fake.Cluster) {
				c.Do(func(s *fake.State) {
					s.Before = func(kmsg.Request) {
						fake.Finish(&s.T)
						fake.Finish(&s.U)
					}
				})
				o := newOptions(c, x.leaving...)
				o.Execute, o.Yes = x.execute, x.yes
				c.Expect(Run(c.Ctx, &cli.Env{Stdout: io.Discard, Stderr: t.Output()}, o), x.wantErr)
				c.ExpectReplicas(x.want...)
			})
		})
	}
}

func TestNewWarningsNeedConsentAgain(t *testing.T) {
	var printed strings.Builder
	s := &short.Session{Env: &cli.Env{Stderr: &printed}}
	err := newObserver(s).Confirm(t.Context(), []string{"a disk fills"})
	if err == nil || err.Error() != move.ErrNewWarnings.Error() || !strings.Contains(printed.String(), "a disk fills") {
		t.Errorf("%v: %s", err, &printed)
	}
	s.Yes = true
	if err := newObserver(s).Confirm(t.Context(), []string{"a disk fills"}); err != nil {
		t.Error(err)
	}
}

func TestCancellationThatStopsWritesNeedsYes(t *testing.T) {
	fake.Run(t, func(c *fake.Cluster) {
		c.Do(func(s *fake.State) {
			fake.Reassign(&s.T, 3, 4)
			s.T.ISR, s.Configs["t"]["min.insync.replicas"] = []int32{1, 3}, "2"
			moves := []balance.Move{{ID: s.T.ID, From: []int32{1, 2}, To: []int32{3, 4}}}
			s.Edit(balance.Begin(moves, func(string) map[string]string { return nil })...)
		})
		e, o := &cli.Env{Stderr: t.Output()}, newOptions(c)
		o.Cancel = true
		c.Expect(Run(c.Ctx, e, o), "Nothing was changed")
		c.ExpectReplicas(3, 4, 1, 2)
		o.Yes = true
		c.Expect(Run(c.Ctx, e, o), "")
		c.ExpectReplicas(1, 2)
	})
}
