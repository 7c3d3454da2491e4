package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/segment"
)

// A journal is current as long as only programs that replay it have changed the logs. Apache Kafka and release 0.8 do
// not replay it. Two entries exist whenever a journal may hold records:
//
//   - The guard is an empty folder in the log directory. Apache Kafka refuses to load a directory with a folder that is
//     no partition's, and prints its name. Release 0.9 does not create it, and no release before 0.10 removes it.
//   - The token is an empty file in the metadata log's folder, named like the deleted snapshot of an offset that no log
//     reaches. Apache Kafka and release 0.8 remove it when they open that log, before any other. Release 0.9 replays a
//     journal only if it has a token.
//
// So a token proves that the journal is current. Its absence proves nothing: an operator may have tidied it away, and
// Apache Kafka removes it before it meets the guard. The guard is then the proof, unless an older release has left
// its traces. A node without either proof changes nothing, and lets the operator decide.

// GuardFolder is the name of the guard. It must not end in a dash and a number, or begin with FilePrefix.
const GuardFolder = ".weir-in-use.start-and-stop-weir-before-kafka"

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

func (o *Options) locateToken(token int64) string {
	return segment.Path(o.MetadataLog, token, segment.ExtSnapshot, segment.SuffixDeleted)
}

func (o *Options) tokenPath() string { return o.locateToken(o.ownToken()) }

func (o *Options) guardPath() string { return filepath.Join(o.Dir, GuardFolder) }

// MissingTokenError means that a journal may be the only copy of acknowledged records, or may be older than the logs.
type MissingTokenError struct {
	Dir   string
	Token string // the path of the missing token
}

func (e *MissingTokenError) Error() string {
	return fmt.Sprintf("cannot tell whether the journal of %s is current, because %s is missing; the journal is kept. "+
		"If neither Apache Kafka nor Weir 0.8 or older has run on this node since it crashed, create that file empty. "+
		"If one of them has, move %s* out of the directory. See docs/operate/recovery.md#the-journal-after-a-crash",
		e.Dir, e.Token, filepath.Join(e.Dir, FilePrefix))
}

// CheckCurrent returns a *MissingTokenError if Open would. It needs only FS, Dir and MetadataLog, and writes nothing.
func CheckCurrent(o Options) error {
	found, err := findFiles(&o)
	if err != nil {
		return err
	}
	return o.checkCurrent(found)
}

func (o *Options) checkCurrent(found []*foundFile) error {
	i := slices.IndexFunc(found, (*foundFile).isLive)
	if i < 0 {
		return nil
	}
	token := o.locateToken(found[i].token) // the directory's id may have changed since
	hasToken, err := vfs.Exists(o.FS, token)
	if hasToken || err != nil {
		return err
	}
	entries, err := o.FS.ReadDir(o.Dir)
	if err != nil {
		return err
	}
	isGuard := func(e fs.DirEntry) bool { return e.Name() == GuardFolder && e.IsDir() }
	isTrace := func(e fs.DirEntry) bool {
		return IsOfOlderRelease(e.Name()) || e.Name() == checkpoint.CleanShutdownFile
	}
	if slices.ContainsFunc(entries, isGuard) && !slices.ContainsFunc(entries, isTrace) {
		return nil
	}
	return &MissingTokenError{Dir: o.Dir, Token: token}
}

// IsOfOlderRelease reports whether a file of a log directory is one that releases 0.8 and 0.9 write before they
// replicate a log. Remove those after Open, so that they show a later run.
func IsOfOlderRelease(name string) bool {
	return name == ".weir-session" || strings.HasPrefix(name, ".weir-extents")
}

// storeGuards creates the token and the guard. The caller syncs the directory.
func (o *Options) storeGuards() error {
	if err := o.storeToken(); err != nil {
		return err
	}
	return o.FS.MkdirAll(o.guardPath(), vfs.DirMode)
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
