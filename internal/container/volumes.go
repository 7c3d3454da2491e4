package container

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"strings"

	"weir/internal/base/vfs"
	"weir/internal/metadata/format"
	"weir/internal/storage/checkpoint"
)

// Volumes chooses the data directory of a container whose variables name none.
type Volumes struct {
	FS       vfs.FS
	Mounts   map[string]string // the type of the file system, by mount point
	CanWrite func(dir string) bool
	// Hold creates a file if needed, and locks it until the process ends. It returns vfs.ErrLocked if another process has it.
	// With nil, no volume is claimed and nothing is written.
	Hold   func(name string) error
	Logger *slog.Logger
	User   User
}

// User is the user and group that a node runs as.
type User struct{ UID, GID int }

// OwnerHint says how to let the user write to a volume. The image has no chown, and the host's path is unknown here.
func (u User) OwnerHint() string {
	hint := fmt.Sprintf("the node runs as user %[1]d and group %[2]d, so run `sudo chown -R %[1]d:%[2]d DIRECTORY` "+
		"on the volume's directory on the host", u.UID, u.GID)
	// At each mount, an empty volume gets the owner of the image's directory again: user 1000 and group 0.
	if u.UID != 1000 && u.GID != 0 {
		hint += fmt.Sprintf(" (Docker undoes that for an empty named volume, so there use `--user %d:0`)", u.UID)
	}
	return hint
}

// claimFile marks a volume that a Kafka node found empty and took unasked. Containers may share such a volume, because earlier
// builds left it unused: the first one gets it, and the others do without.
const claimFile = ".weir-volume"

// NoNodeID is the id of a node that takes its id from its directory, or has one generated.
const NoNodeID = -1

var (
	errTaken       = errors.New("another node uses it; give each node a volume of its own")
	errCannotWrite = errors.New("this user cannot write")
)

// location is where some image stores its data.
type location struct {
	dir string
	top string // a volume counts if it is mounted here, at dir, or between the two
	// guarded is set if data here stops the start even without a volume. That may be another program's data, so it is not used.
	guarded bool
}

// declaredVolume is last in every list: a container engine mounts a volume there even if the user has named none.
func declaredVolume() location { return location{"/var/lib/kafka/data", "/var/lib/kafka", true} }

// KafkaDir returns the directory of a Kafka node. Earlier builds always used tmpDir, so data there is never ignored.
func (v Volumes) KafkaDir(tmpDir string, nodeID int32) (string, error) {
	const wurstmeister = "/kafka"
	if _, mounted := v.Mounts[wurstmeister]; mounted {
		entries, err := v.FS.ReadDir(wurstmeister)
		if err == nil && slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), "kafka-logs") }) {
			v.Logger.Warn("the data in /kafka/kafka-logs* is not used; for data of a cluster with ZooKeeper, see docs/operate/migration.md")
		}
	}
	claim := func(dir string) error { return v.claim(dir, nodeID) }
	return v.choose("KAFKA_LOG_DIRS", claim, []location{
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
	return v.choose("ZOOKEEPER_DATA_DIR", func(string) error { return nil }, []location{
		{dir: "/var/lib/zookeeper/data", top: "/var/lib/zookeeper"},
		{dir: "/data", top: "/data"},
		{dir: "/bitnami/zookeeper/data", top: "/bitnami"},
		declaredVolume(),
	})
}

// choose returns the first location if it is in use, else the only one with data, else the first usable volume, else the first location.
// claim is asked before a volume is used.
func (v Volumes) choose(variable string, claim func(dir string) error, all []location) (string, error) {
	first := all[0]
	var withData []string
	for _, l := range all[1:] {
		if l.dir != first.dir && (l.guarded || v.isVolume(l)) && v.hasData(l.dir) {
			withData = append(withData, l.dir)
		}
	}
	dir := first.dir
	var err error
	switch {
	case v.IsFormatted(dir) || CheckEmpty(v.FS, dir) != nil: // the start reports what is wrong with it
		if withData != nil {
			v.Logger.Warn("another directory holds data too, and is not used; set "+variable+" to choose", "used", dir, "unused", withData)
		}
	case len(withData) > 1:
		return "", fmt.Errorf("%s each hold a node's data; set %s to the one that this node is to use", strings.Join(withData, " and "), variable)
	case len(withData) == 1:
		dir = withData[0]
		if !v.isOnVolume(all, dir) {
			return "", fmt.Errorf("%s holds a node's data, but %s is not set; set it to that directory, or to %s to start without that data",
				dir, variable, first.dir)
		}
		if err = claim(dir); errors.Is(err, errTaken) {
			dir, err = v.firstUsable(variable, all, claim)
		}
	default:
		dir, err = v.firstUsable(variable, all, claim)
	}
	if err != nil {
		return "", err
	}
	v.warnOfUnwritable(all, dir)
	if v.isOnVolume(all, dir) {
		v.Logger.Info(variable+" is not set, so the data is stored in a mounted volume", "dir", dir)
	} else {
		v.Logger.Warn(variable + " is not set, so the data is stored in " + dir + "; unless that is a volume, it is lost with the container")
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

// firstUsable does not skip a volume that it cannot write, because the user expects the data there.
func (v Volumes) firstUsable(variable string, all []location, claim func(dir string) error) (string, error) {
	for _, l := range all {
		if !v.isVolume(l) {
			continue
		}
		err := errTaken
		if !v.IsFormatted(l.dir) {
			err = errors.Join(CheckEmpty(v.FS, l.dir), v.checkWritable(l.dir))
		}
		if err == nil && l.dir != all[0].dir {
			err = claim(l.dir)
		}
		if err == nil {
			return l.dir, nil
		}
		if errors.Is(err, errCannotWrite) {
			return "", fmt.Errorf("the mounted volume is unusable: %w, or set %s to another directory", err, variable)
		}
		v.Logger.Warn("a mounted volume cannot be used for the data", "dir", l.dir, "err", err)
	}
	return all[0].dir, nil
}

// claim takes a volume, or returns errTaken. Data that no node has claimed, or that has this node's id, is never ignored:
// the start reports a wrong id, or a predecessor that still runs.
func (v Volumes) claim(dir string, nodeID int32) error {
	if v.IsFormatted(dir) && !v.isClaimed(dir) {
		return nil
	}
	meta, err := checkpoint.ReadMetaProperties(v.FS, path.Join(dir, checkpoint.MetaFile))
	idDecides := err == nil && nodeID != NoNodeID
	if idDecides && meta.NodeID != nodeID {
		return errTaken
	}
	if v.Hold == nil {
		return nil
	}
	if err := format.MakeDir(v.FS, dir); err != nil {
		return err
	}
	switch err := v.Hold(path.Join(dir, claimFile)); {
	case !errors.Is(err, vfs.ErrLocked):
		return err
	case idDecides:
		return nil
	}
	return errTaken
}

func (v Volumes) isClaimed(dir string) bool {
	_, err := v.FS.Stat(path.Join(dir, claimFile))
	return err == nil
}

// hasData also counts a claimed volume that has lost its meta.properties, so that the start reports that.
func (v Volumes) hasData(dir string) bool {
	return v.IsFormatted(dir) || v.isClaimed(dir) && CheckEmpty(v.FS, dir) != nil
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

// IsFormatted reports whether a Kafka node, a restore or ZooKeeper has stored data in dir.
func (v Volumes) IsFormatted(dir string) bool {
	names := []string{checkpoint.MetaFile, format.RestoringFile, "version-2"}
	return slices.ContainsFunc(names, func(name string) bool {
		_, err := v.FS.Stat(path.Join(dir, name))
		return err == nil
	})
}

// CheckEmpty refuses a directory that may hold logs.
func CheckEmpty(fsys vfs.FS, dir string) error {
	entries, err := fsys.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := format.CheckRestore(fsys, dir); err != nil {
		return err
	}
	for _, e := range entries {
		if !e.Type().IsRegular() && e.Name() != "lost+found" && e.Name() != ".snapshot" && !format.IsLeftover(fsys, dir, e.Name()) {
			return fmt.Errorf("%s has no %s but contains %q, so it is not formatted; restore that file or use an empty directory",
				dir, checkpoint.MetaFile, e.Name())
		}
	}
	return nil
}

// checkWritable checks dir, or the parent in which it would be created.
func (v Volumes) checkWritable(dir string) error {
	if _, err := v.FS.Stat(dir); errors.Is(err, fs.ErrNotExist) && dir != "/" {
		return v.checkWritable(path.Dir(dir))
	}
	if !v.CanWrite(dir) {
		return fmt.Errorf("%w to %s; %s", errCannotWrite, dir, v.User.OwnerHint())
	}
	return nil
}
