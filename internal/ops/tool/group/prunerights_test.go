package group

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/test/harness/fakecluster"
	"weir/weirtest"
)

// startWithAuthorizer returns a cluster in which the groups r-1 and r-2 have committed.
func startWithAuthorizer(t *testing.T) *shorttest.Cluster {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t, weirtest.Topic("t", 1),
		weirtest.Setting("offsets.topic.num.partitions", "1"),
		weirtest.Setting("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		weirtest.Setting("allow.everyone.if.no.acl.found", "true")).Bootstrap())
	commit(t, c, "r-1", 1)
	commit(t, c, "r-2", 1)
	return c
}

// allowOnlyDescribe takes all other rights on a resource away, and returns when the broker lists that ACL.
func allowOnlyDescribe(t *testing.T, c *shorttest.Cluster, resource *kadm.ACLBuilder) {
	admin := kadm.NewClient(client.Library(c.Client))
	acls := resource.Allow("User:*").AllowHosts("*").Operations(kadm.OpDescribe)
	acls.ResourcePatternType(kadm.ACLPatternLiteral)
	_, err := admin.CreateACLs(t.Context(), acls)
	c.Check(err)
	c.Await(plain, func(ctx context.Context, _ *short.Session) error {
		found, err := admin.DescribeACLs(ctx, acls)
		if err == nil && len(found[0].Described) == 0 {
			return fmt.Errorf("the ACL is not listed: %+v", found)
		}
		return err
	}, 0, `^$`)
}

func TestNoGroupIsDeletedOnceItsCommitsCannotBeRead(t *testing.T) {
	c := startWithAuthorizer(t)
	since := markTime(t)
	meanwhile := func() {
		commit(t, c, "r-2", 1)
		allowOnlyDescribe(t, c, kadm.NewACLs().Topics("__consumer_offsets"))
	}
	c.Expect(shorttest.Answer("yes", meanwhile), prune("r-.*", since), 1, `Deleted 0 groups.*(?i:authoriz)`)
	expectGroups(t, c, "r-1", "r-2")
}

func TestGroupThatMayNotBeDeletedFailsTheCommand(t *testing.T) {
	c := startWithAuthorizer(t)
	allowOnlyDescribe(t, c, kadm.NewACLs().Groups("r-1"))
	c.Expect(yes, prune("r-.*", markTime(t)), 1, `Deleted 1 group.*1 group could not be deleted; r-1`)
	expectGroups(t, c, "r-1")
}

func TestEachAlternativeOfAPatternMayMatchAWholeID(t *testing.T) {
	listed := []group.Listed{{ID: "r-1"}, {ID: "r-10"}, {ID: "r-100"}}
	if got := (Abandoned{Match: "r-1|r-10"}).selectEmpty(nil, listed); len(got) != 2 {
		t.Errorf("got %v", got)
	}
}

func TestNothingIsDeletedUnlessAllGroupsAreListed(t *testing.T) {
	fakecluster.Run(t, func(c *fakecluster.Cluster) {
		c.Do(func(s *fakecluster.State) {
			s.After = func(response kmsg.Response) {
				if res, ok := response.(*kmsg.ListGroupsResponse); ok {
					res.ErrorCode = kerr.UnknownServerError.Code
				}
			}
		})
		err := Abandoned{Match: ".*"}.Delete(c.Ctx, &short.Session{Client: c.Client})
		c.Expect(err, "not all groups could be listed")
	})
}
