package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// security returns the handlers for ACLs, SCRAM credentials, delegation tokens and quotas that both kinds of listener serve.
func (n *Node) security(c Controller) []Handler {
	return []Handler{
		&DescribeACLs{Images: n.Images},
		&AlterACLs{*n.forwardChange(kmsg.CreateACLs, c)},
		&AlterACLs{*n.forwardChange(kmsg.DeleteACLs, c)},
		&DescribeUserScramCredentials{Images: n.Images},
		&AlterUserScramCredentials{*n.forwardChange(kmsg.AlterUserSCRAMCredentials, c), n.NodeUsers},
		&DescribeDelegationToken{Images: n.Images, Secret: n.TokenSecret},
		&AlterDelegationTokens{*n.forwardChange(kmsg.CreateDelegationToken, c)},
		&AlterDelegationTokens{*n.forwardChange(kmsg.RenewDelegationToken, c)},
		&AlterDelegationTokens{*n.forwardChange(kmsg.ExpireDelegationToken, c)},
		n.forwardChange(kmsg.AlterClientQuotas, c),
	}
}
