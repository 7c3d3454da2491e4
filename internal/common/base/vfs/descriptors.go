package vfs

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// OutOfDescriptors reports whether the process or the system had no free file descriptor.
func OutOfDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// DescriptorWait pauses after a number of attempts found no free descriptor, and reports whether to try again.
type DescriptorWait func(attempts int) bool

// Retry repeats op while it finds no free descriptor and wait allows it.
func (wait DescriptorWait) Retry(op func() error) error {
	for attempts := 1; ; attempts++ {
		if err := op(); !OutOfDescriptors(err) || !wait(attempts) {
			return err
		}
	}
}

// Retrying returns fsys with Open, ReadDir and SyncDir run through wait.Retry.
func Retrying(fsys FS, wait DescriptorWait) FS { return retrying{fsys, wait} }

type retrying struct {
	FS
	wait DescriptorWait
}

func (r retrying) Open(name string, flag int, perm os.FileMode) (f File, err error) {
	err = r.wait.Retry(func() error {
		f, err = r.FS.Open(name, flag, perm)
		return err
	})
	return f, err
}

func (r retrying) ReadDir(name string) (list []fs.DirEntry, err error) {
	err = r.wait.Retry(func() error {
		list, err = r.FS.ReadDir(name)
		return err
	})
	return list, err
}

func (r retrying) SyncDir(name string) error {
	return r.wait.Retry(func() error { return r.FS.SyncDir(name) })
}
