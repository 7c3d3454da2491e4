// Package preflight finds stored data that Weir would damage or cannot serve, before a node changes any file.
package preflight

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage/checkpoint"
)

// The values of ZkMigrationStateRecord with which a cluster no longer depends on ZooKeeper.
const (
	migrationNone     int8 = 0
	migrationFinished int8 = 3
)

// Data is a node's stored data, with the settings that say where it is and how it may be used.
type Data struct {
	Static *config.Static
	Node   *config.Node
	FS     vfs.FS
	Served []image.FeatureRange // the feature levels that the node serves
	Logger *slog.Logger
}

// localMetadata is what decides, in this node's copy of the metadata log, whether Weir can run the node.
type localMetadata struct {
	tiered    map[string]bool // by topic
	version   int16           // metadata.version; 0 when the log has none
	migration int8
	levels    metalog.Levels // of the log, or of the bootstrap records that would start it
}

// Refuse fails the start of a node whose data Weir would damage. It only reads.
func (d Data) Refuse() error {
	local := d.peekMetadata()
	err := errors.Join(d.checkTieredStorage(local.tiered), d.checkLevels(local), d.checkConversion(), d.checkOfflineMetadata())
	if d.Node.Controller { // a broker's copy may be outdated, and the controller decides whether it may join
		err = errors.Join(err, d.checkClusterState(local))
	}
	return err
}

// Check returns the results of Refuse's checks, nil for each that passes. It judges the cluster's state on a broker too.
func (d Data) Check() []error {
	local := d.peekMetadata()
	return []error{d.checkTieredStorage(local.tiered), d.checkLevels(local), d.checkConversion(), d.checkOfflineMetadata(), d.checkClusterState(local)}
}

func (d Data) peekMetadata() localMetadata {
	local, names := localMetadata{tiered: map[string]bool{}, levels: metalog.Levels{}}, map[uuid.UUID]string{}
	err := metalog.Peek(d.FS, d.Node.MetadataDir, func(v records.Versioned) {
		local.levels.Add(v)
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
		d.Logger.Info("checked only the readable part of the metadata log for what Weir cannot serve", "err", err)
		local.version, local.migration = 0, migrationNone // later records may have changed them
	}
	if len(local.levels) == 0 && d.Node.Controller {
		bootstrap, err := metalog.ReadBootstrap(d.FS, d.Node.MetadataDir)
		if err != nil { // starting the controller refuses it
			d.Logger.Info("checked only the readable bootstrap records for what Weir cannot serve", "err", err)
		}
		for _, v := range bootstrap {
			local.levels.Add(v)
		}
	}
	return local
}

// checkLevels refuses a broker too: newer software may have written its partitions in a form that recovery would damage.
func (d Data) checkLevels(local localMetadata) error {
	if err := format.CheckLevels(d.Served, local.levels); err != nil {
		return fmt.Errorf("%s: %w", d.Node.MetadataDir, err)
	}
	return nil
}

// checkClusterState refuses a cluster that still depends on ZooKeeper, or whose metadata.version is too old.
func (d Data) checkClusterState(local localMetadata) error {
	dir := d.Node.MetadataDir
	served, _ := image.SupportedRange(d.Served, image.FeatureMetadata)
	switch {
	case local.migration != migrationNone && local.migration != migrationFinished:
		return fmt.Errorf("%s: the migration from ZooKeeper is not finished; finish it with Apache Kafka 3.9 (docs/operate/migration.md)", dir)
	case local.version != 0 && local.version < served.Min:
		oldest, _ := format.ReleaseOf(served.Min)
		return fmt.Errorf("%s: metadata.version %d is older than %s (%d), the oldest that Weir serves; "+
			"raise it on Apache Kafka with kafka-features upgrade", dir, local.version, oldest.Name, oldest.Level)
	}
	return nil
}

// checkConversion refuses the directories of a ZooKeeper-mode broker until weir adopt has converted them.
func (d Data) checkConversion() error {
	if d.writtenInZooKeeperMode() {
		return fmt.Errorf("%s was written by a broker in ZooKeeper mode; nothing was changed there. %s", d.Node.MetadataDir, config.MigrationAdvice)
	}
	return format.CheckAdoption(d.FS, d.Node.MetadataDir, d.Static.Authorizer())
}

// writtenInZooKeeperMode needs both signs, because a migrated broker may keep meta.properties at version 0.
func (d Data) writtenInZooKeeperMode() bool {
	dir := d.Node.MetadataDir
	meta, err := checkpoint.ReadMetaProperties(d.FS, filepath.Join(dir, checkpoint.MetaFile))
	if err != nil || meta.Version > 0 { // opening the directories reports errors
		return false
	}
	hasLog, err := vfs.Exists(d.FS, filepath.Join(dir, metalog.PartitionDir))
	return err == nil && !hasLog
}
