package store

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"weir/internal/base/vfs"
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

// Lock takes the lock on a key in the root, or returns vfs.ErrLocked.
func (d *Directory) Lock(ctx context.Context, key string) (io.Closer, error) {
	name, err := d.locate(ctx, key)
	if err != nil {
		return nil, err
	}
	lock, err := d.fs.Lock(name)
	return lock, classify(err)
}
