package journal

import (
	"errors"
	"os"
	"slices"

	"golang.org/x/sync/errgroup"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
)

const (
	// manyFiles is the number of files from which their volume is synced instead. That also waits for what others have
	// written there.
	manyFiles = 200
	// parallelSyncs lets the file system commit several files in one step.
	parallelSyncs = 32
)

// syncList has the paths that are to be synced. They may repeat, or be missing.
type syncList struct{ files, folders []string }

func (w *syncList) sync(o *Options) error {
	files := slices.Compact(slices.Sorted(slices.Values(w.files)))
	folders := slices.Compact(slices.Sorted(slices.Values(w.folders)))
	if len(files) >= manyFiles {
		if err := o.FS.SyncVolume(o.Dir); err == nil { // otherwise each file's own sync decides
			return nil
		}
	}
	var g errgroup.Group
	g.SetLimit(clock.Parallelism(o.Clock, parallelSyncs))
	for _, path := range files {
		g.Go(func() error { return judgeSync(vfs.IgnoreMissing(syncFile(o.FS, path))) })
	}
	for _, path := range folders {
		g.Go(func() error { return judgeSync(vfs.IgnoreMissing(o.FS.SyncDir(path))) })
	}
	return g.Wait()
}

func syncFile(fsys vfs.FS, path string) error {
	f, err := fsys.Open(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
