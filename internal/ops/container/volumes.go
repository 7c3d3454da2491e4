package container

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"strings"

	"weir/internal/common/base/vfs"
	"weir/internal/node/metadata/format"
)

// Volumes chooses the data directory of a container whose variables name none.
type Volumes struct {
	FS       vfs.FS
	Mounts   map[string]string // the type of the file system, by mount point
	CanWrite func(dir string) bool
	Logger   *slog.Logger
	User     User
}

// User is the user and group that a node runs as.
type User struct{ UID, GID int }

// OwnerHint says how to let the user write to a volume. The host's path is unknown here.
func (u User) OwnerHint() string {
	hint := fmt.Sprintf("the node runs as user %[1]d and group %[2]d, so run `sudo chown -R %[1]d:%[2]d DIRECTORY` "+
		"on the volume's directory on the host", u.UID, u.GID)
	// At each mount, an empty volume gets the owner of the image's directory again: user 1000 and group 0.
	if u.UID != 1000 && u.GID != 0 {
		hint += fmt.Sprintf(" (Docker undoes that for an empty named volume, so there use `--user %d:0`)", u.UID)
	}
	return hint
}

// location is where some image stores its data.
type location struct {
	dir string
	top string // a volume counts if it is mounted here, at dir, or between the two
	// guarded is set if data here stops the start even without a volume. That may be another program's data, so it is not used.
	guarded bool
}

// declaredVolume is last in every list: a container engine mounts a volume there even if the user has named none.
func declaredVolume() location { return location{"/var/lib/kafka/data", "/var/lib/kafka", true} }

// KafkaDir returns the directory of a Kafka node. Kafka's default, tmpDir, counts only if it has data or is a volume.
func (v Volumes) KafkaDir(tmpDir string) (string, error) {
	const wurstmeister = "/kafka"
	if _, mounted := v.Mounts[wurstmeister]; mounted {
		entries, err := v.FS.ReadDir(wurstmeister)
		if err == nil && slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), "kafka-logs") }) {
			v.Logger.Warn("the data in /kafka/kafka-logs* is not used; for data of a cluster with ZooKeeper, see docs/operate/migration.md")
		}
	}
	return v.choose("KAFKA_LOG_DIRS", []location{
		{dir: tmpDir, top: "/tmp"},
		{dir: "/tmp/kraft-combined-logs", top: "/tmp/kraft-combined-logs"},
		{dir: "/tmp/kafka-logs", top: "/tmp/kafka-logs"},
		{dir: wurstmeister + "/weir", top: wurstmeister},
		{dir: "/bitnami/kafka/data", top: "/bitnami", guarded: true},
		declaredVolume(),
	})
}

// ZooKeeperDir returns the directory of a controller in ZooKeeper's place.
func (v Volumes) ZooKeeperDir() (string, error) {
	return v.choose("ZOOKEEPER_DATA_DIR", []location{
		{dir: "/var/lib/zookeeper/data", top: "/var/lib/zookeeper"},
		{dir: "/data", top: "/data"},
		{dir: "/bitnami/zookeeper/data", top: "/bitnami"},
		declaredVolume(),
	})
}

// choose returns the first location if it has data, else the only one with data or the only formatted one,
// else the first volume.
func (v Volumes) choose(variable string, all []location) (string, error) {
	var withData []string
	for _, l := range all {
		hasData := l.guarded && format.IsFormatted(v.FS, l.dir) || (l == all[0] || v.isVolume(l)) && v.hasData(l.dir)
		if hasData && !slices.Contains(withData, l.dir) {
			withData = append(withData, l.dir)
		}
	}
	isUnformatted := func(dir string) bool { return !format.IsFormatted(v.FS, dir) }
	formatted := slices.DeleteFunc(slices.Clone(withData), isUnformatted)
	var dir string
	switch first := slices.IndexFunc(all, v.isVolume); {
	case slices.Contains(withData, all[0].dir):
		dir = all[0].dir
	case len(withData) > 1 && len(formatted) != 1:
		return "", fmt.Errorf("%s each hold data; set %s to the one that this node is to use",
			strings.Join(withData, " and "), variable)
	case len(withData) > 0:
		dir = slices.Concat(formatted, withData)[0]
		if !v.isOnVolume(all, dir) {
			return "", fmt.Errorf("%s holds a node's data, but %s is not set; set it to that directory, "+
				"or to another one to start without that data", dir, variable)
		}
	case first < 0:
		return "", fmt.Errorf("%s is not set, and no volume is mounted for the data; set it, or mount one at %s",
			variable, declaredVolume().dir)
	default:
		dir = all[first].dir
		if err := v.checkWritable(dir); err != nil {
			return "", fmt.Errorf("the mounted volume is unusable: %w, or set %s to another directory", err, variable)
		}
	}
	if len(withData) > 1 {
		unused := slices.DeleteFunc(withData, func(other string) bool { return other == dir })
		v.Logger.Warn("another directory holds data too, and is not used; set "+variable+" to choose",
			"used", dir, "unused", unused)
	}
	v.warnOfUnwritable(all, dir)
	if v.isOnVolume(all, dir) {
		v.Logger.Info(variable+" is not set, so the data is stored in a mounted volume", "dir", dir)
	} else {
		v.Logger.Warn(variable + " is not set, and the data is in " + dir + ", where it is lost with the container")
	}
	return dir, nil
}

func (v Volumes) warnOfUnwritable(all []location, used string) {
	for _, l := range all {
		if l.dir == used || !v.isVolume(l) {
			continue
		}
		if err := v.checkWritable(l.dir); err != nil {
			v.Logger.Warn("a mounted volume does not hold this node's data", "used", used, "err", err)
		}
	}
}

// hasData also counts a directory that has lost its meta.properties, so that the start reports that.
func (v Volumes) hasData(dir string) bool {
	return format.IsFormatted(v.FS, dir) || format.CheckEmpty(v.FS, dir) != nil
}

func (v Volumes) isOnVolume(all []location, dir string) bool {
	return slices.ContainsFunc(all, func(l location) bool { return l.dir == dir && v.isVolume(l) })
}

// isVolume does not count a tmpfs at /tmp, which is there for other files.
func (v Volumes) isVolume(l location) bool {
	for dir := l.dir; len(dir) >= len(l.top); dir = path.Dir(dir) {
		if kind, mounted := v.Mounts[dir]; mounted {
			return dir != "/tmp" || kind != "tmpfs"
		}
	}
	return false
}

// checkWritable checks dir, or the parent in which it would be created.
func (v Volumes) checkWritable(dir string) error {
	if _, err := v.FS.Stat(dir); errors.Is(err, fs.ErrNotExist) && dir != "/" {
		return v.checkWritable(path.Dir(dir))
	}
	if !v.CanWrite(dir) {
		return fmt.Errorf("this user cannot write to %s; %s", dir, v.User.OwnerHint())
	}
	return nil
}
