package store

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path"
	"strings"

	"weir/internal/common/base/vfs"
)

// Create implements Creator. It is not atomic, so writers must exclude each other with Lock.
func (d *Directory) Create(ctx context.Context, key string, data []byte) error {
	name, err := d.locate(ctx, key)
	if err != nil {
		return err
	}
	exists, err := vfs.Exists(d.fs, name)
	if err != nil {
		return classify(err)
	}
	if !exists {
		_, err = d.write(ctx, key, bytes.NewReader(data)) // Put would copy the data through a buffer
		return err
	}
	// The caller may rely on the object, whose writer may have been killed before it synced the name.
	if err := d.syncParents(key); err != nil {
		return err
	}
	return fmt.Errorf("%s: %w", name, ErrExists)
}

// Discard implements Discarder. It removes the folders that become empty, except those in the root.
func (d *Directory) Discard(ctx context.Context, key string) error {
	if err := d.deleteFile(ctx, key); err != nil {
		return err
	}
	for dir := path.Dir(key); strings.Contains(dir, "/"); dir = path.Dir(dir) {
		// This fails for a folder in use. The slash keeps it from unlinking a symbolic link.
		if err := d.fs.Remove(path.Join(d.root, dir) + "/"); err != nil {
			break
		}
	}
	return nil
}

// ListWithUnfinished is List, but also visits what killed writers have left, under the keys that delete it.
func (d *Directory) ListWithUnfinished(ctx context.Context, prefix string, visit func(Object) error) error {
	all := Directory{fs: d.fs, root: d.root, listsStaged: true}
	return all.List(ctx, prefix, func(o Object) error {
		o.Key = strings.TrimSuffix(o.Key, vfs.StagedName(""))
		return visit(o)
	})
}

// Lock takes the lock on a key in the root, or returns vfs.ErrLocked.
func (d *Directory) Lock(ctx context.Context, key string) (io.Closer, error) {
	name, err := d.locate(ctx, key)
	if err != nil {
		return nil, err
	}
	lock, err := d.fs.Lock(name)
	return lock, classify(err)
}
