package link

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/config"
	"weir/internal/metadata/policy"
	"weir/internal/mirror/plan"
)

// checkSchemasHidden finds out whether the source may hide the registry's topic. That matters if this cluster has a
// registry, which would give the ids of the copied records to other schemas.
func (r *runner) checkSchemasHidden(ctx context.Context, x *round, listed []kmsg.MetadataResponseTopic) error {
	isRegistry := func(t kmsg.MetadataResponseTopic) bool { return t.Topic != nil && *t.Topic == config.RegistryTopic }
	if x.link.Closed || !policy.HasSchemas(x.img) || slices.ContainsFunc(listed, isRegistry) ||
		!plan.NeedsSchemas(x.img, x.link, listed) {
		r.next.hidesSchemas, r.schemasProbed = false, 0
		return nil
	}
	// Each refusal is a line in the source's audit log. A topic that is granted later shows up in the listing.
	now := r.o.Clock.Now()
	if r.schemasProbed != x.link.Counter || r.next.hidesSchemas && !now.Before(r.schemasProbeAt) {
		configs, err := r.readConfigs(ctx, []string{config.RegistryTopic})
		if err != nil {
			return err
		}
		_, err = configs.compare(config.RegistryTopic, nil) // the right is checked before the topic is looked up
		r.next.hidesSchemas = isDenied(err)
		r.schemasProbed, r.schemasProbeAt = x.link.Counter, now.Add(slowRounds*r.o.Interval)
	}
	if r.next.hidesSchemas {
		x.topics.HoldBack(x.img, x.link)
	}
	return nil
}
