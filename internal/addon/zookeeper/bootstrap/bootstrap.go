// Package bootstrap prepares a node that is described by a file of the ZooKeeper era: it finds the node's cluster and formats
// empty directories, so that the node can start like any other.
//
//	bootstrap.go  inspecting and formatting directories; retries
//	broker.go     a broker with zookeeper.connect
//	settings.go   the settings in a broker's file that controllers decide today
//	unclean.go    when that file turns unclean elections on or off
//	properties.go the translation of zookeeper.properties
//	ensemble.go   a controller from zookeeper.properties, and how the members of a new quorum get one cluster id
//	ownaddress.go the address of a member whose own line says 0.0.0.0
//	members.go    the requests between those members
package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/lazy"
	"weir/internal/common/base/loggers"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage/checkpoint"
)

const (
	retryInterval = 250 * time.Millisecond
	logInterval   = 5 * time.Second
)

// Bootstrap holds what preparing a node needs.
type Bootstrap struct {
	FS     vfs.FS
	Clock  clock.Clock
	Rand   io.Reader
	Logger *slog.Logger

	Release *format.Release // with which a new cluster starts; nil is the newest
}

// identity is what a node's directories say about it.
type identity struct {
	dir       string // "" if all are empty
	clusterID string
	nodeID    int32
}

// CheckDirectories returns the error with which a start would refuse the node's directories. It only reads.
func (b Bootstrap) CheckDirectories(n *config.Node) error {
	_, err := b.inspect(n.Dirs())
	return err
}

// inspect returns the identity in the directories. It refuses any that hold data which Weir must not adopt.
func (b Bootstrap) inspect(dirs []string) (identity, error) {
	var found identity
	for _, dir := range dirs {
		meta, err := checkpoint.ReadMetaProperties(b.FS, filepath.Join(dir, checkpoint.MetaFile))
		switch {
		case errors.Is(err, fs.ErrNotExist):
			if err := b.checkEmpty(dir); err != nil {
				return found, err
			}
		case err != nil:
			if len(dirs) == 1 {
				return found, err
			}
			b.Logger.Warn("cannot read a log directory", "dir", dir, "err", err)
		case meta.Version == 0:
			return found, fmt.Errorf("%s was written by a broker in ZooKeeper mode; nothing was changed there. %s", dir, config.MigrationAdvice)
		case found.dir == "":
			found = identity{dir: dir, clusterID: meta.ClusterID, nodeID: meta.NodeID}
		}
	}
	return found, nil
}

var partitionDir = lazy.Regexp(`^[\w.-]+-\d+$`)

// checkEmpty checks a directory without meta.properties. What an interrupted format has left counts as empty.
func (b Bootstrap) checkEmpty(dir string) error {
	entries, err := b.FS.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	for _, entry := range entries {
		name := entry.Name()
		if name == "version-2" {
			return fmt.Errorf("%s was written by ZooKeeper; nothing was changed there. %s", dir, config.MigrationAdvice)
		}
		if !entry.IsDir() || !partitionDir().MatchString(name) {
			continue
		}
		files, err := b.FS.ReadDir(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(files, func(f fs.DirEntry) bool { return filepath.Ext(f.Name()) == ".log" }) {
			continue
		}
		advice := "If a broker in ZooKeeper mode wrote it: " + config.MigrationAdvice
		if name == metalog.PartitionDir {
			advice = "Restore that file, or move the directory's contents away"
		}
		return fmt.Errorf("%s holds the log %s but no %s; nothing was changed there. %s", dir, name, checkpoint.MetaFile, advice)
	}
	return nil
}

func (b Bootstrap) format(n *config.Node, clusterID string, choice format.Choice) error {
	quorum, err := format.QuorumFor(n, choice)
	if err != nil {
		return err
	}
	b.Logger.Info("formatting empty directories", "dirs", n.Dirs(), "cluster", clusterID, "node", n.NodeID)
	return format.Format(format.Options{
		FS: b.FS, NowMs: b.Clock.Now().UnixMilli(), Rand: b.Rand, ClusterID: clusterID, NodeID: n.NodeID,
		LogDirs: n.LogDirs, MetadataDir: n.MetadataDir, Quorum: quorum, Release: b.Release,
	})
}

// temporary marks an error after which retry goes on.
type temporary struct{ error }

// retry calls try until it returns something other than a temporary error, and logs the wait every few seconds.
func (b Bootstrap) retry(ctx context.Context, waiting string, try func() error) error {
	lines := loggers.NewLimiter(1, 1/logInterval.Seconds())
	for {
		err := try()
		if !errors.As(err, new(temporary)) {
			return err
		}
		if _, due := lines.Admit(b.Clock.Now()); due && ctx.Err() == nil {
			b.Logger.Warn(waiting, "reason", err)
		}
		if clock.Sleep(ctx, b.Clock, retryInterval); ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
}
