package link

import (
	"context"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/plan"
	"weir/internal/addon/mirror/source"
	"weir/internal/common/config"
	"weir/internal/node/metadata/policy"
)

// probeFetchVersion is the last version of Fetch that needs no topic id, which a source may hide.
const probeFetchVersion = 12

// checkSchemasDenied holds a link back if it may not copy the registry's topic. One that the source does not list may
// be hidden or missing. That matters only if this cluster has a registry, which would give its ids to other schemas.
func (r *runner) checkSchemasDenied(ctx context.Context, x *round, listed []kmsg.MetadataResponseTopic) error {
	isRegistry := func(t *kmsg.MetadataResponseTopic) bool { return t.Topic != nil && *t.Topic == config.RegistryTopic }
	isNew := slices.ContainsFunc(x.topics.Create, isRegistry)
	isListed := slices.ContainsFunc(listed, func(t kmsg.MetadataResponseTopic) bool { return isRegistry(&t) })
	mayBeHidden := !isListed && !x.link.Closed && policy.HasSchemas(x.img) && plan.NeedsSchemas(x.img, x.link, listed)
	if !isNew && !mayBeHidden {
		r.next.deniesSchemas, r.schemasProbed = false, 0
		return nil
	}
	now, isDue := r.o.Clock.Now(), isNew
	if r.next.deniesSchemas { // each refusal is a line in the source's audit log
		isDue = !now.Before(r.schemasProbeAt)
	}
	if isDue || r.schemasProbed != x.link.Counter {
		isRefused, err := r.probeSchemas(ctx)
		if err != nil {
			return err
		}
		r.next.deniesSchemas = isRefused
		r.schemasProbed, r.schemasProbeAt = x.link.Counter, now.Add(slowRounds*r.o.Interval)
	}
	if r.next.deniesSchemas {
		x.topics.Create = slices.DeleteFunc(x.topics.Create, isRegistry)
		x.topics.HoldBack(x.img, x.link)
	}
	return nil
}

// probeSchemas reports whether the source denies DESCRIBE_CONFIGS or READ on the registry's topic. A broker checks a
// right before it looks anything up, so any of them can be asked, and for a partition that does not exist.
func (r *runner) probeSchemas(ctx context.Context) (isRefused bool, _ error) {
	configs, err := r.readConfigs(ctx, []string{config.RegistryTopic})
	if err != nil {
		return false, err
	}
	if _, refusal := configs.compare(config.RegistryTopic, nil); refusal != nil {
		return isDenied(refusal), nil
	}
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition = math.MaxInt32
	req := kmsg.NewPtrFetchRequest()
	req.Version = probeFetchVersion
	req.Topics = []kmsg.FetchRequestTopic{
		{Topic: config.RegistryTopic, Partitions: []kmsg.FetchRequestTopicPartition{partition}},
	}
	res, err := callSource[*kmsg.FetchResponse](ctx, r, source.AnyBroker, req)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(res.Topics, func(t kmsg.FetchResponseTopic) bool {
		return len(t.Partitions) > 0 && t.Partitions[0].ErrorCode == kerr.TopicAuthorizationFailed.Code
	}), nil
}
