package restore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/ops/cli"
)

// progressFile lists the logs that an unfinished rebuild has made durable, each as "TOPIC-ID PARTITION END BYTES".
// Topic ids are derived from the plan, so no line fits another plan. New lines are not synced, because one that is
// lost or torn only makes the next attempt write its log again.
const progressFile = ".weir-restore-progress"

type finishedLogs struct {
	fs   vfs.FS
	path string
	kept map[*newPartition]*replica // from earlier attempts

	mu   sync.Mutex
	size int64
}

// keepFinished finds the logs that an earlier attempt has finished, and keeps the node from deleting them.
func (r *rebuild) keepFinished(n *node) (*finishedLogs, error) {
	path := filepath.Join(n.MetadataDir, progressFile)
	done := &finishedLogs{fs: r.FS, path: path, kept: map[*newPartition]*replica{}}
	text, err := vfs.ReadFile(r.FS, done.path)
	if err != nil {
		return done, vfs.IgnoreMissing(err)
	}
	own := map[string]*newPartition{}
	for _, p := range r.listOwn() {
		own[fmt.Sprint(p.topic.id, p.log.Partition)] = p
	}
	n.kept = map[string]bool{}
	var valid []byte
	for line := range strings.Lines(string(text)) {
		if l := done.findLog(line, own, n.LogDirs); l != nil {
			done.kept[l.newPartition] = l
			n.kept[l.path()] = true
			valid = append(valid, line...)
		}
	}
	if len(done.kept) > 0 {
		r.env.Printf("Keeping %s that an earlier attempt has finished.\n", cli.Count(len(done.kept), "partition"))
	}
	done.size = int64(len(valid))
	if len(valid) == len(text) {
		return done, nil
	}
	// The other lines must be gone before their logs are written again. Removing them needs no free space.
	if err := errors.Join(r.FS.Remove(done.path), r.FS.SyncDir(n.MetadataDir)); err != nil {
		return nil, err
	}
	done.size = 0
	return done, done.write(valid)
}

// findLog returns the replica that a line describes, or nil if it is not there as described.
func (done *finishedLogs) findLog(line string, own map[string]*newPartition, dirs []string) *replica {
	var id, partition string
	var end int64
	_, err := fmt.Sscan(line, &id, &partition, &end)
	p := own[id+" "+partition]
	if err != nil || p == nil {
		return nil
	}
	for _, dir := range dirs {
		l := &replica{newPartition: p, dir: dir, end: end}
		if found, err := done.describe(l); err == nil && found == line {
			return l
		}
	}
	return nil
}

// describe returns the line for a log as it is on the disk.
func (done *finishedLogs) describe(l *replica) (string, error) {
	stored, err := checkpoint.ReadPartitionMetadata(done.fs, filepath.Join(l.path(), checkpoint.PartitionFile))
	if err != nil {
		return "", err
	}
	size, err := measureFolder(done.fs, l.path())
	return fmt.Sprintln(stored.TopicID, l.log.Partition, l.end, size), err
}

// add notes a closed log. One with gaps is left out, so that the next attempt tries its objects again.
func (done *finishedLogs) add(l *replica) error {
	if len(l.gaps)+len(l.surveyed) > 0 {
		return nil
	}
	line, err := done.describe(l)
	if err != nil {
		return err
	}
	return done.write([]byte(line))
}

func (done *finishedLogs) write(lines []byte) error {
	if len(lines) == 0 {
		return nil
	}
	done.mu.Lock()
	defer done.mu.Unlock()
	file, err := done.fs.Open(done.path, os.O_CREATE|os.O_WRONLY, vfs.FileMode)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(lines, done.size)
	done.size += int64(len(lines))
	return errors.Join(err, file.Close())
}
