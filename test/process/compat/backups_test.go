package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// These are folders beside a node's log directories. The encrypted backup is compressed too.
const (
	plainBackup     = "plain"
	encryptedBackup = "encrypted"
	backupKeys      = "keys"
)

func (c *cluster) path(names ...string) string {
	return filepath.Join(c.broker.Dir, filepath.Join(names...))
}

func (c *cluster) addBackupDirs(t *testing.T) {
	for _, name := range []string{plainBackup, encryptedBackup, backupKeys} {
		check(t, os.Mkdir(c.path(name), 0o700))
		c.extraDirs = append(c.extraDirs, c.path(name))
	}
	settings := []string{
		"rsm.config.compression.enabled=true",
		"rsm.config.encryption.enabled=true",
		"rsm.config.encryption.key.pair.id=first",
		"rsm.config.encryption.key.pairs=first",
		privateKeyFile + "=" + c.path(backupKeys, "private.pem"),
		publicKeyFile + "=" + c.path(backupKeys, "public.pem"),
	}
	check(t, os.WriteFile(c.path("store.properties"), []byte(strings.Join(settings, "\n")), 0o600))
}

// backupFlags names a backup with flag, which is --to or --from.
func (c *cluster) backupFlags(flag, backup string) []string {
	flags := []string{flag, c.path(backup)}
	if backup == encryptedBackup {
		flags = append(flags, "--store-config", c.path("store.properties"))
	}
	return flags
}

func (s *session) takeBackup(backup string) {
	s.runTool("backup", append(s.cluster.backupFlags("--to", backup), "--metadata-dir", s.node.LogDirs[0])...)
}

// readBackup runs a command that needs no running node.
func (c *cluster) readBackup(t *testing.T, backup, command string, args ...string) string {
	return mustRun(t, c.binary, slices.Concat(strings.Fields(command), args, c.backupFlags("--from", backup))...)
}

// writeBackups leaves the static fixture with two backups of several points each. A transaction is open in all points.
func (r release) writeBackups(t *testing.T, binary string) {
	c := fixture{release: r, layout: staticVoter}.restore(t, binary)
	c.layout = backedUp
	c.addBackupDirs(t)
	writeKeyPair(t, c.path(backupKeys, "private.pem"), c.path(backupKeys, "public.pem"))
	s := c.start(t)
	s.runTool("topic set events --yes", "retention.ms="+centuryMs, "retention.bytes=1000000")
	points := 2
	if r.hasFormat6() {
		points = 5 // the fourth merges the small chunks, and the fifth follows the merged one
	}
	for i := range points {
		s.produce(s.client, "events", fmt.Sprint("in-point-", i+1), []byte("v"))
		s.takeBackup(plainBackup)
		s.takeBackup(encryptedBackup)
	}
	c.stop(t)
	c.save(t)
}

// continueBackups checks that a run appends to the release's chunks, and that its point restores old and new records.
func (r release) continueBackups(t *testing.T, binary string) facts {
	c := fixture{release: r, layout: backedUp}.restore(t, binary)
	s := c.start(t)
	s.commitOpenTransaction()
	for _, backup := range []string{plainBackup, encryptedBackup} {
		before := c.listSeries(t, backup)
		s.takeBackup(backup)
		if after := c.listSeries(t, backup); !slices.Equal(before, after) {
			t.Errorf("the %s backup copied a log afresh: it had the series %q, and now has %q", backup, before, after)
		}
		c.readBackup(t, backup, "backup verify")
		s.runTool("restore --execute --yes --topic transactions --as "+backup, c.backupFlags("--from", backup)...)
		s.awaitKeys(backup, "committed", "open")
	}
	c.readBackup(t, plainBackup, "backup list --point 1")
	return nil
}

// listSeries returns the folders of chunks of the topic that has grown.
func (c *cluster) listSeries(t *testing.T, backup string) []string {
	series, err := filepath.Glob(c.path(backup, "logs", "transactions", "*"))
	if err != nil || len(series) == 0 {
		t.Fatalf("the %s backup has no series: %v", backup, err)
	}
	return series
}
