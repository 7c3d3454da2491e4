package preflight

import (
	"log/slog"
	"slices"
	"testing"

	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/metalog"
)

func TestStoredLevels(t *testing.T) {
	level := func(n int16) []records.Versioned {
		return []records.Versioned{{Record: &records.FeatureLevelRecord{Name: "metadata.version", FeatureLevel: n}}}
	}
	for _, c := range []struct {
		name                string
		file, first, state  int16 // the levels in bootstrap.checkpoint, the snapshot of offset 0 and a later one
		controller, refused bool
	}{
		{"bootstrap.checkpoint", 99, 0, 0, true, true},
		{"first snapshot", 0, 99, 0, true, true},
		{"a broker never uses bootstrap records", 99, 0, 0, false, false},
		{"the cluster began with other records", 0, 99, 30, true, false},
		{"a controller's state", 30, 0, 99, true, true},
		{"a broker's state", 30, 0, 99, false, true},
	} {
		disk := memfs.New()
		err := disk.MkdirAll("/m", 0o755)
		if err == nil && c.file > 0 {
			err = metalog.WriteBootstrap(disk, "/m", level(c.file), 0)
		}
		if err == nil && c.first > 0 {
			err = metalog.WriteFirstSnapshot(disk, "/m", nil, level(c.first), 0)
		}
		if err == nil && c.state > 0 {
			content := metalog.Content{ID: kraft.Position{Offset: 5, Epoch: 1}, Records: slices.Values(level(c.state))}
			err = metalog.InstallSnapshot(disk, "/m", content, 0)
		}
		if err != nil {
			t.Fatal(err)
		}
		d := Data{Node: &config.Node{MetadataDir: "/m", Controller: c.controller}, FS: disk, Served: format.Served(false),
			Logger: slog.New(slog.DiscardHandler)}
		if err := d.checkLevels(d.peekMetadata()); (err != nil) != c.refused {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
