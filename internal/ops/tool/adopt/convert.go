package adopt

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"weir/internal/addon/zookeeper/convert"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage/checkpoint"
)

const (
	// oldMetaFile keeps the meta.properties of ZooKeeper mode.
	oldMetaFile = checkpoint.MetaFile + ".zookeeper"

	titleCannotConvert = "the node cannot be converted"
	outcomeUnchanged   = "Stop: nothing was changed."
	titleWriteFailed   = "writing failed"
)

// Conversion is a node of a ZooKeeper-mode cluster, with the settings that it will start with.
type Conversion struct {
	Node
	// Members are the servers of a ZooKeeper ensemble, which become a dynamic quorum; nil for every other node.
	Members []config.Voter
	Rand    io.Reader
	// ExportedAt is when the export was made; zero if that is unknown.
	ExportedAt time.Time
}

// Convert converts a stopped node with an export. It writes nothing if a finding stops it, and completes an interrupted run.
func (r *Report) Convert(c Conversion, e *convert.Export) {
	r.outcome = outcomeUnchanged
	unlock, err := lockDirs(c.FS, c.dirs())
	if err != nil {
		r.add(Broken, titleCannotConvert, "%v", err)
		return
	}
	defer unlock()
	p, err := readPlan(c, e)
	if err != nil {
		r.add(Broken, titleCannotConvert, "%v", err)
		return
	}
	r.summary = fmt.Sprintf("node %d of cluster %s, export %s", p.nodeID, config.OneLine(e.ClusterID), p.exportID)
	if p.started {
		r.outcome = "This node was converted with this export and has started since; nothing was changed."
		return
	}
	r.checkSettings(p)
	r.checkPartitions(p)
	r.checkStop(p)
	r.checkConverter(p)
	if r.Refused() {
		return
	}
	if err := p.write(); err != nil {
		r.add(Broken, titleWriteFailed, "%v", err)
		r.outcome = "Stop: the conversion is incomplete. Remove the cause and run it again, or use --undo."
		return
	}
	r.outcome = "Converted. --undo leads back to ZooKeeper mode only until the first node of the cluster starts."
}

// dirs returns the node's directories, the metadata directory first.
func (n Node) dirs() []string {
	others := slices.DeleteFunc(slices.Clone(n.Config.LogDirs), func(dir string) bool { return dir == n.Config.MetadataDir })
	return append([]string{n.Config.MetadataDir}, others...)
}

// lockDirs takes the locks that Apache Kafka and Weir hold while they run. A missing directory has no user.
func lockDirs(fsys vfs.FS, dirs []string) (unlock func(), err error) {
	var locks []io.Closer
	unlock = func() {
		for _, l := range locks {
			_ = l.Close() // nothing was written to a lock file
		}
	}
	for _, dir := range dirs {
		exists, err := vfs.Exists(fsys, dir)
		if exists {
			var lock io.Closer
			if lock, err = fsys.Lock(filepath.Join(dir, ".lock")); err == nil {
				locks = append(locks, lock)
			}
		}
		if errors.Is(err, vfs.ErrLocked) {
			err = fmt.Errorf("%s is in use: stop the Apache Kafka or Weir that runs on it", dir)
		}
		if err != nil {
			unlock()
			return nil, err
		}
	}
	return unlock, nil
}

// snapshotPosition says where the export stands in a node's metadata log. Raft takes equal positions for equal content, so
// on controllers the offset depends on the export. Brokers are below every controller: they fetch the leader's snapshot and
// compare it with their own. A cluster that empty controllers have founded is below all of them. So the check for
// two metadata histories stops every node that meets anything but its own export.
func (p *plan) snapshotPosition() kraft.Position {
	const brokerOffset = 1_000_000_000
	if !p.Config.Controller {
		return kraft.Position{Offset: brokerOffset, Epoch: 1}
	}
	sum := sha256.Sum256([]byte(p.exportID))
	return kraft.Position{Offset: brokerOffset + 1 + int64(binary.BigEndian.Uint64(sum[:])%brokerOffset), Epoch: 1}
}

// memberDirectory returns a directory id that every member of an ensemble computes alike, because each lists all voters.
func (p *plan) memberDirectory(id int32) uuid.UUID {
	var seed []byte
	for round := range 8 { // uuid.Random rejects one draw in 64
		sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %d", p.exportID, id, round))
		seed = append(seed, sum[:]...)
	}
	return uuid.Random(bytes.NewReader(seed))
}

// write converts the directories. Every step can be repeated, and the last one makes the node able to start.
func (p *plan) write() error {
	for _, d := range p.directories {
		if err := p.prepare(d); err != nil {
			return err
		}
	}
	if err := p.installSnapshot(); err != nil {
		return err
	}
	for _, d := range slices.Backward(p.directories) {
		meta := checkpoint.MetaProperties{Version: 1, ClusterID: p.export.ClusterID, NodeID: p.nodeID, DirectoryID: d.meta.DirectoryID}
		if p.Members != nil && d.path == p.Config.MetadataDir {
			meta.DirectoryID = p.memberDirectory(p.nodeID)
		} else if meta.DirectoryID.IsZero() {
			meta.DirectoryID = uuid.Random(p.Rand)
		}
		if err := checkpoint.WriteMetaProperties(p.FS, filepath.Join(d.path, checkpoint.MetaFile), meta); err != nil {
			return err
		}
	}
	return nil
}

// prepare makes the changes to a directory that a broker in ZooKeeper mode tolerates.
func (p *plan) prepare(d *directory) error {
	record := &format.Adoption{
		Export: p.exportID, Dirs: p.dirs(), Snapshot: p.snapshotPosition(),
		Authorizer: needsAuthorizer(p.export), HadMeta: d.formatted, Stamped: map[string]string{}, Replaced: map[string]string{},
	}
	if d.adoption != nil {
		record.HadMeta = d.adoption.HadMeta
		maps.Copy(record.Stamped, d.adoption.Stamped)
		maps.Copy(record.Replaced, d.adoption.Replaced)
	}
	for _, l := range d.toStamp {
		record.Stamped[l.name] = l.topic.ID.String()
		if !l.oldID.IsZero() {
			record.Replaced[l.name] = l.oldID.String()
		}
	}
	if err := format.MakeDir(p.FS, d.path); err != nil {
		return err
	}
	if err := format.WriteAdoption(p.FS, d.path, record); err != nil {
		return err
	}
	if d.formatted && d.meta.Version == 0 {
		if err := copyFile(p.FS, filepath.Join(d.path, checkpoint.MetaFile), filepath.Join(d.path, oldMetaFile)); err != nil {
			return err
		}
	}
	for _, l := range d.logs {
		if _, named := p.export.LeaderEpochs[l.topic.Name]; named {
			if err := orderEpochs(p.FS, filepath.Join(d.path, l.name)); err != nil {
				return err
			}
		}
	}
	return stamp(p.FS, d.path, d.toStamp)
}

func copyFile(fsys vfs.FS, from, to string) error {
	text, err := vfs.ReadFile(fsys, from)
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, to, text)
}

// stamp writes the partition.metadata of logs. Where it can, it syncs the volume twice in place of two fsyncs for each log.
func stamp(fsys vfs.FS, dir string, logs []replicaLog) error {
	var together, alone []replicaLog
	for _, l := range logs {
		if l.linked {
			alone = append(alone, l)
		} else {
			together = append(together, l)
		}
	}
	isDone, err := stampTogether(fsys, dir, together)
	if err != nil {
		return err
	}
	if !isDone {
		alone = logs
	}
	return inParallel(alone, func(l replicaLog) error {
		id := checkpoint.PartitionMetadata{TopicID: l.topic.ID}
		return checkpoint.WritePartitionMetadata(fsys, filepath.Join(dir, l.name, checkpoint.PartitionFile), id)
	})
}

// stampTogether reports false if a sync of the volume does not succeed. Each file's own sync then has to decide.
func stampTogether(fsys vfs.FS, dir string, logs []replicaLog) (isDone bool, _ error) {
	file := func(l replicaLog) string { return filepath.Join(dir, l.name, checkpoint.PartitionFile) }
	isDone = fsys.SyncVolume(dir) == nil
	if !isDone || len(logs) == 0 {
		return isDone, nil
	}
	for _, l := range logs {
		id := checkpoint.PartitionMetadata{TopicID: l.topic.ID}
		if err := checkpoint.StagePartitionMetadata(fsys, file(l), id); err != nil {
			return false, err
		}
	}
	isStaged := fsys.SyncVolume(dir) == nil
	if !isStaged {
		return false, nil
	}
	for _, l := range logs {
		if err := vfs.CommitStaged(fsys, file(l)); err != nil {
			return false, err
		}
	}
	return fsys.SyncVolume(dir) == nil, nil
}

// inParallel lets the file system combine the fsyncs of several calls.
func inParallel[T any](items []T, do func(T) error) error {
	var g errgroup.Group
	g.SetLimit(32)
	for _, item := range items {
		g.Go(func() error { return do(item) })
	}
	return g.Wait()
}

func (p *plan) installSnapshot() error {
	e := p.export
	content := metalog.Content{
		ID: p.snapshotPosition(), TimestampMs: e.TimestampMs,
		Records: slices.Values(append(slices.Collect[records.Versioned](e.Image.Records), p.addedRecords()...)),
	}
	if p.Members != nil {
		var members []format.InitialController
		for _, m := range p.Members {
			members = append(members, format.InitialController{ID: m.ID, Host: m.Host, Port: uint16(m.Port), Directory: p.memberDirectory(m.ID)})
		}
		voters, err := format.VoterSet(members, p.Config.ControllerListeners[0])
		if err != nil {
			return err
		}
		content.Version, content.Voters = 1, &voters
	}
	return metalog.InstallSnapshot(p.FS, p.Config.MetadataDir, content, e.TimestampMs)
}
