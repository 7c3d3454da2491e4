package consumergroups

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func TestManyGroups(t *testing.T) {
	t.Parallel()
	bootstrap := weirtest.Start(t, weirtest.Topic("t", 2)).Bootstrap()
	c := shorttest.Connect(t, bootstrap)
	c.Write("t", 0, 3)
	c.Write("t", 1, 5)
	var ids []string
	for i := range int32(20) {
		ids = append(ids, fmt.Sprintf("g%02d", i))
		c.Check(group.Store(t.Context(), c.Client, ids[i], group.Offsets{{Topic: "t", Partition: i % 2}: 1}))
	}
	type action func(context.Context, *cli.Env, *client.Client, *cli.Given, []string) error
	command := func(act action, line string) shorttest.Command {
		return func(ctx context.Context, s *short.Session) error {
			g, err := flags().Parse(s.Env, strings.Fields("--all-groups --bootstrap-server "+bootstrap+" "+line))
			c.Check(err)
			return act(ctx, s.Env, s.Client, g, ids)
		}
	}
	var s short.Session
	c.ExpectFewRequests(s, command(describe, "--describe"), 6, `g18 t 0 1 3 2 .* g19 t 1 1 5 4 `)
	c.Expect(s, command(reset, "--reset-offsets --all-topics --to-latest --execute"), 0, `g18 t 0 3 g19 t 1 5`)
	c.Expect(s, command(describe, "--describe"), 0, `g00 t 0 3 3 0 .* g19 t 1 5 5 0 `)
}
