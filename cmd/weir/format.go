package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/format"
	"weir/internal/node/storage/checkpoint"
)

const releaseVariable = "WEIR_RELEASE_VERSION"

// chooseRelease returns the release of --release-version or its variable, nil if neither is set.
func chooseRelease(flag string) (*format.Release, error) {
	name := cmp.Or(flag, strings.TrimSpace(os.Getenv(releaseVariable)))
	if name == "" {
		return nil, nil
	}
	release, err := format.ParseRelease(name, false)
	if err != nil {
		return nil, fmt.Errorf("--release-version or %s: %w", releaseVariable, err)
	}
	return &release, nil
}

// formatFresh formats the data directories of a node that runs on defaults, the
// first time. Directories that are in use already stay as they are.
func formatFresh(fsys vfs.FS, node *config.Node, release *format.Release, logger *slog.Logger) error {
	for _, dir := range node.LogDirs {
		if _, err := fsys.Stat(filepath.Join(dir, checkpoint.MetaFile)); err == nil {
			return nil
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return formatNode(fsys, node, uuid.Random(rng.System()).String(), format.Choice{Standalone: len(node.QuorumVoters) == 0}, release, logger)
}

const clusterIDVariable = "CLUSTER_ID"

// formatEmpty formats the directories of a node that is configured by its environment, if all of them are empty.
// An empty directory beside a formatted one may be a volume that failed to mount, so the start refuses it.
func formatEmpty(
	fsys vfs.FS, static *config.Static, node *config.Node, clusterID string, release *format.Release, logger *slog.Logger,
) error {
	choice, err := planFormat(fsys, static, node, clusterID)
	if choice == nil {
		return err
	}
	if node.Controller && len(node.QuorumVoters) > 1 {
		logger.Info("this voter has no metadata and is formatted; if neither the cluster nor the volume is new, check that the volume is mounted")
	}
	err = formatNode(fsys, node, cmp.Or(strings.TrimSpace(clusterID), config.ImageClusterID), *choice, release, logger)
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w\nhint: %s", err, currentUser().OwnerHint())
	}
	return err
}

// planFormat returns how formatEmpty formats the directories, or nil if it does not. It only reads.
func planFormat(fsys vfs.FS, static *config.Static, node *config.Node, clusterID string) (*format.Choice, error) {
	clusterID = strings.TrimSpace(clusterID)
	all := node.Dirs()
	for _, dir := range all {
		meta, err := checkpoint.ReadMetaProperties(fsys, filepath.Join(dir, checkpoint.MetaFile))
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err == nil && clusterID != "" && meta.ClusterID != "" && meta.ClusterID != clusterID:
			return nil, fmt.Errorf("%s is %q, but %s belongs to cluster %q; correct the variable or use another volume",
				clusterIDVariable, clusterID, dir, meta.ClusterID)
		default: // the start reports a directory that cannot be read
			return nil, nil
		}
	}
	for _, dir := range all {
		if err := format.CheckEmpty(fsys, dir); err != nil {
			return nil, err
		}
	}
	choice := format.Choice{Standalone: isOwnQuorum(node)}
	if node.Controller && len(node.QuorumVoters) == 0 && !choice.Standalone {
		if choice.None = static.Bool("controller.quorum.auto.join.enable"); !choice.None {
			return nil, errors.New("cannot tell whether this controller starts a new cluster or joins one: set KAFKA_CONTROLLER_QUORUM_VOTERS, " +
				"or KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE=true to join, or run weir storage format first")
		}
	}
	return &choice, nil
}

func isUnformatted(fsys vfs.FS, node *config.Node) bool {
	return !slices.ContainsFunc(node.Dirs(), func(dir string) bool {
		_, err := fsys.Stat(filepath.Join(dir, checkpoint.MetaFile))
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// isOwnQuorum reports whether the only bootstrap server is this controller itself, on the loopback interface.
func isOwnQuorum(node *config.Node) bool {
	if !node.Controller || len(node.QuorumVoters) > 0 || len(node.QuorumBootstrap) != 1 {
		return false
	}
	server := node.QuorumBootstrap[0]
	ip, err := netip.ParseAddr(server.Host)
	return (server.Host == "localhost" || err == nil && ip.IsLoopback()) && slices.ContainsFunc(node.Listeners, func(l config.Listener) bool {
		return l.Port == server.Port && slices.Contains([]string{server.Host, "", "0.0.0.0", "::"}, l.Host)
	})
}

func formatNode(fsys vfs.FS, node *config.Node, clusterID string, choice format.Choice, release *format.Release, logger *slog.Logger) error {
	quorum, err := format.QuorumFor(node, choice)
	if err != nil {
		return err
	}
	logger.Info("formatting a new data directory", "dirs", node.LogDirs, "cluster", clusterID)
	return format.Format(format.Options{
		FS: fsys, NowMs: time.Now().UnixMilli(), Rand: rng.System(), ClusterID: clusterID, NodeID: node.NodeID,
		LogDirs: node.LogDirs, MetadataDir: node.MetadataDir, Quorum: quorum, Release: release,
	})
}
