package rebalance_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/rebalance"
	"weir/test/harness/testnode"
)

func TestPlanFactorNeedsOnlyDescribe(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{Security: &testnode.Security{Users: []string{"viewer"}}})
	n.Start(t)
	acls := kadm.NewACLs().Allow("User:viewer").AllowHosts().Clusters().Topics("*").
		ResourcePatternType(kadm.ACLPatternLiteral)
	if _, err := n.Admin(t).CreateACLs(t.Context(), acls.Operations(kadm.OpDescribe)); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Admin(t).CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	c, err := client.Connect(client.Options{Bootstrap: n.Addr, Config: n.Secured.ClientProperties("viewer")})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	testnode.Until(t, testnode.Patience, "a plan", func() error {
		_, _, err := rebalance.PlanFactor(t.Context(), c, "orders", 1)
		return err
	})
}
