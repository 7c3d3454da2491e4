package main

import (
	"errors"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"weir/internal/common/config"
	"weir/internal/ops/cli"
)

// A service's hints are pasted into the shell of another user, so they must name the service's own.

func isService() bool { return os.Getenv("INVOCATION_ID") != "" }

// sudoPrefix returns what makes a command run as the service's user. A desktop's terminal may be a service too, but
// only the node's own unit waits for its notification.
func sudoPrefix() string {
	if !isService() || os.Getenv("NOTIFY_SOCKET") == "" {
		return ""
	}
	return "sudo -u " + cli.Quote(lookUpUser(os.Geteuid())) + " "
}

// lookUpUser returns a user's name, or the id if there is none.
func lookUpUser(uid int) string {
	id := strconv.Itoa(uid)
	if account, err := user.LookupId(id); err == nil {
		return account.Username
	}
	return id
}

// adviseOnOwner explains a denied access to a log directory whose files belong to another user than uid.
func adviseOnOwner(err error, node *config.Node, uid int) error {
	denied, found := errors.AsType[*fs.PathError](err)
	if !found {
		return err
	}
	dir := findDataDir(node, denied.Path)
	if dir == "" {
		return err
	}
	var quoted []string // a directory that the command left out would start offline
	for _, dir := range node.Dirs() {
		quoted = append(quoted, cli.Quote(dir))
	}
	for _, path := range []string{denied.Path, filepath.Dir(denied.Path), dir} {
		var stat syscall.Stat_t
		if syscall.Stat(path, &stat) != nil || int(stat.Uid) == uid {
			continue
		}
		self := lookUpUser(uid)
		return addHint(err, "%s belongs to %s, but the service runs as %s: sudo chown -RH %s %s",
			path, lookUpUser(int(stat.Uid)), self, cli.Quote(self), strings.Join(quoted, " "))
	}
	return err
}

// findDataDir returns the data directory that holds a path, or "".
func findDataDir(node *config.Node, path string) string {
	for _, dir := range node.Dirs() {
		if inside, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(inside) {
			return dir
		}
	}
	return ""
}
