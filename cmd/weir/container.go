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
		FS: fsys, Mounts: map[string]string{}, Logger: logger, Hold: holdFile, User: currentUser(),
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

func currentUser() container.User { return container.User{UID: os.Geteuid(), GID: os.Getegid()} }

// adviseOnVolume explains a denied access to a data directory, such as one that another image's user wrote.
func adviseOnVolume(err error, node *config.Node) error {
	denied, found := errors.AsType[*fs.PathError](err)
	if !found || findDataDir(node, denied.Path) == "" {
		return err
	}
	return addVolumeHint(err)
}

// addVolumeHint says how to get access to a volume, if err is a denial.
func addVolumeHint(err error) error {
	if !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return addHint(err, "%s", currentUser().OwnerHint())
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

// checkEnvironment reads either all KAFKA_CFG_* variables or none.
func checkEnvironment(in config.Input, readOnly bool, logger *slog.Logger) (report *config.Report, err error) {
	usesBitnami := container.UsesBitnami(in)
	if usesBitnami {
		logger.Info("KAFKA_CFG_* variables are read as KAFKA_*, and Bitnami's cluster id as " + clusterIDVariable)
		in.Environ, err = readBitnami(in)
		if err != nil {
			return nil, err
		}
	}
	variables := container.Read(in.Environ)
	for _, warning := range variables.CommandWarnings() {
		logger.Warn(warning)
	}
	report = client.Host().Check(in)
	report.CheckVariables(in.Environ)
	if report.Static == nil {
		return report, nil
	}
	if err := container.CheckSecurity(in, report, usesBitnami); err != nil {
		return nil, err
	}
	if !report.Static.HasLogDir() {
		report, err = chooseDirectory(report, in, readOnly, logger)
		if err != nil || report.Static == nil {
			return report, err
		}
	}
	if err := container.CheckService(in); err != nil {
		if isUnformatted(openDisk(), report.Node) {
			return nil, err
		}
		logger.Warn("this node starts only because it has data; check whether applications use it", "problem", err)
	}
	return report, nil
}

// readBitnami returns the translated environment. It also sets CLUSTER_ID, which formatting reads later.
func readBitnami(in config.Input) ([]string, error) {
	if err := container.RefuseBitnamiFile(vfs.OS(), in.Name); err != nil {
		return nil, addVolumeHint(err)
	}
	environ, err := container.TranslateBitnami(in.Environ)
	if err != nil {
		return nil, err
	}
	return environ, os.Setenv(clusterIDVariable, container.Read(environ)[clusterIDVariable])
}

// chooseDirectory gives a directory to a node whose settings name none, and returns its new report.
func chooseDirectory(
	report *config.Report, in config.Input, readOnly bool, logger *slog.Logger,
) (*config.Report, error) {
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
		return nil, addVolumeHint(err)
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
