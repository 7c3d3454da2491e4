package broker

import (
	"errors"
	"fmt"
	"path/filepath"

	"weir/internal/base/vfs"
	"weir/internal/config"
	"weir/internal/metadata/format"
	"weir/internal/metadata/image"
	"weir/internal/metadata/metalog"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
	"weir/internal/storage/checkpoint"
)

// The values of ZkMigrationStateRecord with which a cluster no longer depends on ZooKeeper.
const (
	migrationNone     int8 = 0
	migrationFinished int8 = 3
)

// localMetadata is what decides, in this node's copy of the metadata log, whether Weir can run the node.
type localMetadata struct {
	tiered    map[string]bool // by topic
	version   int16           // metadata.version; 0 when the log has none
	migration int8
}

// refuseUnsupportedData fails the start of a node whose data Weir would damage. It only reads.
func (b *Broker) refuseUnsupportedData() error {
	local := b.peekMetadata()
	err := b.checkTieredStorage(local.tiered)
	if b.o.Node.Controller { // a broker's copy may be outdated, and the controller decides whether it may join
		err = errors.Join(err, b.checkClusterState(local))
	}
	return err
}

func (b *Broker) peekMetadata() localMetadata {
	local, names := localMetadata{tiered: map[string]bool{}}, map[uuid.UUID]string{}
	err := metalog.Peek(b.o.FS, b.o.Node.MetadataDir, func(v records.Versioned) {
		switch r := v.Record.(type) {
		case *records.TopicRecord:
			names[r.TopicID] = r.Name
		case *records.RemoveTopicRecord:
			delete(local.tiered, names[r.TopicID])
		case *records.ConfigRecord:
			if r.ResourceType == image.ResourceTopic && r.Name == config.TieredKey {
				local.tiered[r.ResourceName] = r.Value != nil && config.Tiered(map[string]string{r.Name: *r.Value})
			}
		case *records.FeatureLevelRecord:
			if r.Name == image.FeatureMetadata {
				local.version = r.FeatureLevel
			}
		case *records.ZkMigrationStateRecord:
			local.migration = r.ZkMigrationState
		}
	})
	if err != nil { // opening the metadata log repairs or refuses it
		b.logger.Info("checked only the readable part of the metadata log for what Weir cannot serve", "err", err)
		local.version, local.migration = 0, migrationNone // later records may have changed them
	}
	return local
}

// checkClusterState refuses a cluster that still depends on ZooKeeper, or whose metadata.version Weir does not serve.
func (b *Broker) checkClusterState(local localMetadata) error {
	dir := b.o.Node.MetadataDir
	served, _ := image.SupportedRange(b.served(), image.FeatureMetadata)
	switch {
	case b.writtenInZooKeeperMode():
		return fmt.Errorf("%s was written by a broker in ZooKeeper mode; nothing was changed there. %s", dir, config.MigrationAdvice)
	case local.migration != migrationNone && local.migration != migrationFinished:
		return fmt.Errorf("%s: the migration from ZooKeeper is not finished; finish it with Apache Kafka 3.9 (docs/operate/migration.md)", dir)
	case local.version != 0 && local.version < served.Min:
		oldest, _ := format.ReleaseOf(served.Min)
		return fmt.Errorf("%s: metadata.version %d is older than %s (%d), the oldest that Weir serves; "+
			"raise it on Apache Kafka with kafka-features upgrade", dir, local.version, oldest.Name, oldest.Level)
	case local.version > served.Max:
		newest, _ := format.ReleaseOf(served.Max)
		return fmt.Errorf("%s: metadata.version %d is newer than %s (%d), the newest that Weir serves; "+
			"keep this node on the software that wrote it", dir, local.version, newest.Name, newest.Level)
	}
	return nil
}

// writtenInZooKeeperMode needs both signs, because a migrated broker may keep meta.properties at version 0.
func (b *Broker) writtenInZooKeeperMode() bool {
	dir := b.o.Node.MetadataDir
	meta, err := checkpoint.ReadMetaProperties(b.o.FS, filepath.Join(dir, checkpoint.MetaFile))
	if err != nil || meta.Version > 0 { // opening the directories reports errors
		return false
	}
	hasLog, err := vfs.Exists(b.o.FS, filepath.Join(dir, metalog.PartitionDir))
	return err == nil && !hasLog
}
