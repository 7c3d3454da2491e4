package space

import (
	"os"

	"weir/internal/common/base/vfs"
)

// Policy returns the claims of a file or folder: for its name, and for its content.
type Policy func(path string) (name, content Claim)

// Lend returns fsys with operations that use a reserve when they find no space.
func Lend(fsys vfs.FS, policy Policy) vfs.FS { return &lender{fsys, policy} }

type lender struct {
	vfs.FS
	policy Policy
}

// Open implements vfs.FS.
func (l *lender) Open(path string, flag int, perm os.FileMode) (f vfs.File, err error) {
	if flag&(os.O_WRONLY|os.O_RDWR) == 0 {
		return l.FS.Open(path, flag, perm)
	}
	name, content := l.policy(path)
	err = name.run(func() error {
		f, err = l.FS.Open(path, flag, perm)
		return err
	})
	if err != nil || content.Percent == 0 {
		return f, err
	}
	return borrower{f, content}, nil
}

// MkdirAll implements vfs.FS.
func (l *lender) MkdirAll(path string, perm os.FileMode) error {
	name, _ := l.policy(path)
	return name.run(func() error { return l.FS.MkdirAll(path, perm) })
}

// Rename implements vfs.FS.
func (l *lender) Rename(from, to string) error {
	name, _ := l.policy(to)
	err := name.run(func() error { return l.FS.Rename(from, to) })
	if err == nil && name.Reserve != nil && name.Reserve.LacksFiles() { // a replaced file frees an inode
		_ = name.Reserve.Refill() // the owner's next Restore reports it
	}
	return err
}

// Remove implements vfs.FS. The reserve gets the space before any other writer does.
func (l *lender) Remove(path string) error {
	err := l.FS.Remove(path)
	if err != nil {
		return err
	}
	if name, _ := l.policy(path); name.Reserve != nil {
		_ = name.Reserve.Refill() // the owner's next Restore reports it
	}
	return nil
}

type borrower struct {
	vfs.File
	claim Claim
}

// WriteAt implements vfs.File. The claim has to cover only the part that does not fit.
func (b borrower) WriteAt(p []byte, off int64) (n int, err error) {
	if n, err = b.File.WriteAt(p, off); !vfs.OutOfSpace(err) {
		return n, err
	}
	err = b.claim.retry(err, int64(len(p)-n), func() error {
		n, err = b.File.WriteAt(p, off)
		return err
	})
	return n, err
}
