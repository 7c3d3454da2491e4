package config

import (
	"strings"
)

// Keys of the listener for ZooKeeper clients.
const (
	KeyZooKeeperListener = "weir.zookeeper.listener"
	KeyZooKeeperChroot   = "weir.zookeeper.chroot"
	KeyZooKeeperWrites   = "weir.zookeeper.writes.enable"
)

// ZooKeeperListener is the configuration of the listener for ZooKeeper clients.
type ZooKeeperListener struct {
	Address HostPort // an empty host is every interface
	Chroot  string   // empty if the file sets none
	Writes  *bool    // nil: allowed only on a cluster without authentication
}

// ZooKeeperListener returns nil if weir.zookeeper.listener is not set.
func (s *Static) ZooKeeperListener() (*ZooKeeperListener, error) {
	l := &ZooKeeperListener{Chroot: s.String(KeyZooKeeperChroot)}
	if why := InvalidChroot(l.Chroot); why != "" && l.Chroot != "" {
		return nil, s.errorAt(KeyZooKeeperChroot, why)
	}
	text := s.String(KeyZooKeeperListener)
	if text == "" {
		return nil, nil
	}
	var ok bool
	if l.Address, ok = parseBindAddress(text); !ok {
		return nil, s.errorAt(KeyZooKeeperListener, "not of the form host:port; example: "+KeyZooKeeperListener+"=127.0.0.1:2181")
	}
	if !s.Null(KeyZooKeeperWrites) {
		l.Writes = new(s.Bool(KeyZooKeeperWrites))
	}
	return l, nil
}

const maxChrootBytes = 1024

// InvalidChroot returns why a path cannot be a chroot, or "". The root, /, is valid.
func InvalidChroot(path string) string {
	switch {
	case path == "/":
		return ""
	case !strings.HasPrefix(path, "/"):
		return "a chroot starts with a slash, as in /kafka"
	case len(path) > maxChrootBytes:
		return "a chroot has at most 1024 bytes"
	case strings.ContainsFunc(path, func(r rune) bool { return r <= ' ' || r >= 0x7f && r <= 0xa0 || r >= 0xd800 || r == '$' }):
		return "a chroot contains no spaces, control characters or $, and no characters from U+D800 up"
	}
	for name := range strings.SplitSeq(path[1:], "/") {
		if name == "" || name == "." || name == ".." {
			return "a chroot does not end with a slash, and no part of it is empty, . or .."
		}
	}
	return ""
}

func validateStoredChroot(overrides map[string]string, perBroker bool) error {
	path, ok := overrides[KeyZooKeeperChroot]
	if !ok {
		return nil
	}
	why := InvalidChroot(path)
	if perBroker {
		why = "it can be changed only for the whole cluster, with --entity-default"
	}
	if why == "" {
		return nil
	}
	return &Invalid{Message: "Invalid value for configuration " + KeyZooKeeperChroot + ": " + why, Request: true}
}
