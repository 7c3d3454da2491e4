package controller

import (
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

// AlterClientQuotas sets and removes quotas. The changes of one entity succeed or fail together.
// As in Kafka, an entity that is named twice gets one row with an error, although its first entry is applied.
func (c *Core) AlterClientQuotas(s Step, req *kmsg.AlterClientQuotasRequest) Result {
	res := req.ResponseKind().(*kmsg.AlterClientQuotasResponse)
	var recs []records.Versioned
	rows := map[string]int{}
	for _, entry := range req.Entries {
		parts := distinctParts(entry.Entity)
		id := entityID(parts)
		i, repeated := rows[id]
		if !repeated {
			i, rows[id] = len(res.Entries), len(res.Entries)
			res.Entries = append(res.Entries, kmsg.AlterClientQuotasResponseEntry{Entity: parts})
		}
		var changes []records.Versioned
		var err *Error
		if repeated || repeatsKey(entry.Ops) {
			err = refuse(kerr.InvalidRequest, "Ignoring duplicate entity ClientQuotaEntity(entries={%s})", entityText(parts))
		} else {
			changes, err = alterQuotas(s.Image.ClientQuotas(), parts, entry.Ops)
		}
		if err != nil {
			res.Entries[i].ErrorCode, res.Entries[i].ErrorMessage = err.Code, err.text()
		}
		recs = append(recs, changes...)
	}
	if len(recs) > maxRecordsPerRequest {
		err := errBatchTooLarge()
		for i := range res.Entries {
			res.Entries[i].ErrorCode, res.Entries[i].ErrorMessage = err.Code, err.text()
		}
		return Result{Response: res, Err: err}
	}
	if req.ValidateOnly {
		return Result{Response: res}
	}
	return Result{Records: recs, Response: res, Atomic: true}
}

type entityPart = kmsg.AlterClientQuotasResponseEntryEntity

// distinctParts returns an entity's parts by type. Of two parts with one type, the later counts.
func distinctParts(entity []kmsg.AlterClientQuotasRequestEntryEntity) []entityPart {
	names := map[string]*string{}
	for _, p := range entity {
		names[p.Type] = p.Name
	}
	var parts []entityPart
	for _, entityType := range slices.Sorted(maps.Keys(names)) {
		parts = append(parts, entityPart{Type: entityType, Name: names[entityType]})
	}
	return parts
}

// entityID is equal for two entities only if they are the same.
func entityID(parts []entityPart) string {
	var id []byte
	for _, p := range parts {
		id = kbin.AppendCompactNullableString(kbin.AppendCompactString(id, p.Type), p.Name)
	}
	return string(id)
}

func entityText(parts []entityPart) string {
	texts := make([]string, len(parts))
	for i, p := range parts {
		texts[i] = p.Type + "=null"
		if p.Name != nil {
			texts[i] = p.Type + "=" + *p.Name
		}
	}
	return strings.Join(texts, ", ")
}

func repeatsKey(ops []kmsg.AlterClientQuotasRequestEntryOp) bool {
	keys := map[string]bool{}
	for _, op := range ops {
		keys[op.Key] = true
	}
	return len(keys) < len(ops)
}

// alterQuotas returns the records for the operations that change something.
func alterQuotas(quotas image.ClientQuotas, parts []entityPart, ops []kmsg.AlterClientQuotasRequestEntryOp) ([]records.Versioned, *Error) {
	entity, err := readEntity(parts)
	if err != nil {
		return nil, err
	}
	// The quota of a host name that Kafka resolved and stored can be removed, but not set: Weir enforces addresses only.
	_, isAddr := entity.IP.Addr()
	isHostName := entity.IP.Present && !entity.IP.Default && !isAddr
	var recs []records.Versioned
	for _, op := range ops {
		value, exists := quotas.Value(entity, op.Key)
		if isHostName && (!op.Remove || !exists) {
			return nil, refuse(kerr.InvalidRequest, "%s is not a valid IP or resolvable host.", entity.IP.Name)
		}
		if op.Remove {
			if exists {
				recs = append(recs, image.ClientQuota{Entity: entity, Key: op.Key}.Record(true))
			}
			continue
		}
		if err := checkQuota(entity, op.Key, op.Value); err != nil {
			return nil, err
		}
		if !exists || value != op.Value {
			recs = append(recs, image.ClientQuota{Entity: entity, Key: op.Key, Value: op.Value}.Record(false))
		}
	}
	return recs, nil
}

func readEntity(parts []entityPart) (entity image.QuotaEntity, _ *Error) {
	if len(parts) == 0 {
		return entity, refuse(kerr.InvalidRequest, "Invalid empty client quota entity")
	}
	for _, p := range parts {
		switch {
		case !entity.SetPart(p.Type, p.Name):
			return entity, refuse(kerr.InvalidRequest, "Unhandled client quota entity type: %s", p.Type)
		case p.Name != nil && *p.Name == "":
			return entity, refuse(kerr.InvalidRequest, "Empty %s not supported", p.Type)
		}
	}
	if entity.IP.Present && len(parts) > 1 {
		//nolint:misspell // Kafka's text, which clients see
		return entity, refuse(kerr.InvalidRequest, "Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId")
	}
	return entity, nil
}

func checkQuota(entity image.QuotaEntity, key string, value float64) *Error {
	var limit float64 // of a whole number; 0 if fractions are allowed
	var typeName string
	switch ip := entity.IP.Present; {
	case ip && key == image.QuotaConnectionCreationRate:
		limit, typeName = math.MaxInt32, "an INT"
	case !ip && (key == image.QuotaProducerByteRate || key == image.QuotaConsumerByteRate):
		limit, typeName = math.MaxInt64, "a LONG"
	case !ip && (key == image.QuotaRequestPercentage || key == image.QuotaControllerMutationRate):
	default:
		return refuse(kerr.InvalidRequest, "Invalid configuration key %s", key)
	}
	switch {
	case value <= 0 || math.IsNaN(value):
		return refuse(kerr.InvalidRequest, "Quota %s must be greater than 0", key)
	case limit > 0 && value > limit:
		return refuse(kerr.InvalidRequest, "Proposed value for %s is too large for %s.", key, typeName)
	case limit > 0 && value-math.Floor(value) > 1e-6:
		return refuse(kerr.InvalidRequest, "%s cannot be a fractional value.", key)
	}
	return nil
}
