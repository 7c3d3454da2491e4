package api

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
)

// DescribeClientQuotas serves API key 48 (KIP-546), versions 0–1, from this node's image.
//
//	v1  flexible
type DescribeClientQuotas struct{ Images Images }

// Key is DescribeClientQuotas.
func (*DescribeClientQuotas) Key() kmsg.Key { return kmsg.DescribeClientQuotas }

func (*DescribeClientQuotas) rule() rule {
	return onCluster(kmsg.ACLOperationDescribeConfigs, func(req *kmsg.DescribeClientQuotasRequest, err error) kmsg.Response {
		return &kmsg.DescribeClientQuotasResponse{Version: req.Version, ErrorCode: code(err)}
	})
}

// Handle lists the entities that match the filter, with their quotas.
func (h *DescribeClientQuotas) Handle(_ context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.DescribeClientQuotasRequest](r)
	filter, err := readQuotaFilter(req)
	if err != nil {
		return reply(&kmsg.DescribeClientQuotasResponse{Version: req.Version, ErrorCode: code(err), ErrorMessage: messageOf(err)})
	}
	res := &kmsg.DescribeClientQuotasResponse{Version: req.Version, ErrorMessage: new(string)}
	res.Entries = []kmsg.DescribeClientQuotasResponseEntry{} // null means an error
	var last image.QuotaEntity
	for q := range h.Images.Image().ClientQuotas().All() {
		if !filter.matches(q.Entity) {
			continue
		}
		if len(res.Entries) == 0 || q.Entity != last {
			var row kmsg.DescribeClientQuotasResponseEntry
			for entityType, name := range q.Entity.Parts {
				row.Entity = append(row.Entity, kmsg.DescribeClientQuotasResponseEntryEntity{Type: entityType, Name: name.Nullable()})
			}
			if err := c.reserveRow(&row); err != nil {
				return wire.Fail{Err: err}
			}
			res.Entries, last = append(res.Entries, row), q.Entity
		}
		row := &res.Entries[len(res.Entries)-1]
		row.Values = append(row.Values, kmsg.DescribeClientQuotasResponseEntryValue{Key: q.Key, Value: q.Value})
	}
	return reply(res)
}

// quotaFilter selects entities that have a matching part for each component. A strict one allows no other part.
type quotaFilter struct {
	components map[string]kmsg.DescribeClientQuotasRequestComponent
	strict     bool
}

func (f quotaFilter) matches(entity image.QuotaEntity) bool {
	matched := 0
	for entityType, name := range entity.Parts {
		c, ok := f.components[entityType]
		switch {
		case ok && (c.MatchType == kmsg.QuotasMatchTypeAny || name == image.QuotaNameOf(c.Match)):
			matched++
		case f.strict:
			return false
		}
	}
	return matched == len(f.components)
}

func readQuotaFilter(req *kmsg.DescribeClientQuotasRequest) (quotaFilter, error) {
	f := quotaFilter{components: map[string]kmsg.DescribeClientQuotasRequestComponent{}, strict: req.Strict}
	for _, c := range req.Components {
		_, repeated := f.components[c.EntityType]
		var problem string
		switch {
		case c.EntityType == "":
			problem = "Invalid empty entity type."
		case repeated:
			problem = "Entity type " + c.EntityType + " cannot appear more than once in the filter."
		case new(image.QuotaEntity).Part(c.EntityType) == nil:
			return f, refuse(kerr.UnsupportedVersion, "Unsupported entity type "+c.EntityType)
		case c.MatchType == kmsg.QuotasMatchTypeExact && c.Match == nil:
			problem = "Request specified MATCH_TYPE_EXACT, but set match string to null."
		case c.MatchType == kmsg.QuotasMatchTypeDefault && c.Match != nil:
			problem = "Request specified MATCH_TYPE_DEFAULT, but also specified a match string."
		case c.MatchType == kmsg.QuotasMatchTypeAny && c.Match != nil:
			problem = "Request specified MATCH_TYPE_SPECIFIED, but also specified a match string."
		case c.MatchType < kmsg.QuotasMatchTypeExact || c.MatchType > kmsg.QuotasMatchTypeAny:
			problem = fmt.Sprintf("Unknown match type %d", c.MatchType)
		}
		if problem != "" {
			return f, refuse(kerr.InvalidRequest, problem)
		}
		f.components[c.EntityType] = c
	}
	if _, ip := f.components[image.QuotaIP]; ip && len(f.components) > 1 {
		return f, refuse(kerr.InvalidRequest,
			"Invalid entity filter component combination. IP filter component should not be used with user or clientId filter component.")
	}
	return f, nil
}
