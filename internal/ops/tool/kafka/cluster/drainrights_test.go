package cluster

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/test/harness/testnode"
)

func TestDrainWithFewRights(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{Security: &testnode.Security{Users: []string{"operator"}}})
	n.Start(t)
	c := shorttest.Connect(t, n.Addr)
	var err error
	c.Client, err = client.Connect(client.Options{Bootstrap: n.Addr, Config: n.Secured.ClientProperties("operator")})
	c.Check(err)
	defer c.Close()
	allow := func(acls *kadm.ACLBuilder, operations ...kadm.ACLOperation) {
		acls = acls.Allow("User:operator").AllowHosts().ResourcePatternType(kadm.ACLPatternLiteral)
		_, err := n.Admin(t).CreateACLs(t.Context(), acls.Operations(operations...))
		c.Check(err)
	}
	plain, drain := short.Session{Yes: true}, forBroker(1, Drain)

	c.Expect(plain, drain, 1, `authorization failed.*needs DESCRIBE and DESCRIBE_CONFIGS`)
	allow(kadm.NewACLs().Clusters(), kadm.OpDescribe, kadm.OpDescribeConfigs)
	c.Await(plain, drain, 1, `Not examined: hidden topics.*ALTER_CONFIGS`)
	allow(kadm.NewACLs().Clusters(), kadm.OpAlterConfigs)
	c.Await(plain, drain, 0, `may still lead partitions that this client cannot see`)
	c.Expect(plain, ListDrains, 0, `the counts may be too low`)
	c.Expect(short.Session{Output: "json"}, ListDrains, 0, `"lag": null, "trend": "unknown"`)
	allow(kadm.NewACLs().Topics("*"), kadm.OpDescribe)
	c.Await(plain, drain, 0, `is drained, and leads no partition`)
}
