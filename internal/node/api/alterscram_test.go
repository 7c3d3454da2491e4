package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyAnAdministratorLearnsTheNodesUser(t *testing.T) {
	r := newSecuredRig(t)
	r.grants.allow("operator", "ALTER CLUSTER kafka-cluster")
	wanted := map[string]*kerr.Error{"operator": kerr.PolicyViolation, "stranger": kerr.ClusterAuthorizationFailed}
	for user, want := range wanted {
		row := refuseNodeUser(r.callAs(user, &kmsg.AlterUserSCRAMCredentialsRequest{}), "nodes")
		if row.ErrorCode != want.Code {
			t.Errorf("%s got %+v", user, row)
		}
	}
}
