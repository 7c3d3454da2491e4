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

// journalFile lists the logs that an unfinished rebuild has made durable, each as "TOPIC-ID PARTITION END BYTES".
// Topic ids are derived from the plan, so no line fits another plan. New lines are not synced, because one that is
// lost or torn only makes the next attempt write its log again.
const journalFile = ".weir-restore-progress"

type journal struct {
	fs   vfs.FS
	path string
	kept map[*newPartition]*replica // from earlier attempts

	mu   sync.Mutex
	size int64
}

// keepFinished finds the logs that an earlier attempt has finished, and keeps the node from deleting them.
func (r *rebuild) keepFinished(n *node) (*journal, error) {
	j := &journal{fs: r.FS, path: filepath.Join(n.MetadataDir, journalFile), kept: map[*newPartition]*replica{}}
	text, err := vfs.ReadFile(r.FS, j.path)
	if err != nil {
		return j, vfs.IgnoreMissing(err)
	}
	own := map[string]*newPartition{}
	for _, p := range r.listOwn() {
		own[fmt.Sprint(p.topic.id, p.log.Partition)] = p
	}
	n.kept = map[string]bool{}
	var valid []byte
	for line := range strings.Lines(string(text)) {
		if l := j.findLog(line, own, n.LogDirs); l != nil {
			j.kept[l.newPartition] = l
			n.kept[l.path()] = true
			valid = append(valid, line...)
		}
	}
	if len(j.kept) > 0 {
		r.env.Printf("Keeping %s that an earlier attempt has finished.\n", cli.Count(len(j.kept), "partition"))
	}
	j.size = int64(len(valid))
	if len(valid) == len(text) {
		return j, nil
	}
	// The other lines must be gone before their logs are written again. Removing them needs no free space.
	if err := errors.Join(r.FS.Remove(j.path), r.FS.SyncDir(n.MetadataDir)); err != nil {
		return nil, err
	}
	j.size = 0
	return j, j.write(valid)
}

// findLog returns the replica that a line describes, or nil if it is not there as described.
func (j *journal) findLog(line string, own map[string]*newPartition, dirs []string) *replica {
	var id, partition string
	var end int64
	_, err := fmt.Sscan(line, &id, &partition, &end)
	p := own[id+" "+partition]
	if err != nil || p == nil {
		return nil
	}
	for _, dir := range dirs {
		l := &replica{newPartition: p, dir: dir, end: end}
		if found, err := j.describe(l); err == nil && found == line {
			return l
		}
	}
	return nil
}

// describe returns the line for a log as it is on the disk.
func (j *journal) describe(l *replica) (string, error) {
	stored, err := checkpoint.ReadPartitionMetadata(j.fs, filepath.Join(l.path(), checkpoint.PartitionFile))
	if err != nil {
		return "", err
	}
	size, err := measureFolder(j.fs, l.path())
	return fmt.Sprintln(stored.TopicID, l.log.Partition, l.end, size), err
}

// add notes a closed log. One with gaps is left out, so that the next attempt tries its objects again.
func (j *journal) add(l *replica) error {
	if len(l.gaps)+len(l.surveyed) > 0 {
		return nil
	}
	line, err := j.describe(l)
	if err != nil {
		return err
	}
	return j.write([]byte(line))
}

func (j *journal) write(lines []byte) error {
	if len(lines) == 0 {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	file, err := j.fs.Open(j.path, os.O_CREATE|os.O_WRONLY, vfs.FileMode)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(lines, j.size)
	j.size += int64(len(lines))
	return errors.Join(err, file.Close())
}
