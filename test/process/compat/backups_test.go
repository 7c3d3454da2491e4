package compat

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weir/test/harness/testnode"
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
func (r release) continueBackups(t *testing.T, binary string) (f facts) {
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
		s.runTool("restore --execute --topic transactions --as "+backup, c.backupFlags("--from", backup)...)
		s.awaitKeys(backup, "committed", "open")
	}
	commands := []string{"backup list --output json", "backup list --point 1 --output json"}
	if r.hasFormat6() {
		for _, details := range []string{"offsets", "acls", "settings"} {
			commands = append(commands, "backup list --output json --show "+details)
		}
	}
	for _, command := range commands {
		f.addJSON(t, command, c.readBackup(t, plainBackup, command))
	}
	return append(f, s.scrapeBackup()...)
}

// listSeries returns the folders of chunks of the topic that has grown.
func (c *cluster) listSeries(t *testing.T, backup string) []string {
	series, err := filepath.Glob(c.path(backup, "logs", "transactions", "*"))
	if err != nil || len(series) == 0 {
		t.Fatalf("the %s backup has no series: %v", backup, err)
	}
	return series
}

// scrapeBackup returns the metrics of a backup that keeps running.
func (s *session) scrapeBackup() facts {
	t := s.t
	addr := freeAddress(t)
	cmd := exec.CommandContext(t.Context(), s.cluster.binary, "backup", "--bootstrap-server", s.node.Addr,
		"--to", s.cluster.path(plainBackup), "--every", "1h", "--metrics-listener", addr)
	cmd.Stderr = t.Output()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context kills it
	testnode.Until(t, testnode.Patience, "the backup serves its metrics", func() error {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return routesAndMetrics(t, addr)
}
