package bundle

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"weir/internal/common/base/vfs"
	"weir/internal/node/metadata/format"
	"weir/internal/ops/cli"
)

const serviceUser = "weir"

// service is the account of the package's systemd unit. The zero value means that the caller will run the node.
type service struct {
	isPackaged bool
	uid, gid   int
}

func findService(configDir string) (service, error) {
	if configDir != ServiceConfigDir {
		return service{}, nil
	}
	if os.Geteuid() != 0 {
		return service{}, failf("run this command with sudo", "only root can set up the node in %s", configDir)
	}
	account, err := user.Lookup(serviceUser)
	if err != nil {
		return service{}, failf("install Weir's package first; without one, give weir cluster init a --config-dir",
			"the service needs the user %s: %v", serviceUser, err)
	}
	uid, uidErr := strconv.Atoi(account.Uid)
	gid, gidErr := strconv.Atoi(account.Gid)
	return service{isPackaged: true, uid: uid, gid: gid}, errors.Join(uidErr, gidErr)
}

// access lets the service read its files, but not change them.
func (s service) access() access {
	if !s.isPackaged {
		return private
	}
	return access{file: 0o640, dir: 0o755, group: s.gid}
}

// makeDir gives the service a data directory.
func (s service) makeDir(dir string) error {
	// Root's umask could close new parent directories to the service.
	defer syscall.Umask(syscall.Umask(0o022))
	if err := format.MakeDir(vfs.OS(), dir); err != nil || !s.isPackaged {
		return err
	}
	// Root gives away neither somebody's files, nor the target of a link that the service could have made.
	entries, err := os.ReadDir(dir)
	if err != nil || slices.ContainsFunc(entries, func(entry fs.DirEntry) bool { return !entry.IsDir() }) {
		return err
	}
	return os.Lchown(dir, s.uid, s.gid)
}

// runAs gives the service the files that a function creates, and shows that the service can reach them.
func (s service) runAs(work func() error) error {
	if !s.isPackaged {
		return work()
	}
	gid := os.Getegid()
	err := syscall.Setegid(s.gid)
	if err == nil {
		err = syscall.Seteuid(s.uid)
	}
	if err == nil {
		err = work()
	}
	if err != nil {
		err = fmt.Errorf("as the user %s: %w", serviceUser, err)
	}
	return errors.Join(err, syscall.Seteuid(0), syscall.Setegid(gid))
}

func (s service) printStart(e *cli.Env, configDir string) {
	command := "weir server " + cli.Quote(filepath.Join(configDir, settingsFile))
	if s.isPackaged {
		command = "sudo systemctl enable --now --no-block weir"
	}
	e.Printf("Start the node:\n  %s\n", command)
}
