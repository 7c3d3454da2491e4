package adopt

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"weir/internal/addon/zookeeper/convert"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage/checkpoint"
)

// plan is what a conversion has read of a node's directories.
type plan struct {
	Conversion
	export      *convert.Export
	exportID    string
	nodeID      int32
	directories []*directory // the metadata directory first
	started     bool
}

// directory is a log or metadata directory.
type directory struct {
	path      string
	formatted bool // it has a meta.properties, of either version
	meta      checkpoint.MetaProperties
	adoption  *format.Adoption // nil until a conversion begins
	logs      []replicaLog     // those that the export assigns to the node
	toStamp   []replicaLog
}

func readDirectories(n Node) ([]*directory, error) {
	var all []*directory
	for _, path := range n.dirs() {
		d := &directory{path: path}
		var err error
		if d.meta, err = checkpoint.ReadMetaProperties(n.FS, filepath.Join(path, checkpoint.MetaFile)); err == nil {
			d.formatted = true
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if d.adoption, err = format.ReadAdoption(n.FS, path); err != nil {
			return nil, err
		}
		all = append(all, d)
	}
	return all, nil
}

// hasStarted reports whether a node, of Weir or of Apache Kafka, has taken part in the converted cluster: its metadata log has
// then moved on. A start that the cluster refused does not count.
func hasStarted(n Node, all []*directory) (bool, error) {
	for _, d := range all {
		if a := d.adoption; a != nil && (a.Dirs[0] != n.Config.MetadataDir ||
			!slices.Equal(slices.Sorted(slices.Values(a.Dirs)), slices.Sorted(slices.Values(n.dirs())))) {
			return false, fmt.Errorf("%s was converted with the directories %s; name the same ones", d.path, strings.Join(a.Dirs, ","))
		}
	}
	if all[0].adoption == nil {
		return false, nil
	}
	stored, err := metalog.Inspect(n.FS, n.Config.MetadataDir, all[0].meta.DirectoryID)
	if err != nil {
		return false, fmt.Errorf("cannot tell whether the node has started: %w", err)
	}
	return stored.End.Offset != 0 && stored.End != all[0].adoption.Snapshot, nil
}

// readPlan checks that the directories are those of one node of the export's cluster.
func readPlan(c Conversion, e *convert.Export) (*plan, error) {
	all, err := readDirectories(c.Node)
	if err != nil {
		return nil, err
	}
	p := &plan{Conversion: c, export: e, exportID: e.Digest()[:16], directories: all}
	if p.started, err = hasStarted(c.Node, all); err != nil {
		return nil, err
	}
	if p.nodeID, err = findNodeID(c.Node, all); err != nil {
		return nil, err
	}
	switch n := c.Config; {
	case n.Controller && c.Members == nil && len(n.QuorumVoters) == 0:
		return nil, errors.New("a controller's file must list all controllers in controller.quorum.voters")
	case !n.Broker && e.Image.NumReplicasOn(p.nodeID) > 0:
		return nil, fmt.Errorf("%d is the id of a broker; give this controller another node.id", p.nodeID)
	}
	ids := map[uuid.UUID]string{}
	for _, d := range all {
		if err := p.checkIdentity(d); err != nil {
			return nil, err
		}
		if other, taken := ids[d.meta.DirectoryID]; taken && !d.meta.DirectoryID.IsZero() {
			return nil, fmt.Errorf("%s and %s have the same directory.id; remove that line from one %s", other, d.path, checkpoint.MetaFile)
		}
		ids[d.meta.DirectoryID] = d.path
	}
	return p, nil
}

// findNodeID returns the id in the settings, or the one that ZooKeeper generated and only the directories hold.
func findNodeID(n Node, all []*directory) (int32, error) {
	id, known := n.Config.NodeID, true
	if n.Static.JoinsByZooKeeper() {
		id, known = n.Static.BrokerID()
	}
	formatted := false
	for _, d := range all {
		switch {
		case !d.formatted || d.meta.NodeID < 0:
			continue
		case !known:
			id, known = d.meta.NodeID, true
		case d.meta.NodeID != id:
			return 0, fmt.Errorf("%s belongs to node %d, not to node %d", d.path, d.meta.NodeID, id)
		}
		formatted = true
	}
	if n.Config.Broker && !formatted {
		return 0, fmt.Errorf("no broker has run on %s: there is no %s with its id. Check log.dirs, the working directory and the mounts. "+
			"A new broker needs no conversion", strings.Join(n.Config.LogDirs, ","), checkpoint.MetaFile)
	}
	return id, nil
}

func (p *plan) checkIdentity(d *directory) error {
	switch a := d.adoption; {
	case d.meta.ClusterID != "" && d.meta.ClusterID != p.export.ClusterID:
		return fmt.Errorf("%s belongs to cluster %s, but the export is of cluster %s; check the address and the chroot in zookeeper.connect",
			d.path, config.OneLine(d.meta.ClusterID), config.OneLine(p.export.ClusterID))
	case a != nil && a.Export != p.exportID:
		return fmt.Errorf("%s was converted with the export %s, and this is %s. All nodes need the same export: use that one, or run --undo first",
			d.path, config.OneLine(a.Export), p.exportID)
	case a != nil && a.Snapshot != p.snapshotPosition():
		return fmt.Errorf("%s was converted for other process.roles; run --undo first", d.path)
	case a != nil:
		return nil
	case d.meta.Version > 0:
		return fmt.Errorf("%s is formatted for KRaft mode, and only directories of ZooKeeper mode and empty ones can be converted", d.path)
	case d.formatted && !p.Config.Broker:
		return fmt.Errorf("%s holds a broker's data, but this node is only a controller", d.path)
	}
	log := filepath.Join(d.path, metalog.PartitionDir)
	if exists, err := vfs.Exists(p.FS, log); !exists {
		return err
	}
	return fmt.Errorf("%s is left from a migration to KRaft; if that was abandoned, move it away", log)
}

// checkConverter warns if the new files would belong to another user than the old ones.
func (r *Report) checkConverter(p *plan) {
	for _, d := range p.directories {
		for _, name := range []string{checkpoint.MetaFile, "version-2"} { // of a broker, of ZooKeeper
			info, err := p.FS.Stat(filepath.Join(d.path, name))
			if err != nil {
				r.noteUnread(err)
			} else if stat, ok := info.Sys().(*syscall.Stat_t); ok && stat.Uid != p.User.ID {
				r.add(Risk, "files of another user", "the files in %s belong to user %d, and the new ones to user %d: "+
					"give them all to the user that runs the node", d.path, stat.Uid, p.User.ID)
			}
		}
	}
}
