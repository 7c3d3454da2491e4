package adopt

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"weir/internal/node/storage"
)

// User is the user that would run the node.
type User struct {
	ID uint32
	// Access is access(2).
	Access func(path string, mode uint32) error
}

// CurrentUser returns the user of this process.
func CurrentUser() User { return User{ID: uint32(os.Getuid()), Access: unix.Access} }

// ownership holds the paths that the user cannot use, and one that belongs to someone else.
type ownership struct {
	denied  []string
	foreign string // the first one
	owner   uint32 // of foreign
}

func (r *Report) checkOwnership(ctx context.Context, n Node) {
	var o ownership
	for _, dir := range n.Config.Dirs() {
		for _, e := range r.checkAccess(n, &o, dir, false) {
			path := filepath.Join(dir, e.Name())
			_, _, _, err := storage.ParseDirName(e.Name())
			if isLog := err == nil; ctx.Err() != nil || !isLog && !e.Type().IsRegular() { // lost+found, for example
				continue
			}
			for _, file := range r.checkAccess(n, &o, path, true) {
				r.checkAccess(n, &o, filepath.Join(path, file.Name()), true)
			}
		}
	}
	if len(o.denied) > 0 {
		r.add(Broken, "files that this user cannot read and write", "%s: run Weir, and this command, as the user that runs Kafka",
			abbreviate(o.denied))
	} else if o.foreign != "" {
		r.add(Risk, "files of another user", "%s belongs to user %d, but Weir would create files as user %d, which Kafka may be unable "+
			"to use on the way back: run Weir, and this command, as the user that runs Kafka", o.foreign, o.owner, n.User.ID)
	}
}

// checkAccess checks one path and returns its entries if it is a usable directory. A mount point may have another owner.
func (r *Report) checkAccess(n Node, o *ownership, path string, checkOwner bool) []fs.DirEntry {
	info, err := n.FS.Stat(path)
	if err != nil {
		r.noteUnread(err)
		return nil
	}
	if err := n.User.Access(path, neededAccess(info)); err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			o.denied = append(o.denied, path)
		}
		return nil
	}
	if stat, ok := info.Sys().(*syscall.Stat_t); ok && checkOwner && stat.Uid != n.User.ID && o.foreign == "" {
		o.foreign, o.owner = path, stat.Uid
	}
	if !info.IsDir() {
		return nil
	}
	entries, err := n.FS.ReadDir(path)
	r.noteUnread(err)
	return entries
}

// neededAccess returns the mode of access(2) that a node needs for a file or directory.
func neededAccess(info fs.FileInfo) uint32 {
	switch {
	case info.IsDir():
		return unix.R_OK | unix.W_OK | unix.X_OK
	case strings.Contains(info.Name(), ".checkpoint"):
		// Kafka makes its metadata snapshots read-only, and they stay so as .checkpoint.deleted. No node changes one.
		return unix.R_OK
	}
	return unix.R_OK | unix.W_OK
}
