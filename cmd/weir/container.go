package main

import (
	"cmp"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"weir/internal/addon/zookeeper/bootstrap"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/metadata/format"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/container"
)

// This file connects weir server --from-env to the container that it runs in.

func findVolumes(fsys vfs.FS, logger *slog.Logger) container.Volumes {
	v := container.Volumes{
		FS: fsys, Mounts: map[string]string{}, Logger: logger, User: currentUser(),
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

// checkInContainer returns the report of a Kafka node that is configured by its environment.
func checkInContainer(given config.Input, logger *slog.Logger) (report *config.Report, err error) {
	in := given
	if container.HasBitnami(in.Environ) {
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
	check := func(in config.Input) *config.Report {
		report := client.Host().Check(in)
		report.CheckVariables(in.Environ)
		container.RestoreBitnamiNames(report, given.Environ)
		return report
	}
	report = check(in)
	if report.Static == nil {
		return report, nil
	}
	if err := container.CheckSecurity(given, report); err != nil {
		return nil, err
	}
	serviceErr := container.CheckService(in)
	if !report.Static.HasLogDir() {
		dir, err := findVolumes(openDisk(), logger).KafkaDir(report.Node.LogDirs[0])
		if err != nil {
			return nil, cmp.Or(serviceErr, addVolumeHint(err))
		}
		in.Overrides = append(slices.Clone(in.Overrides), "log.dirs="+dir)
		report = check(in)
	}
	if serviceErr != nil && report.Node != nil {
		if isUnformatted(openDisk(), report.Node) {
			return nil, serviceErr
		}
		logger.Warn("this node starts only because it has data; check whether applications use it",
			"problem", serviceErr)
	}
	return report, nil
}

// readBitnami returns the translated environment. It also sets CLUSTER_ID, which formatting reads later.
func readBitnami(in config.Input) ([]string, error) {
	if err := container.RefuseBitnamiFile(vfs.OS(), in.Name); err != nil {
		return nil, addVolumeHint(err)
	}
	if err := container.CheckBitnami(in); err != nil {
		return nil, err
	}
	environ, err := container.TranslateBitnami(in.Environ)
	if err != nil {
		return nil, err
	}
	return environ, os.Setenv(clusterIDVariable, container.Read(environ)[clusterIDVariable])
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
	case format.IsFormatted(fsys, config.ImageLogDir):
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
