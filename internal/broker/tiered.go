package broker

import (
	"errors"
	"fmt"
	"path/filepath"

	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/metadata/metalog"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
	"weir/internal/storage"
)

// refuseTieredStorage fails the start of a node that uses tiered storage. It only reads. A tiered topic that the local
// metadata does not show is caught later, replica by replica, in package replication.
func (b *Broker) refuseTieredStorage() error {
	if b.o.Static.Bool("remote.log.storage.system.enable") {
		return errors.New("remote.log.storage.system.enable=true: Weir does not serve tiered storage and has changed no file; " +
			"keep this node on Apache Kafka, or remove the setting if no topic has remote.storage.enable=true")
	}
	topics := b.tieredTopics()
	if len(topics) == 0 {
		return nil
	}
	for _, dir := range b.o.Node.LogDirs {
		entries, err := b.o.FS.ReadDir(dir)
		if err != nil {
			continue // opening the directories reports it
		}
		for _, e := range entries {
			topic, _, kind, err := storage.ParseDirName(e.Name())
			if err == nil && topics[topic] && (kind == storage.Current || kind == storage.Future) {
				return fmt.Errorf("%s: topic %s has remote.storage.enable=true: Weir does not serve tiered storage and has changed no file; "+
					"run this node on Apache Kafka, or reassign the topic and move its directories out of log.dirs", filepath.Join(dir, e.Name()), topic)
			}
		}
	}
	return nil
}

// tieredTopics returns the topics that use tiered storage according to this node's copy of the metadata log.
func (b *Broker) tieredTopics() map[string]bool {
	tiered, names := map[string]bool{}, map[uuid.UUID]string{}
	err := metalog.Peek(b.o.FS, b.o.Node.MetadataDir, func(v records.Versioned) {
		switch r := v.Record.(type) {
		case *records.TopicRecord:
			names[r.TopicID] = r.Name
		case *records.RemoveTopicRecord:
			delete(tiered, names[r.TopicID])
		case *records.ConfigRecord:
			if r.ResourceType == image.ResourceTopic && r.Name == config.TieredKey {
				tiered[r.ResourceName] = r.Value != nil && config.Tiered(map[string]string{r.Name: *r.Value})
			}
		}
	})
	if err != nil { // opening the metadata log repairs or refuses it
		b.logger.Info("checked only the readable part of the metadata log for tiered topics", "err", err)
	}
	return tiered
}
