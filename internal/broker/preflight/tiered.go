package preflight

import (
	"errors"
	"fmt"
	"path/filepath"

	"weir/internal/storage"
)

// checkTieredStorage fails the start of a node that uses tiered storage. It only reads. A tiered topic that the local
// metadata does not show is caught later, replica by replica, in package replication.
func (d Data) checkTieredStorage(topics map[string]bool) error {
	if d.Static.Bool("remote.log.storage.system.enable") {
		return errors.New("remote.log.storage.system.enable=true: Weir does not serve tiered storage and has changed no file; " +
			"keep this node on Apache Kafka, or remove the setting if no topic has remote.storage.enable=true")
	}
	if len(topics) == 0 {
		return nil
	}
	for _, dir := range d.Node.LogDirs {
		entries, err := d.FS.ReadDir(dir)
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
