package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
)

// DefaultEntity stands for every user, client id or address that has no quota of its own.
const DefaultEntity = "<default>"

// Quota is the limits of one entity.
type Quota struct {
	Entity map[string]*string // names by the protocol's entity types; nil is the default
	Limits map[string]float64
}

// ReadQuotas returns all quotas.
func ReadQuotas(ctx context.Context, c *client.Client) ([]Quota, error) {
	entries, err := Quotas(ctx, c, kmsg.NewPtrDescribeClientQuotasRequest())
	if err != nil {
		return nil, err
	}
	var all []Quota
	for _, entry := range entries {
		q := Quota{Entity: map[string]*string{}, Limits: map[string]float64{}}
		for _, part := range entry.Entity {
			q.Entity[part.Type] = part.Name
		}
		for _, v := range entry.Values {
			q.Limits[v.Key] = v.Value
		}
		all = append(all, q)
	}
	return all, nil
}

// NewQuotaEntry returns an entry for AlterQuotas that has no changes yet.
func NewQuotaEntry(entity map[string]*string) kmsg.AlterClientQuotasRequestEntry {
	var entry kmsg.AlterClientQuotasRequestEntry
	for kind, name := range entity {
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: name})
	}
	return entry
}
