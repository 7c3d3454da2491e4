package restore

import (
	"cmp"
	"crypto/sha256"
	"maps"
	"math"
	"math/rand/v2"
	"slices"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/hold"
	"weir/internal/node/metadata/image"
)

// buildRecords returns what the snapshot has besides base, which formatting has chosen.
func (p *pointPlan) buildRecords(base *image.Image) []records.Versioned {
	var recs []records.Versioned
	for _, t := range p.topics {
		recs = t.appendRecords(recs, base.Features())
	}
	resources := slices.SortedFunc(maps.Keys(p.settings), func(a, b image.Resource) int {
		return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name))
	})
	for _, resource := range resources {
		recs = appendConfigs(recs, resource, p.settings[resource])
	}
	recs = p.appendACLs(recs)
	recs = p.appendQuotas(recs)
	recs = p.appendUsers(recs, base)
	// With an origin, the controller keeps a broker in the ISRs when it first registers with the previous epoch 0.
	recs = append(recs, image.ConfigRecord(clusterResource(), config.KeyAdoptedExport, new(string(p.origin))))
	ids := &records.ProducerIdsRecord{BrokerID: -1, BrokerEpoch: -1, NextProducerID: p.findNextProducerID()}
	return append(recs, records.Versioned{Record: ids})
}

func (t *newTopic) appendRecords(recs []records.Versioned, f image.Features) []records.Versioned {
	recs = append(recs, records.Versioned{Record: &records.TopicRecord{Name: t.Name, TopicID: t.id}})
	recs = appendConfigs(recs, image.Resource{Type: image.ResourceTopic, Name: t.Name}, t.Configs)
	for _, key := range t.Hold.Keys(t.id) {
		recs = append(recs, image.ConfigRecord(clusterResource(), key, new(hold.Value)))
	}
	for _, p := range t.partitions {
		state := image.Partition{
			Replicas:    p.replicas,
			ISR:         p.replicas,
			Directories: slices.Repeat([]uuid.UUID{uuid.DirMigrating}, len(p.replicas)),
			Leader:      image.NoLeader,
			LeaderEpoch: min(p.log.MaxLeaderEpoch, maxCopiedEpoch) + epochGap,
		}
		if f.ELR() { // Apache Kafka removes each new broker from the ISRs, and then elects this one
			state.LastKnownELR = p.replicas[:1]
		}
		recs = append(recs, state.Record(image.PartitionID{Topic: t.id, Partition: p.log.Partition}, f))
	}
	return recs
}

// findNextProducerID also counts the topics that are left out, because their producers may still run.
func (p *pointPlan) findNextProducerID() int64 {
	var used int64
	for _, t := range p.point.Topics {
		for _, l := range t.Logs {
			used = max(used, l.MaxProducerID)
		}
	}
	const highest = math.MaxInt64 / 4 * 3 // a client can invent any id, and some must remain
	return min(used, highest) + producerIDGap
}

func (p *pointPlan) appendACLs(recs []records.Versioned) []records.Versioned {
	random := rand.NewChaCha8(sha256.Sum256([]byte(p.origin)))
	for _, a := range p.point.ACLs {
		recs = append(recs, records.Versioned{Record: &records.AccessControlEntryRecord{
			ID: uuid.Random(random), ResourceType: a.ResourceType, ResourceName: a.Resource, PatternType: a.PatternType,
			Principal: a.Principal, Host: a.Host, Operation: a.Operation, PermissionType: a.Permission,
		}})
	}
	return recs
}

func (p *pointPlan) appendQuotas(recs []records.Versioned) []records.Versioned {
	for _, q := range p.point.Quotas {
		var entity []records.ClientQuotaRecordEntity
		for _, kind := range slices.Sorted(maps.Keys(q.Entity)) {
			entity = append(entity, records.ClientQuotaRecordEntity{EntityType: kind, EntityName: q.Entity[kind]})
		}
		for _, key := range slices.Sorted(maps.Keys(q.Values)) {
			quota := &records.ClientQuotaRecord{Entity: entity, Key: key, Value: q.Values[key]}
			recs = append(recs, records.Versioned{Record: quota})
		}
	}
	return recs
}

// appendUsers leaves out all old passwords of a user who got a new one from formatting.
func (p *pointPlan) appendUsers(recs []records.Versioned, base *image.Image) []records.Versioned {
	const sha256Mechanism, sha512Mechanism = 1, 2
	for _, u := range p.point.Users {
		_, has256 := base.ScramCredential(u.Name, sha256Mechanism)
		_, has512 := base.ScramCredential(u.Name, sha512Mechanism)
		if has256 || has512 {
			continue
		}
		recs = append(recs, records.Versioned{Record: &records.UserScramCredentialRecord{
			Name: u.Name, Mechanism: u.Mechanism, Iterations: u.Iterations,
			Salt: u.Salt, StoredKey: u.StoredKey, ServerKey: u.ServerKey,
		}})
	}
	return recs
}
