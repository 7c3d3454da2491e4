package bundle

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"weir/internal/base/rng"
	"weir/internal/base/vfs"
	"weir/internal/config"
	"weir/internal/container"
	"weir/internal/metadata/format"
	"weir/internal/storage/checkpoint"
)

func listDirs(node *config.Node) []string {
	if slices.Contains(node.LogDirs, node.MetadataDir) {
		return slices.Clone(node.LogDirs)
	}
	return append([]string{node.MetadataDir}, node.LogDirs...)
}

// findEmptyDirs refuses a directory that is neither empty nor formatted for the bundle's node.
func (in *installation) findEmptyDirs(node *config.Node) (empty []string, err error) {
	for _, dir := range listDirs(node) {
		meta, err := checkpoint.ReadMetaProperties(vfs.OS(), filepath.Join(dir, checkpoint.MetaFile))
		if errors.Is(err, fs.ErrNotExist) {
			if err := container.CheckEmpty(vfs.OS(), dir); err != nil {
				return nil, err
			}
			empty = append(empty, dir)
			continue
		} else if err != nil {
			return nil, err
		}
		if found := (identity{meta.ClusterID, meta.NodeID}); found != in.identity {
			return nil, fmt.Errorf("%s holds the data of %s, but this bundle is for %s", dir, found, in.identity)
		}
	}
	return empty, nil
}

// inspectDirs reports whether all directories are empty. An empty one beside a formatted one may be a disk that is
// not mounted, so it is left alone.
func (in *installation) inspectDirs() (isEmpty bool, err error) {
	empty, err := in.findEmptyDirs(in.node)
	if err != nil && in.isRepeat { // a failed disk must not hold up a renewal
		in.remarks = append(in.remarks, err.Error())
		return false, nil
	} else if err != nil {
		return false, err
	}
	if len(empty) == len(listDirs(in.node)) {
		return true, nil
	}
	for _, dir := range empty {
		const advice = `mount it, or see "Replace a disk" in docs/operate/routine.md`
		in.remarks = append(in.remarks, dir+" is empty and stays so; "+advice)
	}
	return false, nil
}

func (in *installation) formatDirs(s service) error {
	o := format.Options{
		FS: vfs.OS(), NowMs: in.Now.UnixMilli(), Rand: rng.System(),
		ClusterID: in.clusterID, NodeID: in.nodeID, LogDirs: in.node.LogDirs, MetadataDir: in.node.MetadataDir,
	}
	var first founding
	var choice format.Choice
	err := readJSON(filepath.Join(in.Bundle, foundingFile), &first)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		choice.None, err = in.node.Controller, nil
	case err == nil:
		o.Scram = append(o.Scram, first.Admin.record())
		choice.Initial, err = format.ParseInitialControllers(first.Controllers)
	}
	if err != nil {
		return err
	}
	if in.isRepeat && len(choice.Initial) == 1 {
		path := filepath.Join(in.configDir, settingsFile)
		return failf("mount the node's disks; to install it anew, move "+path+" away and use a current bundle",
			"the directories of the cluster's first controller are empty, and formatting could start an empty cluster")
	}
	o.Quorum, err = format.QuorumFor(in.node, choice)
	if err != nil {
		return err
	}
	for _, dir := range listDirs(in.node) {
		if err := s.makeDir(dir); err != nil {
			return err
		}
	}
	return s.runAs(func() error { return format.Format(o) })
}
