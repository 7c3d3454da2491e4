package access

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func TestManyUsersAreDeletedInFewRequests(t *testing.T) {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t).Bootstrap())
	var names []string
	for i := range 12 {
		names = append(names, fmt.Sprintf("u%02d", i))
		for _, mechanism := range admin.SCRAMMechanisms[i%2:] {
			hashed, err := admin.HashPassword(mechanism, "secret", admin.MinSCRAMIterations)
			c.Check(err)
			c.Check(admin.AlterSCRAM(t.Context(), c.Client, names[i], []admin.SCRAMPassword{hashed}, nil))
		}
	}
	remove := func(ctx context.Context, s *short.Session) error { return DeleteUsers(ctx, s, names[1:], false) }
	c.Await(short.Session{}, ListUsers, 0, `u11`)
	c.Expect(short.Session{}, remove, 1, `Nothing was changed`)
	c.ExpectFewRequests(short.Session{Yes: true}, remove, 6, `Deleted user u01\. .*Deleted user u11\.`,
		kmsg.DescribeUserSCRAMCredentials)
	c.Expect(short.Session{}, ListUsers, 0, `MECHANISMS u00 SCRAM-SHA-256,SCRAM-SHA-512$`)
}
