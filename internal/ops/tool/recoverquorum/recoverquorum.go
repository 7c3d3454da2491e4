// Package recoverquorum is weir recover-quorum, which makes a stopped controller the only voter of the metadata quorum.
//
// After a backup (backup.go) it adds one snapshot (snapshot.go) and changes no other file, so a crash leaves either the old state or
// the new one. nodes.go checks that the rest of the cluster is stopped; report.go prints the plan.
package recoverquorum

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Options are the command's flags and the node that it works on.
type Options struct {
	FS        vfs.FS
	Node      *config.Node
	Endpoints []kraft.Endpoint // the node's controller listeners, as other nodes reach them
	From      string           // another node's metadata directory to recover from; "" for this node's
	Ensemble  bool             // the node starts from a zookeeper.properties
	Pod       bool             // the node belongs to the Helm chart, whose voters cannot change
	Execute   bool
	Yes       bool // accept the warnings
	Undo      bool // restore the backup of an earlier run
	Force     bool // go on although other nodes accept connections
	NowMs     int64
}

const whichDirectory = "the metadata directory is the one that contains " + metalog.PartitionDir +
	": metadata.log.dir, or else the first of log.dirs"

// directory is a locked metadata directory and its content.
type directory struct {
	*metalog.Stored
	lock io.Closer
	path string
	meta checkpoint.MetaProperties
}

func openDirectory(fsys vfs.FS, path string) (*directory, error) {
	meta, err := checkpoint.ReadMetaProperties(fsys, filepath.Join(path, checkpoint.MetaFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, cli.Failf("%s is not a formatted log directory: it has no %s; %s", path, checkpoint.MetaFile, whichDirectory)
	} else if err != nil {
		return nil, err
	}
	lock, err := fsys.Lock(filepath.Join(path, ".lock"))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, cli.Failf("%s is locked by a running process: stop the node first", path)
	} else if err != nil {
		return nil, err
	}
	stored, err := metalog.Inspect(fsys, path, meta.DirectoryID)
	if err != nil {
		return nil, errors.Join(cli.Failf("the metadata is unreadable: %v; recover on another node, or move %s away and use --from",
			err, filepath.Join(path, metalog.PartitionDir)), lock.Close())
	}
	return &directory{Stored: stored, lock: lock, path: path, meta: meta}, nil
}

func (d *directory) unlock(e *cli.Env) {
	if err := d.lock.Close(); err != nil {
		e.Errorf("warning: cannot unlock %s: %v", d.path, err)
	}
}

// recovery is one run of the command.
type recovery struct {
	Options
	e      *short.Session
	own    *directory
	source *directory // own, or that of --from
}

// Run shows the plan and, with Options.Execute, carries it out.
func Run(ctx context.Context, e *cli.Env, o Options) error {
	own, err := openDirectory(o.FS, o.Node.MetadataDir)
	if err != nil {
		return err
	}
	defer own.unlock(e)
	if own.meta.NodeID != o.Node.NodeID {
		return cli.Failf("%s belongs to node %d, but node.id is %d", own.path, own.meta.NodeID, o.Node.NodeID)
	}
	r := &recovery{Options: o, e: &short.Session{Env: e, Yes: o.Yes}, own: own, source: own}
	recovered, err := r.isRecovered()
	switch {
	case err != nil:
		return err
	case o.Undo && recovered:
		return r.undo()
	case o.Undo:
		return cli.Failf("there is nothing to undo in %s: it was not recovered, its backup is gone, or the node has led since", own.path)
	}
	if o.From != "" {
		if o.From == own.path {
			return cli.Failf("--from names this node's own directory; leave it out")
		}
		if r.source, err = openDirectory(o.FS, o.From); err != nil {
			return err
		}
		defer r.source.unlock(e)
	}
	if r.source.Image.Features().Metadata == 0 {
		return cli.Failf("%s holds no metadata (%s); recover on a node that has some, or name a copy of its directory with --from",
			r.source.path, whichDirectory)
	}
	if err := checkLevels(r.source); err != nil {
		return err
	}
	if recovered && o.Node.Controller {
		return r.finishEarlierRun()
	}
	r.printState()
	if !o.Node.Controller && !o.Execute {
		e.Hint("this node is not a controller; if its metadata is the newest, recover on a controller with --from and a copy of it")
		return nil
	}
	return r.recover(ctx)
}

// checkLevels refuses metadata of a newer release, which a rebuilt snapshot could change.
func checkLevels(d *directory) error {
	features := d.Image.Features()
	levels := maps.Collect(features.All())
	levels[image.FeatureMetadata] = features.Metadata
	if err := format.CheckLevels(format.Served(true), levels); err != nil {
		return cli.Failf("%s: %v", d.path, err)
	}
	return nil
}

func (r *recovery) recover(ctx context.Context) error {
	if err := r.check(); err != nil {
		return err
	}
	snapshot, err := r.buildSnapshot()
	if err != nil {
		return err
	}
	backup := r.backupPath(snapshot.ID)
	r.printPlan(snapshot.ID, backup)
	running := r.findRunningNodes(ctx)
	if err := ctx.Err(); err != nil {
		return err
	}
	for _, n := range running {
		r.e.Errorf("%s may be running: %s accepts connections", n.node, n.address)
	}
	switch {
	case !r.Execute:
		r.e.Hint("nothing was changed; stop all nodes, compare \"last record\" on each, and add --execute on one node only, the newest")
		return nil
	case len(running) > 0 && !r.Force:
		return cli.Failf("stop all other nodes first; if something else listens at these addresses, add --force")
	}
	if err := r.e.ConfirmIfWarned(ctx, "recover from this log"); err != nil {
		return err
	}
	if err := writeBackup(r.FS, r.own.path, backup); err != nil {
		return fmt.Errorf("backup failed, the metadata is unchanged: %w", err)
	}
	if err := metalog.InstallSnapshot(r.FS, r.own.path, snapshot, r.NowMs); err != nil {
		return fmt.Errorf("%w; run the command again", err)
	}
	r.e.Printf("\nRecovered.\n")
	r.printNextSteps()
	return nil
}

// check refuses a recovery that cannot work or is not needed.
func (r *recovery) check() error {
	own, source := r.own, r.source
	switch {
	case !r.Node.Controller:
		return cli.Failf("node %d is not a controller; recover on a controller, with --from and a copy of %s", r.Node.NodeID, own.path)
	case source.meta.ClusterID != own.meta.ClusterID:
		return cli.Failf("%s belongs to cluster %s, this node to cluster %s", source.path, source.meta.ClusterID, own.meta.ClusterID)
	case source.End.Compare(own.End) < 0 || source.End.Offset < own.Snapshot.Offset:
		return cli.Failf("%s is behind this node, whose last record has offset %d and epoch %d; leave out --from",
			source.path, own.End.Offset-1, own.End.Epoch)
	case source == own && own.Voters.IsOnly(r.self()) && own.Committed.Compare(own.End) <= 0:
		return cli.Failf("node %d is already the only voter: there is nothing to recover", r.Node.NodeID)
	}
	return nil
}

// isRecovered reports whether the directory ends with the snapshot of an earlier run. A leader would have appended a record.
func (r *recovery) isRecovered() (bool, error) {
	if r.own.End != r.own.Snapshot {
		return false, nil
	}
	return vfs.Exists(r.FS, r.backupPath(r.own.End))
}

// finishEarlierRun completes a run that may have died before its last fsync.
func (r *recovery) finishEarlierRun() error {
	if s := r.source; s != r.own && (s.End.Offset+1 != r.own.End.Offset || s.TimestampMs != r.own.TimestampMs) {
		return cli.Failf("this node is already recovered, from other metadata than that in %s; run with --undo first", s.path)
	}
	if err := r.FS.SyncDir(filepath.Join(r.own.path, metalog.PartitionDir)); err != nil {
		return err
	}
	r.e.Println("This node is already recovered and has not led since. Nothing was changed.")
	r.printNextSteps()
	return nil
}

func (r *recovery) undo() error {
	if err := restoreBackup(r.FS, r.own.path, r.backupPath(r.own.End), r.own.End); err != nil {
		return fmt.Errorf("the undo is incomplete: %w", err)
	}
	r.e.Println("The metadata is as before the recovery. If you have changed controller.quorum.voters, change it back before any node starts.")
	return nil
}

func (r *recovery) self() kraft.Replica {
	return kraft.Replica{ID: r.Node.NodeID, Dir: r.own.meta.DirectoryID}
}
