package main

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"weir/internal/admin/client"
	"weir/internal/base/vfs"
	"weir/internal/config"
	"weir/internal/container"
	"weir/internal/zookeeper/bootstrap"
)

// This file connects weir server --from-env to the container that it runs in.

func findVolumes(fsys vfs.FS, logger *slog.Logger) container.Volumes {
	v := container.Volumes{
		FS: fsys, Mounts: map[string]string{}, Logger: logger, Hold: holdFile,
		CanWrite: func(dir string) bool { return unix.Access(dir, unix.W_OK|unix.X_OK) == nil },
	}
	mounts, err := procfs.GetMounts()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		logger.Warn("cannot list the mounted volumes", "err", err)
	}
	for _, m := range mounts {
		v.Mounts[m.MountPoint] = m.FSType
	}
	return v
}

// holdFile leaves its descriptor open, so that the lock lasts as long as the process.
func holdFile(name string) error {
	fd, err := unix.Open(name, unix.O_RDWR|unix.O_CREAT|unix.O_CLOEXEC, 0o664)
	if err != nil {
		return &fs.PathError{Op: "open", Path: name, Err: err}
	}
	if err = unix.Flock(fd, unix.LOCK_EX|unix.LOCK_NB); err == nil {
		return nil
	} else if errors.Is(err, unix.EWOULDBLOCK) {
		err = vfs.ErrLocked
	}
	return errors.Join(&fs.PathError{Op: "lock", Path: name, Err: err}, unix.Close(fd))
}

// checkInContainer completes the report of a Kafka node, and gives the node a directory if its settings name none.
func checkInContainer(report *config.Report, in config.Input, readOnly bool, logger *slog.Logger) (*config.Report, error) {
	for _, warning := range container.Read(in.Environ).CommandWarnings() {
		logger.Warn(warning)
	}
	if report.CheckVariables(in.Environ); report.Static == nil || report.Static.HasLogDir() {
		return report, nil
	}
	id := report.Node.NodeID
	if _, given := report.Static.BrokerID(); report.Static.JoinsByZooKeeper() && !given {
		id = container.NoNodeID
	}
	volumes := findVolumes(openDisk(), logger)
	if readOnly {
		volumes.Hold = nil
	}
	dir, err := volumes.KafkaDir(report.Node.LogDirs[0], id)
	if err != nil {
		return nil, err
	}
	in.Overrides = append(slices.Clone(in.Overrides), "log.dirs="+dir)
	report = client.Host().Check(in)
	report.CheckVariables(in.Environ)
	return report, nil
}

// isZooKeeperService reports whether the variables are those of a ZooKeeper service, and nothing says that this is a Kafka node.
func isZooKeeperService(fsys vfs.FS, logger *slog.Logger) bool {
	variables := container.Read(os.Environ())
	names := strings.Join(variables.ZooKeeperVariables(), ",")
	if names == "" {
		return false
	}
	var reason string
	switch _, err := fsys.Stat(config.ImageFile); {
	case variables.DescribesKafkaNode():
		reason = "KAFKA_* variables describe a Kafka node"
	case err == nil:
		reason = config.ImageFile + " describes a Kafka node"
	case container.Volumes{FS: fsys}.IsFormatted(config.ImageLogDir): // earlier builds ran such a service as a single node
		reason = config.ImageLogDir + " holds a Kafka node's data"
	default:
		return true
	}
	logger.Warn("the variables of a ZooKeeper service have no effect, because "+reason, "variables", names)
	return false
}

func readZooKeeperService(fsys vfs.FS, overrides []string, logger *slog.Logger) (*bootstrap.Ensemble, *config.Node, error) {
	ensemble, warnings, err := container.LoadZooKeeperService(client.Host(), os.Environ(), overrides, findVolumes(fsys, logger))
	for _, w := range warnings {
		logger.Warn(w.String())
	}
	if err != nil {
		return nil, nil, err
	}
	node, err := ensemble.Static.Node()
	return ensemble, node, err
}
