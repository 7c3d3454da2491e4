package main

import (
	"fmt"
	"log/slog"

	"weir/internal/base/vfs"
	"weir/internal/config"
	"weir/internal/metadata/format"
)

// formatReplacement formats the empty directories of a node whose file names its cluster. Such a node only joins,
// and never starts a cluster.
func formatReplacement(
	fsys vfs.FS, static *config.Static, node *config.Node, release *format.Release, logger *slog.Logger,
) error {
	isNeeded, err := needsReplacementFormat(fsys, static, node)
	if !isNeeded {
		return err
	}
	logger.Warn("this node has no data and joins as a replacement; if its disk is not new, stop it and mount the disk")
	choice := format.Choice{None: node.Controller}
	return formatNode(fsys, node, static.String(config.KeyClusterID), choice, release, logger)
}

func needsReplacementFormat(fsys vfs.FS, static *config.Static, node *config.Node) (bool, error) {
	clusterID := static.String(config.KeyClusterID)
	if clusterID == "" {
		return false, nil
	}
	isEmpty, err := areDirsEmpty(fsys, node, config.KeyClusterID, clusterID)
	if isEmpty && node.Controller && len(node.QuorumVoters) < 2 && len(node.QuorumBootstrap) < 2 {
		return false, fmt.Errorf("%s is empty, and this controller knows no other from which to copy the metadata; "+
			"mount its disk, or list the others in controller.quorum.bootstrap.servers", node.MetadataDir)
	}
	return isEmpty, err
}
