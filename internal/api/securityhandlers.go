package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/metadata/image"
)

// security returns the handlers for ACLs, SCRAM credentials, delegation tokens and quotas that both kinds of listener serve.
func (n *Node) security(c Controller) []Handler {
	forward := func(k kmsg.Key, settled func(kmsg.Request, kmsg.Response, *image.Image) bool) *Forward {
		return &Forward{API: k, Controller: c, Images: n.Images, Settled: settled}
	}
	return []Handler{
		&DescribeACLs{Images: n.Images},
		&AlterACLs{*forward(kmsg.CreateACLs, aclsCreated)},
		&AlterACLs{*forward(kmsg.DeleteACLs, aclsDeleted)},
		&DescribeUserScramCredentials{Images: n.Images},
		forward(kmsg.AlterUserSCRAMCredentials, scramCredentialsAltered),
		&DescribeDelegationToken{Images: n.Images, Secret: n.TokenSecret},
		&AlterDelegationTokens{*forward(kmsg.CreateDelegationToken, tokenAltered(n.TokenSecret))},
		&AlterDelegationTokens{*forward(kmsg.RenewDelegationToken, tokenAltered(n.TokenSecret))},
		&AlterDelegationTokens{*forward(kmsg.ExpireDelegationToken, tokenAltered(n.TokenSecret))},
		forward(kmsg.AlterClientQuotas, clientQuotasAltered),
	}
}
