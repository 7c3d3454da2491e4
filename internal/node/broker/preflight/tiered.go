package preflight

import (
	"fmt"
	"path/filepath"

	"weir/internal/common/config"
	"weir/internal/node/storage"
)

// checkTieredStorage fails the start of a node that has a tiered replica but no store. It only reads. A tiered topic that the
// local metadata does not show is caught later, replica by replica, in package replication.
func (d Data) checkTieredStorage(topics map[string]bool) error {
	if d.Static.Tiering() || len(topics) == 0 {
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
				return fmt.Errorf("%s: topic %s has remote.storage.enable=true, but tiered storage is off on this node; no file was changed. "+
					"Set %s to the cluster's store", filepath.Join(dir, e.Name()), topic, config.KeyStoreURL)
			}
		}
	}
	return nil
}
