package sim

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/checkpoint"
)

// mount gives the stopped node another disk.
func (n *node) mount(disk *memfs.FS) {
	n.disk, n.errfs = disk, errfs.Wrap(unlocked{n.limit(disk)})
	if n.w.set.Storage {
		n.errfs.FS, n.errfs.Intercept = tap{unlocked{n.limit(disk)}, n}, n.intercept
	}
}

// format gives the stopped node an empty disk. The directory id stays, as it does with a provisioning script.
func (n *node) format() error {
	n.mount(memfs.New())
	n.volumes = []*volume{{path: logDir, id: dirOf(n.id)}}
	err := n.formatDir(logDir, dirOf(n.id))
	if n.w.set.Storage {
		n.disk.SetNow(n.wall.Now)
	}
	if dirs := n.w.set.dataDirs(); len(dirs) > 0 {
		n.volumes = nil
		for _, dir := range dirs {
			v := &volume{path: dir, id: uuid.Random(n.w.random())}
			n.volumes, err = append(n.volumes, v), errors.Join(err, n.formatDir(dir, v.id))
		}
	}
	return errors.Join(err, n.formatQuorum(), n.disk.SyncVolume(logDir))
}

// dataDirs returns a node's log directories, or none if the logs share the metadata directory.
func (s *Settings) dataDirs() []string {
	dirs := []string{"/a", "/b"}
	if s.Detection == detectSlowDisk {
		return dirs
	}
	if s.Detection == detectSickness {
		return dirs[:1]
	}
	return dirs[:s.Logs.Dirs]
}

// backUp copies the disk as it is now.
func (n *node) backUp() {
	n.backup = memfs.New()
	n.w.must(copyTree(n.backup, n.disk, logDir, everything))
}

// damage wipes the stopped node's data or rolls it back to the last backup, and reboots the machine.
func (n *node) damage() {
	w := n.w
	partitionsOnly, rollBack := w.dice.IntN(3) == 0, n.backup != nil && w.dice.IntN(2) == 0
	// A voter cannot notice that its votes and log were rolled back.
	losesMetadata := !partitionsOnly && n.mayLoseMetadata() && (n.id > voters || !rollBack)
	lost := func(e fs.DirEntry) bool {
		if partitionsOnly && !e.IsDir() { // checkpoints and the marker of a clean shutdown stay
			return false
		}
		return e.Name() != checkpoint.MetaFile && (losesMetadata || !strings.Contains(e.Name(), "metadata"))
	}
	w.check.harmed[n.id] = true
	n.logger.Info("- disk damaged", "rolled_back", rollBack, "partitions_only", partitionsOnly,
		"metadata_lost", losesMetadata)
	n.remove(lost)
	if rollBack {
		w.count.Rollbacks++
		w.must(copyTree(n.disk, n.backup, logDir, lost))
		n.replaceMetaFile()
	} else {
		w.count.Wipes++
	}
	if losesMetadata && n.id <= voters {
		w.count.Events.add("voters emptied amid other faults")
		w.must(n.formatQuorum())
	}
	w.must(n.disk.SyncVolume(logDir))
	n.mount(n.disk.Crash(nil))
}

// replaceMetaFile makes meta.properties a new file, as a restore of the files does. A snapshot of the whole volume
// keeps the old one; see restoreSnapshot.
func (n *node) replaceMetaFile() {
	name := path.Join(logDir, checkpoint.MetaFile)
	text, err := vfs.ReadFile(n.disk, name)
	n.w.must(err)
	n.w.must(vfs.WriteFileAtomic(n.disk, name, text))
}

// remove deletes some entries of the stopped node's log directory.
func (n *node) remove(lost func(fs.DirEntry) bool) {
	entries, err := n.disk.ReadDir(logDir)
	n.w.must(err)
	for _, e := range entries {
		if lost(e) {
			n.w.must(n.disk.RemoveAll(path.Join(logDir, e.Name())))
		}
	}
}

func everything(fs.DirEntry) bool { return true }

// copyTree copies the wanted entries of dir with all that they contain.
func copyTree(to, from *memfs.FS, dir string, want func(fs.DirEntry) bool) error {
	entries, err := from.ReadDir(dir)
	err = errors.Join(err, to.MkdirAll(dir, 0o755))
	for _, e := range entries {
		switch name := path.Join(dir, e.Name()); {
		case !want(e):
		case e.IsDir():
			err = errors.Join(err, copyTree(to, from, name, everything))
		default:
			err = errors.Join(err, copyFile(to, from, name))
		}
	}
	return err
}

func copyFile(to, from *memfs.FS, name string) error {
	raw, err := vfs.ReadFile(from, name)
	if err != nil {
		return err
	}
	f, err := to.Open(name, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(raw, 0)
	return errors.Join(err, f.Close())
}

func bootstrap(txnVersion int16) []records.Versioned {
	level := func(name string, l int16) records.Versioned {
		return records.Versioned{Record: &records.FeatureLevelRecord{Name: name, FeatureLevel: l}}
	}
	return []records.Versioned{
		level(image.FeatureMetadata, image.MetadataLatest), level(image.FeatureELR, 1), level(image.FeatureGroup, 1),
		level(image.FeatureTransaction, txnVersion), level(image.FeatureShare, image.ShareDeadLetters),
	}
}
