package format

import (
	"path/filepath"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/metadata/metalog"
)

// LocateMetadata points a node without metadata.log.dir at the log directory that holds its metadata log.
func LocateMetadata(fsys vfs.FS, s *config.Static, n *config.Node) {
	if s.String("metadata.log.dir") == "" {
		n.MetadataDir = FindMetadataDir(fsys, n.LogDirs)
	}
}

// FindMetadataDir returns the first directory whose metadata log has been used, or else the first directory. One that cannot be
// read may hold the log, so the search ends there. The start refuses a second log.
func FindMetadataDir(fsys vfs.FS, logDirs []string) string {
	for _, dir := range logDirs {
		there, err := vfs.Exists(fsys, filepath.Join(dir, metalog.PartitionDir))
		if err != nil {
			break
		}
		if there && !IsLeftover(fsys, dir, metalog.PartitionDir) {
			return dir
		}
	}
	return logDirs[0]
}
