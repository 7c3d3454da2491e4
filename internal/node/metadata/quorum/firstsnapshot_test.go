package quorum

import (
	"path/filepath"
	"testing"
	"testing/synctest"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/metalog"
)

// Apache Kafka 3.9.2 stops at the levels in the snapshot of offset 0, unless there is a later one.
func TestSnapshotHidesNewerBootstrapLevel(t *testing.T) {
	for formatted, want := range map[int16]int{image.MetadataLatest: 1, image.MetadataLatest + 1: 2} {
		synctest.Test(t, func(t *testing.T) {
			fs := newDisk(t)
			level := &records.FeatureLevelRecord{Name: image.FeatureMetadata, FeatureLevel: formatted}
			if err := metalog.WriteFirstSnapshot(fs, "/meta", nil, []records.Versioned{{Record: level}}, 0); err != nil {
				t.Fatal(err)
			}
			for run := range byte(2) {
				n := start(t, fs, 1<<30) // the cluster has MetadataLatest
				n.register(t, 1+run)
				synctest.Wait()
				n.stop(t)
			}
			files, err := fs.ReadDir("/meta/" + metalog.PartitionDir)
			snapshots := 0
			for _, f := range files {
				if filepath.Ext(f.Name()) == ".checkpoint" {
					snapshots++
				}
			}
			if err != nil || snapshots != want {
				t.Errorf("formatted with level %d: %d snapshots, want %d (%v)", formatted, snapshots, want, err)
			}
		})
	}
}
