package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// AlterUserScramCredentials serves API key 51. The active controller decides, but each node on the way keeps the
// credentials that it logs in with: without them the nodes would lose their connections to each other. A dedicated
// controller may not know those of the brokers.
type AlterUserScramCredentials struct {
	Forward
	// NodeUsers are the users as whom this node logs in to others, by SCRAM mechanism.
	NodeUsers map[int8][]string
}

// Handle forwards the changes of all users but those whom this node would lose.
func (h *AlterUserScramCredentials) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	rest := *as[*kmsg.AlterUserSCRAMCredentialsRequest](r)
	var kept []string
	for _, d := range rest.Deletions {
		if slices.Contains(h.NodeUsers[d.Mechanism], d.Name) && !slices.Contains(kept, d.Name) {
			kept = append(kept, d.Name)
		}
	}
	rest.Deletions = slices.DeleteFunc(slices.Clone(rest.Deletions),
		func(d kmsg.AlterUserSCRAMCredentialsRequestDeletion) bool { return slices.Contains(kept, d.Name) })
	rest.Upsertions = slices.DeleteFunc(slices.Clone(rest.Upsertions),
		func(u kmsg.AlterUserSCRAMCredentialsRequestUpsertion) bool { return slices.Contains(kept, u.Name) })
	res := h.ask(ctx, &rest).(*kmsg.AlterUserSCRAMCredentialsResponse)
	for _, user := range kept {
		res.Results = append(res.Results, refuseNodeUser(c, user))
	}
	return reply(res)
}

func refuseNodeUser(c *Call, user string) kmsg.AlterUserSCRAMCredentialsResponseResult {
	row := kmsg.AlterUserSCRAMCredentialsResponseResult{User: user, ErrorCode: kerr.ClusterAuthorizationFailed.Code}
	// A broker leaves the authorization to the controller, so the client may still be anybody.
	if c.permitsCluster(kmsg.ACLOperationAlter) {
		row.ErrorCode = kerr.PolicyViolation.Code
		row.ErrorMessage = new("The nodes log in to each other as this user. " +
			"Give them another one first, and restart them.")
	}
	return row
}
