package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"weir/internal/common/base/vfs"
)

// Directory is a store whose objects are files. All brokers of a cluster must see the same directory.
type Directory struct {
	fs   vfs.FS
	root string

	listsStaged bool
}

// NewDirectory returns the store in root. It never creates root, because a missing one may be a volume that is not mounted.
func NewDirectory(fsys vfs.FS, root string) *Directory {
	return &Directory{fs: fsys, root: path.Clean(root)}
}

// Probe implements Store.
func (d *Directory) Probe(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	info, err := d.fs.Stat(d.root)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !info.IsDir() {
		return fmt.Errorf("%s: %w", d.root, ErrNoBucket)
	}
	return classify(err)
}

func classify(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w: %w", ErrDenied, err)
	}
	if vfs.OutOfSpace(err) {
		return WithCause(err, ErrFull)
	}
	// File systems report a wrong checksum with EBADMSG, and a corrupt structure with Linux's EUCLEAN.
	const errUnclean = syscall.Errno(117)
	if errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG) || errors.Is(err, errUnclean) {
		return WithCause(err, ErrInternal)
	}
	return err
}

// locate returns the file of a key in a store that exists.
func (d *Directory) locate(ctx context.Context, key string) (string, error) {
	if err := CheckKey(key); err != nil {
		return "", err
	}
	return path.Join(d.root, key), d.Probe(ctx)
}

// Put implements Store.
func (d *Directory) Put(ctx context.Context, key string, body io.Reader) (int64, error) {
	return d.write(ctx, key, cancellable{ctx, body})
}

func (d *Directory) write(ctx context.Context, key string, body io.Reader) (int64, error) {
	name, err := d.locate(ctx, key)
	if err != nil {
		return 0, err
	}
	staged := vfs.StagedName(name)
	f, err := d.create(staged)
	if err != nil {
		return 0, classify(err)
	}
	size, err := io.Copy(splittingWriter{io.NewOffsetWriter(f, 0)}, body)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = d.fs.Rename(staged, name)
	}
	if err != nil {
		return 0, errors.Join(classify(err), d.remove(staged))
	}
	return size, d.syncParents(key)
}

// syncParents syncs all of them: any may be new, and another writer that created it may not have synced it yet.
func (d *Directory) syncParents(key string) error {
	for dir := path.Dir(key); ; dir = path.Dir(dir) {
		if err := d.fs.SyncDir(path.Join(d.root, dir)); err != nil {
			return err
		}
		if dir == "." {
			return nil
		}
	}
}

// create makes a file and its parents. It retries, because Delete removes directories that are empty.
func (d *Directory) create(name string) (f vfs.File, err error) {
	for range 3 {
		if err = d.fs.MkdirAll(path.Dir(name), vfs.DirMode); err == nil {
			f, err = d.fs.Open(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, vfs.FileMode)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return f, err
}

// splittingWriter avoids writes of megabytes. Linux may cache those in huge pages, which are slow to get in a
// virtual machine that returns its free memory to the host.
type splittingWriter struct{ w io.Writer }

func (s splittingWriter) Write(data []byte) (int, error) {
	const maxBytes = 256 << 10
	written := 0
	for piece := range slices.Chunk(data, maxBytes) {
		n, err := s.w.Write(piece)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

type cancellable struct {
	ctx context.Context
	r   io.Reader
}

func (c cancellable) Read(p []byte) (int, error) {
	if c.ctx.Err() != nil {
		return 0, context.Cause(c.ctx)
	}
	return c.r.Read(p)
}

// Get implements Store.
func (d *Directory) Get(ctx context.Context, key string, offset, length int64, buf []byte) ([]byte, error) {
	name, err := d.locate(ctx, key)
	if err != nil {
		return nil, err
	}
	f, err := d.fs.Open(name, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", name, ErrNotFound)
	} else if err != nil {
		return nil, classify(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, classify(err)
	}
	data := Resize(buf, max(0, min(length, info.Size()-offset)))
	if n, err := f.ReadAt(data, offset); n < len(data) {
		return nil, fmt.Errorf("read %s: %w", name, classify(err))
	}
	return data, nil
}

func (d *Directory) deleteFile(ctx context.Context, key string) error {
	name, err := d.locate(ctx, key)
	if err != nil {
		return err
	}
	if err := errors.Join(d.remove(vfs.StagedName(name)), d.remove(name)); err != nil {
		return err
	}
	return vfs.IgnoreMissing(d.fs.SyncDir(path.Dir(name)))
}

// Delete implements Store.
func (d *Directory) Delete(ctx context.Context, key string) error {
	if err := d.deleteFile(ctx, key); err != nil {
		return err
	}
	for dir := path.Dir(key); dir != "."; dir = path.Dir(dir) {
		// Remove would also unlink a symbolic link to a directory in use, so only a real, empty directory is tried.
		full := path.Join(d.root, dir)
		if !d.isEmpty(full) || d.fs.Remove(full) != nil {
			break
		}
	}
	return nil
}

func (d *Directory) isEmpty(dir string) bool {
	entries, err := d.fs.ReadDir(dir)
	if err != nil || len(entries) > 0 {
		return false
	}
	siblings, err := d.fs.ReadDir(path.Dir(dir))
	return err == nil && slices.ContainsFunc(siblings, func(e fs.DirEntry) bool { return e.IsDir() && e.Name() == path.Base(dir) })
}

func (d *Directory) remove(name string) error {
	if err := d.fs.Remove(name); !errors.Is(err, fs.ErrNotExist) {
		return classify(err)
	}
	return nil
}

// List implements Store. It follows no symbolic link below the directory of the prefix.
func (d *Directory) List(ctx context.Context, prefix string, visit func(Object) error) error {
	if _, err := d.locate(ctx, prefix+"x"); err != nil {
		return err
	}
	dir, _ := path.Split(prefix)
	return d.walk(ctx, dir, prefix, visit)
}

func (d *Directory) walk(ctx context.Context, dir, prefix string, visit func(Object) error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	entries, err := d.fs.ReadDir(path.Join(d.root, dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return classify(err)
	}
	keyOf := func(e fs.DirEntry) string {
		if e.IsDir() {
			return dir + e.Name() + "/"
		}
		return dir + e.Name()
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(keyOf(a), keyOf(b)) })
	for _, e := range entries {
		switch key := keyOf(e); {
		case !strings.HasPrefix(key, prefix):
		case e.IsDir():
			err = d.walk(ctx, key, prefix, visit)
		case e.Type().IsRegular() && (d.listsStaged || !strings.HasSuffix(key, vfs.StagedName(""))):
			err = visitFile(key, e, visit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func visitFile(key string, e fs.DirEntry, visit func(Object) error) error {
	info, err := e.Info()
	if errors.Is(err, fs.ErrNotExist) { // deleted meanwhile
		return nil
	} else if err != nil {
		return classify(err)
	}
	return visit(Object{Key: key, Size: info.Size(), Modified: info.ModTime()})
}
