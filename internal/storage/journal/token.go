package journal

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"

	"weir/internal/base/vfs"
	"weir/internal/storage/segment"
)

// Apache Kafka and earlier releases ignore the journal, so after they have run it is older than the logs. The token
// shows that. It is an empty file in the metadata log's folder, named like the deleted snapshot of an offset that no
// log reaches. Those programs remove it as a leftover when they open that log, before they replicate any other.

const firstTokenOffset = 1 << 62

// IsToken reports whether a file in a log's folder is the token of a journal.
func IsToken(name string) bool {
	offset, ext, suffix, ok := segment.ParseName(name)
	return ok && offset >= firstTokenOffset && ext == segment.ExtSnapshot && suffix == segment.SuffixDeleted
}

// ownToken is the number of the token under which this process writes.
func (o *Options) ownToken() int64 {
	return firstTokenOffset | int64(binary.BigEndian.Uint64(o.DirID[:])>>2)
}

// findToken returns the number that the files were written under. The directory's id may have changed since, if its
// meta.properties was damaged or written again.
func (o *Options) findToken(found []foundFile) int64 {
	for _, f := range found {
		if f.valid && f.generation != 0 {
			return f.token
		}
	}
	return o.ownToken()
}

func (o *Options) locateToken(token int64) string {
	return segment.Path(o.MetadataLog, token, segment.ExtSnapshot, segment.SuffixDeleted)
}

func (o *Options) tokenPath() string { return o.locateToken(o.ownToken()) }

// detectOtherProgram reports whether the token was removed. A metadata log that was wiped proves nothing, because
// another program would have left a segment there.
func (o *Options) detectOtherProgram(token int64) (bool, error) {
	there, err := vfs.Exists(o.FS, o.locateToken(token))
	if there || err != nil {
		return false, err
	}
	bases, err := listSegments(o.FS, o.MetadataLog)
	return len(bases) > 0, vfs.IgnoreMissing(err)
}

// storeToken syncs even a token that exists, because the process that created it may have died before the sync.
func (o *Options) storeToken() error {
	there, err := vfs.Exists(o.FS, o.MetadataLog)
	if err == nil && !there {
		err = errors.Join(o.FS.MkdirAll(o.MetadataLog, vfs.DirMode), o.FS.SyncDir(filepath.Dir(o.MetadataLog)))
	}
	if err != nil {
		return err
	}
	f, err := o.FS.Open(o.tokenPath(), os.O_RDONLY|os.O_CREATE, vfs.FileMode)
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), o.FS.SyncDir(o.MetadataLog))
}

// listSegments returns the base offsets of the segments in a folder, in order.
func listSegments(fsys vfs.FS, folder string) ([]int64, error) {
	files, err := fsys.ReadDir(folder)
	var bases []int64
	for _, f := range files {
		if base, ok := segment.ParseLogName(f.Name()); ok {
			bases = append(bases, base)
		}
	}
	return bases, err
}
