package image

import (
	"cmp"
	"iter"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
)

// Types of the parts of a quota's entity.
const (
	QuotaUser     = "user"
	QuotaClientID = "client-id"
	QuotaIP       = "ip"
)

// Keys of client quotas.
const (
	QuotaProducerByteRate       = "producer_byte_rate"
	QuotaConsumerByteRate       = "consumer_byte_rate"
	QuotaRequestPercentage      = "request_percentage"
	QuotaControllerMutationRate = "controller_mutation_rate"
	QuotaConnectionCreationRate = "connection_creation_rate"
)

// QuotaName is one part of an entity: absent (the zero value), the default of its type, or a name.
type QuotaName struct {
	Present bool
	Default bool
	Name    string
}

// QuotaNameOf reads a name as records and requests write it: null is the default.
func QuotaNameOf(name *string) QuotaName {
	if name == nil {
		return QuotaName{Present: true, Default: true}
	}
	return QuotaName{Present: true, Name: *name}
}

// Nullable returns the name as records and requests write it.
func (n QuotaName) Nullable() *string {
	if n.Default {
		return nil
	}
	return &n.Name
}

// Addr returns the address that an ip part names. It returns false for a host name.
func (n QuotaName) Addr() (netip.Addr, bool) {
	addr, err := netip.ParseAddr(strings.Trim(n.Name, "[]"))
	return addr, err == nil
}

func (n QuotaName) rank() int {
	switch {
	case !n.Present:
		return 0
	case n.Default:
		return 1
	}
	return 2
}

func (n QuotaName) compare(o QuotaName) int {
	return cmp.Or(cmp.Compare(n.rank(), o.rank()), cmp.Compare(n.Name, o.Name))
}

// QuotaEntity is whom a quota applies to: a user, a client id, both, or an IP address. It is comparable.
type QuotaEntity struct {
	User     QuotaName
	ClientID QuotaName
	IP       QuotaName
}

// Part returns the entity's part of a type, or nil if the type is unknown.
func (e *QuotaEntity) Part(entityType string) *QuotaName {
	switch entityType {
	case QuotaUser:
		return &e.User
	case QuotaClientID:
		return &e.ClientID
	case QuotaIP:
		return &e.IP
	}
	return nil
}

// SetPart sets a part as records and requests write it. It returns false if the type is unknown.
func (e *QuotaEntity) SetPart(entityType string, name *string) bool {
	part := e.Part(entityType)
	if part != nil {
		*part = QuotaNameOf(name)
	}
	return part != nil
}

// Parts yields the type and name of each part that is present.
func (e QuotaEntity) Parts(yield func(string, QuotaName) bool) {
	for _, entityType := range [...]string{QuotaClientID, QuotaIP, QuotaUser} {
		if name := *e.Part(entityType); name.Present && !yield(entityType, name) {
			return
		}
	}
}

// ClientQuota is one limit of one entity.
type ClientQuota struct {
	Entity QuotaEntity
	Key    string
	Value  float64
}

// Record returns the record that sets or removes the quota.
func (q ClientQuota) Record(remove bool) records.Versioned {
	r := &records.ClientQuotaRecord{Key: q.Key, Value: q.Value, Remove: remove}
	for entityType, name := range q.Entity.Parts {
		r.Entity = append(r.Entity, records.ClientQuotaRecordEntity{EntityType: entityType, EntityName: name.Nullable()})
	}
	return records.Versioned{Record: r}
}

// ClientQuotas is the immutable set of all client quotas.
type ClientQuotas struct{ stored stored[quotaKey] }

// ClientQuotas returns the client quotas.
func (i *Image) ClientQuotas() ClientQuotas { return ClientQuotas{i.quotas} }

// ClientQuotasChanged reports whether a quota may have been set or removed.
func (d *Delta) ClientQuotasChanged() bool { return d.changed.quotas }

// Value returns the limit that is set for exactly this entity. It does not fall back to a default.
func (q ClientQuotas) Value(entity QuotaEntity, key string) (float64, bool) {
	v, ok := q.stored.Get(quotaKey{entity: entity, key: key})
	if !ok {
		return 0, false
	}
	return v.Record.(*records.ClientQuotaRecord).Value, true
}

// All yields every quota, ordered by entity and key. Entities with a part of an unknown type are left out.
func (q ClientQuotas) All() iter.Seq[ClientQuota] {
	return func(yield func(ClientQuota) bool) {
		for k, v := range sorted.All(q.stored) {
			if k.unknownParts == "" && !yield(ClientQuota{k.entity, k.key, v.Record.(*records.ClientQuotaRecord).Value}) {
				return
			}
		}
	}
}

type quotaKey struct {
	entity       QuotaEntity
	unknownParts string // parts of types that a later Kafka may add, in canonical form
	key          string
}

func compareQuotaKeys(a, b quotaKey) int {
	return cmp.Or(a.entity.IP.compare(b.entity.IP), a.entity.User.compare(b.entity.User), a.entity.ClientID.compare(b.entity.ClientID),
		cmp.Compare(a.unknownParts, b.unknownParts), cmp.Compare(a.key, b.key))
}

func quotaKeyOf(r *records.ClientQuotaRecord) quotaKey {
	k := quotaKey{key: r.Key}
	var unknown []string
	for _, e := range r.Entity {
		switch {
		case k.entity.SetPart(e.EntityType, e.EntityName):
		case e.EntityName == nil:
			unknown = append(unknown, strconv.Quote(e.EntityType))
		default:
			unknown = append(unknown, strconv.Quote(e.EntityType)+"="+strconv.Quote(*e.EntityName))
		}
	}
	slices.Sort(unknown)
	k.unknownParts = strings.Join(unknown, ",")
	return k
}
