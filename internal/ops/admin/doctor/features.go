package doctor

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
	"weir/internal/ops/admin/client"
)

// groupFeatures are the features without which some clients cannot run, with what they enable.
var groupFeatures = [...]struct{ name, enables string }{
	{image.FeatureGroup, "consumers with group.protocol=consumer"},
	{image.FeatureShare, "share consumers"},
	{image.FeatureStreams, "Kafka Streams applications with group.protocol=streams"},
}

// features finds the features that are off although every broker supports them. A stopped one may not, and then
// blocks the upgrade.
func (r *reader) features(ctx context.Context) error {
	available := map[string]int{} // brokers by feature
	for _, id := range r.Living() {
		req := client.VersionsRequest()
		res, err := client.SendTo[*kmsg.ApiVersionsResponse](ctx, r.Client, "describeFeatures", id, req)
		if err != nil {
			return err
		}
		for _, f := range res.FinalizedFeatures {
			r.HasELR = r.HasELR || f.Name == image.FeatureELR && f.MaxVersionLevel > 0
		}
		for _, f := range res.SupportedFeatures {
			enabled := func(final kmsg.ApiVersionsResponseFinalizedFeature) bool {
				return final.Name == f.Name && final.MaxVersionLevel > 0
			}
			if f.MaxVersion > 0 && !slices.ContainsFunc(res.FinalizedFeatures, enabled) {
				available[f.Name]++
			}
		}
	}
	for _, f := range groupFeatures {
		if n := available[f.name]; n > 0 && n == len(r.Brokers) {
			r.Disabled = append(r.Disabled, f.name)
		}
	}
	return nil
}

func disabledFeatures(c *Cluster) (out []Finding) {
	for _, f := range groupFeatures {
		if slices.Contains(c.Disabled, f.name) {
			out = append(out, Finding{
				Severity: Advice, Title: fmt.Sprintf("the feature %s is off", f.name), Why: f.enables + " cannot run",
				Cures: []Cure{{
					What: "enable it", Cost: "versions that lack the feature can no longer serve these clients, or may not join at all",
					Command: fmt.Sprintf("weir features %s upgrade --feature %s=1", c.ConnectFlags, f.name),
				}},
			})
		}
	}
	return out
}
