package restore

import (
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/ops/cli"
)

// parkedMeta is the name of the metadata directory's meta.properties during a restore. Without that file the node
// cannot start, and under this name it proves that all data in the node's directories is from an interrupted restore.
const parkedMeta = format.RestoringFile

// node is a formatted node that has never started, with its directories locked.
type node struct {
	*config.Node
	fs      vfs.FS
	locks   []io.Closer
	meta    checkpoint.MetaProperties
	stored  *metalog.Stored // for its voters
	resumed bool
	kept    map[string]bool // the logs of an interrupted restore that need not be written again
}

func openNode(fsys vfs.FS, c *config.Node) (*node, error) {
	n := &node{Node: c, fs: fsys}
	if err := n.open(); err != nil {
		n.unlock()
		return nil, err
	}
	return n, nil
}

func (n *node) open() error {
	var clusterID string
	for i, dir := range n.Dirs() {
		meta, err := checkpoint.ReadMetaProperties(n.fs, filepath.Join(dir, checkpoint.MetaFile))
		if dir == n.MetadataDir {
			if n.resumed = errors.Is(err, fs.ErrNotExist); n.resumed {
				meta, err = checkpoint.ReadMetaProperties(n.fs, filepath.Join(dir, parkedMeta))
			}
			n.meta = meta
		}
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return cli.Failf("%s is not formatted; run weir storage format first, with a new cluster id", dir)
		case err != nil:
			return err
		case meta.NodeID != n.NodeID:
			return cli.Failf("%s belongs to node %d, but node.id is %d", dir, meta.NodeID, n.NodeID)
		case i > 0 && meta.ClusterID != clusterID: // a repeated restore would delete that cluster's logs
			return cli.Failf("%s and %s belong to different clusters; a restore needs newly formatted directories",
				n.MetadataDir, dir)
		}
		clusterID = meta.ClusterID
		lock, err := n.fs.Lock(filepath.Join(dir, ".lock"))
		if errors.Is(err, vfs.ErrLocked) {
			return cli.Failf("%s is in use; a restore needs a new cluster that has never started", dir)
		} else if err != nil {
			return err
		}
		n.locks = append(n.locks, lock)
	}
	data, err := n.findData()
	if err != nil {
		return err
	}
	if len(data) > 0 && !n.resumed {
		return cli.Failf("%s exists, so this node has been restored or started before; "+
			"if its restore has printed that it is ready, start it; another restore needs newly formatted directories", data[0])
	}
	n.stored, err = metalog.Inspect(n.fs, n.MetadataDir, n.meta.DirectoryID)
	return err
}

func (n *node) unlock() {
	for _, lock := range n.locks {
		_ = lock.Close() // the process is about to end
	}
}

// findData returns the logs and metadata files that formatting does not write.
func (n *node) findData() (paths []string, err error) {
	for _, dir := range append(n.Dirs(), filepath.Join(n.MetadataDir, metalog.PartitionDir)) {
		entries, err := n.fs.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			_, _, _, notLog := storage.ParseDirName(e.Name())
			isMetadata := filepath.Base(dir) == metalog.PartitionDir && (e.Name() == checkpoint.QuorumStateFile ||
				strings.Contains(e.Name(), ".checkpoint") && e.Name() != filepath.Base(metalog.SnapshotName(formatted)))
			vouchesForLogs := e.Name() == format.PlanFile || n.resumed && e.Name() == checkpoint.CleanShutdownFile
			isLog := notLog == nil && e.Name() != metalog.PartitionDir && !e.Type().IsRegular()
			if isMetadata || isLog || vouchesForLogs {
				paths = append(paths, filepath.Join(dir, e.Name()))
			}
		}
	}
	return paths, nil
}

// restore can be repeated after an interruption at any point, also with another plan.
func (n *node) restore(o Options, metadata recordBuilder, writeLogs func() error) error {
	meta, parked := filepath.Join(n.MetadataDir, checkpoint.MetaFile), filepath.Join(n.MetadataDir, parkedMeta)
	if !n.resumed {
		if err := n.rename(meta, parked); err != nil {
			return err
		}
	}
	leftovers, err := n.findData()
	if err != nil {
		return err
	}
	for _, path := range leftovers {
		if n.kept[path] {
			continue
		}
		if err := errors.Join(n.fs.RemoveAll(path), n.fs.SyncDir(filepath.Dir(path))); err != nil {
			return err
		}
	}
	if n.Controller {
		if err := n.writeSnapshot(metadata, o); err != nil {
			return err
		}
	}
	if n.Broker {
		if err := writeLogs(); err != nil {
			return err
		}
	}
	return n.rename(parked, meta)
}

func (n *node) rename(from, to string) error {
	if err := n.fs.Rename(from, to); err != nil {
		return err
	}
	return n.fs.SyncDir(filepath.Dir(to))
}
