package restore

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/manager"
	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/metalog"
)

// Clients and records beyond the copies may hold later epochs and producer ids than the store shows, so these many are skipped.
const (
	epochGap      = 10_000
	producerIDGap = 1_000_000_000
)

const keyMinISR = "min.insync.replicas"

// formatted is the position of the snapshot that formatting writes.
var formatted = kraft.Position{}

// digest is equal on nodes that restore the same segments in the same way.
func (p *plan) digest() [sha256.Size]byte {
	h := sha256.New()
	fmt.Fprintln(h, p.replicas, p.metadataTopic.Partitions)
	if p.rehearsal {
		fmt.Fprintln(h, "rehearsal")
	}
	for _, t := range p.topics {
		for _, part := range t.partitions {
			fmt.Fprintln(h, t.id, part.Partition, part.start, part.end)
			for _, s := range part.segments {
				fmt.Fprintln(h, s.ID)
			}
		}
	}
	return [sha256.Size]byte(h.Sum(nil))
}

// metadataTopicID also serves as the plan's name.
func (p *plan) metadataTopicID() uuid.UUID { return uuid.Random(rand.NewChaCha8(p.digest())) }

// leaderEpoch is the epoch of the records that the restore adds to a partition.
func (p *partition) leaderEpoch() int32 { return max(lastEpoch(p.epochs), 0) + epochGap }

// recordBuilder returns the records that a restore adds to the metadata of a formatted node.
type recordBuilder func(base *image.Image) []records.Versioned

// writeSnapshot adds the topics to what formatting has chosen: features, users and voters.
func (n *node) writeSnapshot(build recordBuilder, o Options) error {
	bootstrap, err := metalog.ReadBootstrap(n.fs, n.MetadataDir)
	if err == nil && len(bootstrap) == 0 {
		bootstrap, err = format.DefaultBootstrap()
	}
	if err != nil {
		return err
	}
	d := image.NewDelta(image.New())
	for _, r := range bootstrap {
		if err := d.Replay(r); err != nil {
			return err
		}
	}
	base := d.Image()
	recs := slices.Concat(slices.Collect[records.Versioned](base.Records), build(base))
	needsMinISR := base.Features().ELR() || o.Static.Automatic(keyMinISR)
	if needsMinISR && !slices.ContainsFunc(recs, setsClusterMinISR) { // as in every new cluster
		minISR := o.Static.MinISRToStore(keyMinISR)
		recs = append(recs, image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, keyMinISR, &minISR))
	}
	content := metalog.Content{ID: positionOf(recs), TimestampMs: o.Now.UnixMilli(), Version: n.stored.Version, Records: slices.Values(recs)}
	if n.stored.Version > 0 {
		content.Voters = &n.stored.Voters
	}
	return metalog.InstallSnapshot(n.fs, n.MetadataDir, content, o.Now.UnixMilli())
}

func setsClusterMinISR(v records.Versioned) bool {
	r, ok := v.Record.(*records.ConfigRecord)
	return ok && r.ResourceType == image.ResourceBroker && r.ResourceName == "" && r.Name == keyMinISR
}

func appendConfigs(recs []records.Versioned, resource image.Resource, values map[string]string) []records.Versioned {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		recs = append(recs, image.ConfigRecord(resource, key, new(values[key])))
	}
	return recs
}

// positionOf depends on the records, because Raft takes equal positions for equal content. It is far above the position
// of a cluster that controllers without a restore have founded. Either mistake then shows as two metadata histories.
func positionOf(recs []records.Versioned) kraft.Position {
	const lowest = 1_000_000_000
	h := sha256.New()
	for _, r := range recs {
		if _, salted := r.Record.(*records.UserScramCredentialRecord); !salted { // each node's format draws its own salt
			h.Write(records.AppendMetadata(nil, r))
		}
	}
	return kraft.Position{Offset: lowest + int64(binary.BigEndian.Uint64(h.Sum(nil))%lowest), Epoch: 1}
}

func (p *plan) records(base *image.Image) (recs []records.Versioned) {
	placed := 0
	addTopic := func(name string, id uuid.UUID, configs map[string]string, leaderEpochs []int32) {
		recs = append(recs, records.Versioned{Record: &records.TopicRecord{Name: name, TopicID: id}})
		configs[config.KeyUnclean] = "false" // or an empty replica that starts first would lead
		recs = appendConfigs(recs, image.Resource{Type: image.ResourceTopic, Name: name}, configs)
		for i, leaderEpoch := range leaderEpochs {
			preferred := placed % len(p.replicas)
			placed++
			part := image.Partition{
				Replicas: slices.Concat(p.replicas[preferred:], p.replicas[:preferred]), ISR: p.replicas[:1],
				Directories: slices.Repeat([]uuid.UUID{uuid.DirMigrating}, len(p.replicas)), Leader: image.NoLeader,
				LeaderEpoch: leaderEpoch + 1, // no record may carry the epoch of a partition without a leader
			}
			recs = append(recs, part.Record(image.PartitionID{Topic: id, Partition: int32(i)}, base.Features()))
		}
	}
	addTopic(tier.MetadataTopic, p.metadataTopicID(), p.metadataTopicConfigs(), make([]int32, p.metadataTopic.Partitions))
	// The old retention is unknown, and any default might delete the restored records at once.
	keepAll := map[string]string{config.TieredKey: "true", "cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}
	var usedID int64
	for _, t := range p.topics {
		var leaderEpochs []int32
		for _, part := range t.partitions {
			leaderEpochs = append(leaderEpochs, part.leaderEpoch())
			for _, producer := range part.producers {
				usedID = max(usedID, producer.ID)
			}
		}
		addTopic(t.name, t.id, keepAll, leaderEpochs)
	}
	// As after a conversion from ZooKeeper mode, this makes elections wait for replicas whose brokers have never registered.
	origin := image.RestoreOrigin(p.metadataTopicID())
	if p.rehearsal {
		origin = image.RehearsalOrigin(p.metadataTopicID())
	} else { // nothing in the store shows whether an idle Apache Kafka still uses it
		cluster := image.Resource{Type: image.ResourceBroker}
		recs = append(recs, image.ConfigRecord(cluster, manager.KeyKeepObjects, new("true")))
	}
	recs = append(recs, image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, config.KeyAdoptedExport, new(string(origin))))
	return append(recs, records.Versioned{Record: &records.ProducerIdsRecord{BrokerID: -1, BrokerEpoch: -1, NextProducerID: usedID + producerIDGap}})
}

func (p *plan) metadataTopicConfigs() map[string]string {
	configs := maps.Clone(p.metadataTopic.Configs)
	configs["retention.bytes"] = "-1"                // a controller's file need not show the brokers' default
	if configs[keyMinISR] == meaning.BuiltInMinISR { // the controller fits it to the replicas
		return configs
	}
	if minISR, err := strconv.Atoi(configs[keyMinISR]); err == nil && minISR > len(p.replicas) {
		configs[keyMinISR] = strconv.Itoa(len(p.replicas))
	}
	return configs
}
