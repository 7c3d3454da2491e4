package mirroring

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

// zooKeeperRelease is the release of Apache Kafka whose jars include the ZooKeeper server.
const zooKeeperRelease = "3.9.2"

// jvm is a server of an older release. Its file is in a directory of its own, next to its log.
type jvm struct {
	release, class, file, address string

	cmd  *exec.Cmd
	gone chan struct{}
}

func newJVM(t *testing.T, release, class, address string, props func(dir string) map[string]string) *jvm {
	dir := testnode.TempDir(t)
	j := &jvm{release: release, class: class, file: filepath.Join(dir, "server.properties"), address: address}
	var text strings.Builder
	for key, value := range props(dir) {
		fmt.Fprintf(&text, "%s=%s\n", key, value)
	}
	check(t, os.WriteFile(j.file, []byte(text.String()), 0o644))
	t.Cleanup(func() {
		if j.cmd != nil {
			_ = j.cmd.Process.Kill() // fails if it has ended
			<-j.gone
		}
		if text, err := os.ReadFile(j.file + ".log"); t.Failed() && err == nil {
			t.Logf("%s:\n%s", class, text[max(0, len(text)-4000):])
		}
	})
	return j
}

func oracleOf(t testing.TB, release string, args ...string) *exec.Cmd {
	cmd := exec.Command(testnode.Oracle(t), args...)
	cmd.Env = append(os.Environ(), "KAFKA_VERSION="+release, "ORACLE_HOME=", "KAFKA_FAST=1", "KAFKA_HEAP=-Xmx256m -Xms64m")
	return cmd
}

func (j *jvm) Start(t testing.TB, _ ...string) {
	log, err := os.OpenFile(j.file+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	check(t, err)
	cmd, gone := oracleOf(t, j.release, j.class, j.file), make(chan struct{})
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(t, errors.Join(cmd.Start(), log.Close()))
	j.cmd, j.gone = cmd, gone
	go func() {
		_ = cmd.Wait() // SIGTERM gives the exit code 143
		close(gone)
	}()
	testnode.Until(t, patience, j.class+" listens", func() error {
		conn, err := net.Dial("tcp", j.address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

func (j *jvm) Stop(t testing.TB) {
	check(t, j.cmd.Process.Signal(syscall.SIGTERM))
	select {
	case <-j.gone:
	case <-time.After(patience):
		t.Fatalf("%s does not stop", j.class)
	}
}

// startZooKeeperMode starts a ZooKeeper server and two brokers.
func startZooKeeperMode(t *testing.T, release string) *site {
	for _, version := range []string{release, zooKeeperRelease} {
		if out, err := oracleOf(t, version, "install").CombinedOutput(); err != nil {
			t.Fatalf("installing Apache Kafka %s: %v\n%s", version, err, out)
		}
	}
	port := fmt.Sprint(testnode.FreePort(t))
	zooKeeper := "127.0.0.1:" + port
	newJVM(t, zooKeeperRelease, "org.apache.zookeeper.server.ZooKeeperServerMain", zooKeeper, func(dir string) map[string]string {
		return map[string]string{"dataDir": dir, "clientPort": port, "clientPortAddress": "127.0.0.1", "admin.enableServer": "false", "forceSync": "no"}
	}).Start(t)
	s := &site{}
	for id := range 2 {
		address := fmt.Sprint("127.0.0.1:", testnode.FreePort(t))
		b := newJVM(t, release, "kafka-server-start", address, func(dir string) map[string]string {
			props := sourceSettings()
			props["broker.id"], props["listeners"], props["log.dirs"] = fmt.Sprint(id), "PLAINTEXT://"+address, filepath.Join(dir, "data")
			props["zookeeper.connect"], props["zookeeper.connection.timeout.ms"], props["zookeeper.session.timeout.ms"] = zooKeeper, "60000", "40000"
			props["controlled.shutdown.retry.backoff.ms"] = "100"
			return props
		})
		b.Start(t)
		s.servers, s.brokers = append(s.servers, address), append(s.brokers, b)
	}
	s.awaitInSync(t)
	return s
}
