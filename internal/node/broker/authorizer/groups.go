package authorizer

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
	"weir/internal/node/metadata/image"
)

// DescribeGroupACLs returns whether the cluster has ACLs for groups, and which nodes would ignore them.
func DescribeGroupACLs(img *image.Image, voters []int32) (status sasl.OAuthStatus) {
	for e := range img.ACLs().All() {
		if principal.IsGroup(e.Principal) {
			status.HasGroupACLs = true
			status.HasGroupDeny = status.HasGroupDeny || e.Permission == kmsg.ACLPermissionTypeDeny
		}
	}
	features := map[int32][]image.FeatureRange{}
	for _, id := range voters {
		if c, registered := img.Controller(id); registered {
			features[id] = c.Features
		} else if !img.Features().ControllerRegistrations() { // otherwise it has never run
			features[id] = nil
		}
	}
	for b := range img.Brokers() {
		features[b.ID] = b.Features
	}
	for id, listed := range features {
		if _, ok := image.SupportedRange(listed, meaning.FeatureGroupACLs); !ok {
			status.WithoutGroups = append(status.WithoutGroups, id)
		}
	}
	slices.Sort(status.WithoutGroups)
	return status
}
