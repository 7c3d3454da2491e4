package format

import (
	"fmt"
	"path/filepath"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/storage/checkpoint"
)

// RefuseDefaultDir returns a Refusal if a format would put data in /tmp, where nobody has asked for it.
// A directory that is formatted already stays in use.
func RefuseDefaultDir(fsys vfs.FS, s *config.Static, n *config.Node) error {
	holdsData := n.Broker || slices.Contains(n.LogDirs, n.MetadataDir)
	if s.HasLogDir() || !holdsData {
		return nil
	}
	dir := n.LogDirs[0]
	switch formatted, err := vfs.Exists(fsys, filepath.Join(dir, checkpoint.MetaFile)); {
	case err != nil || formatted:
		return err
	default:
		const text = "log.dirs is not set, so the data would go to %[1]s, which many systems clean at a reboot. " +
			"Set log.dirs to a lasting directory, or for a test to %[1]s."
		return Refusal(fmt.Sprintf(text, dir))
	}
}
