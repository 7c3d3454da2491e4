package backup

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"weir/internal/common/base/vfs"
)

// privateFS decides who may read the files and folders of a backup, which hold all records and perhaps credentials.
type privateFS struct {
	vfs.FS
	mode fs.FileMode // of files

	// owner is set if root writes to the backup of another user, who must be able to continue it.
	owner *syscall.Stat_t
	dir   string
}

// Lock precedes all writes. Its file belongs to the user who began the backup.
func (p *privateFS) Lock(name string) (io.Closer, error) {
	lock, err := p.FS.Lock(name)
	if err != nil || os.Geteuid() != 0 {
		return lock, err
	}
	info, err := p.Stat(name)
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	if stat, ok := info.Sys().(*syscall.Stat_t); ok && stat.Uid != 0 {
		p.owner = stat
		p.dir = filepath.Dir(name)
	}
	return lock, nil
}

// MkdirAll lets those enter a folder who may read its files.
func (p *privateFS) MkdirAll(name string, _ fs.FileMode) error {
	if err := p.FS.MkdirAll(name, p.mode|(p.mode&0o444)>>2); err != nil {
		return err
	}
	return p.giveToOwner(name)
}

// Open creates files with the backup's mode.
func (p *privateFS) Open(name string, flag int, _ fs.FileMode) (vfs.File, error) {
	f, err := p.FS.Open(name, flag, p.mode)
	if err != nil || flag&os.O_CREATE == 0 {
		return f, err
	}
	if err := p.giveToOwner(name); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// giveToOwner hands over a name and its parents within the backup, where they belong to root.
func (p *privateFS) giveToOwner(name string) error {
	if p.owner == nil {
		return nil
	}
	inside, err := filepath.Rel(p.dir, name)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(p.dir) // the owner's symbolic links must not lead out of the backup
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // nothing is written through it
	for ; inside != "."; inside = filepath.Dir(inside) {
		info, err := root.Lstat(inside)
		if err != nil {
			return err
		}
		if stat, ok := info.Sys().(*syscall.Stat_t); !ok || stat.Uid != 0 {
			continue
		}
		if err := root.Lchown(inside, int(p.owner.Uid), int(p.owner.Gid)); err != nil {
			return err
		}
	}
	return nil
}
