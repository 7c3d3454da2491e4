package authorizer

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
)

// AdmitsNode reports whether who may send a node's requests from some host. The settings do not say where nodes connect from.
func AdmitsNode(policy acl.Policy, set acl.Set, who principal.Principal) bool {
	hosts := []netip.Addr{netip.IPv4Unspecified()}
	for e := range set.All() {
		first, _, _ := strings.Cut(e.Host, "/")
		if host, err := netip.ParseAddr(first); err == nil && e.ResourceType == kmsg.ACLResourceTypeCluster {
			hosts = append(hosts, host)
		}
	}
	return slices.ContainsFunc(hosts, func(host netip.Addr) bool {
		return allowsClusterAction(policy, set, acl.Subject{Principal: who, Host: host})
	})
}

func allowsClusterAction(policy acl.Policy, set acl.Set, who acl.Subject) bool {
	return policy.Decide(set, who, kmsg.ACLOperationClusterAction, kmsg.ACLResourceTypeCluster, acl.ClusterName) == acl.Allowed
}
