package adopt

import (
	"bytes"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"weir/internal/addon/zookeeper"
	"weir/internal/addon/zookeeper/zktest"
	"weir/internal/common/base/vfs"
)

// foreignListener makes Weir's listener introduce itself as another ZooKeeper, and shows each response to a hook first.
type foreignListener struct {
	net.Listener
	hook *atomic.Pointer[func(response []byte)]
}

type foreignConn struct {
	net.Conn
	foreignListener foreignListener
}

func (l foreignListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return foreignConn{conn, l}, err
}

func (c foreignConn) Write(p []byte) (int, error) {
	if hook := c.foreignListener.hook.Load(); hook != nil {
		(*hook)(p)
	}
	return c.Conn.Write(bytes.ReplaceAll(p, []byte("-Weir-"), []byte("-real-")))
}

type fakeEnsemble struct {
	*zktest.Tree
	cluster Cluster
	file    string
	hook    atomic.Pointer[func([]byte)]
}

func startEnsemble(t *testing.T, foreign bool) *fakeEnsemble {
	e := &fakeEnsemble{Tree: zktest.New(), file: filepath.Join(t.TempDir(), "export")}
	e.Put("/kafka/cluster/id", `{"version":"1","id":"iyIG-Zt_SbKplMPq-psy3A"}`)
	e.Put("/kafka/latest_producer_id_block", "")
	e.Put("/kafka/brokers/topics/t", `{"version":1,"partitions":{"0":[1]}}`)
	e.Put("/kafka/brokers/topics/t/partitions/0/state", `{"leader":1,"leader_epoch":0,"isr":[1]}`)
	e.Put("/kafka/consumers/a,b/offsets/t/0", "42")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if foreign {
		l = foreignListener{l, &e.hook}
	}
	t.Cleanup(zookeeper.Serve(l, zookeeper.Options{Backend: e.Tree, Log: slog.New(slog.DiscardHandler)}).Close)
	e.cluster = Cluster{FS: vfs.OS(), Settings: map[string]string{"zookeeper.connect": l.Addr().String() + "/kafka"}}
	return e
}

// wantRefusal requires an export to fail with a cause.
func (e *fakeEnsemble) wantRefusal(t *testing.T, cause string) {
	t.Helper()
	var r Report
	if r.ExportCluster(t.Context(), e.cluster, e.file) != nil || !r.Refused() || !strings.Contains(fmt.Sprint(r.findings), cause) {
		t.Errorf("the findings are %v, want %q", r.findings, cause)
	}
}

func TestExportIsPrivateRepeatableAndNeverReplaced(t *testing.T) {
	e := startEnsemble(t, true)
	if err := os.WriteFile(e.file+".part", []byte("interrupted"), 0o644); err != nil {
		t.Fatal(err)
	}
	zxid := e.Snapshot().Zxid()
	var digest string
	for range 2 {
		var r Report
		written := r.ExportCluster(t.Context(), e.cluster, e.file)
		read, err := ReadExport(vfs.OS(), e.file)
		if written == nil || err != nil || read.Digest() != written.Digest() || read.Chroot != "/kafka" || !read.GeneratedIDs["t"] {
			t.Fatalf("%v: %v", r.findings, err)
		}
		digest = read.Digest()
	}
	if info, err := os.Stat(e.file); err != nil || info.Mode() != 0o600 || e.Snapshot().Zxid() != zxid {
		t.Errorf("the file is not private, or ZooKeeper was written to: %v, %v", info, err)
	}
	if rows, err := os.ReadFile(e.file + offsetsSuffix); string(rows) != "\"a,b\",t,0,42\n" {
		t.Errorf("the offsets are %q: %v", rows, err)
	}

	e.Put("/kafka/consumers/a,b/offsets/t/0", "43")
	e.wantRefusal(t, "holds other offsets")
	e.Put("/kafka/brokers/topics/t/partitions/0/state", `{"leader":1,"leader_epoch":1,"isr":[1]}`)
	e.wantRefusal(t, "holds a different export")
	if read, err := ReadExport(vfs.OS(), e.file); err != nil || read.Digest() != digest {
		t.Errorf("the first export is gone: %v", err)
	}

	whole, err := os.ReadFile(e.file)
	for size := 0; size < len(whole) && err == nil; size++ {
		err = os.WriteFile(e.file, whole[:size], 0o600)
		if _, err := ReadExport(vfs.OS(), e.file); err == nil {
			t.Fatalf("the first %d bytes pass as an export", size)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	e.wantRefusal(t, "the file is not replaced")
}

func TestExportRefusesWithTheCause(t *testing.T) {
	// duringReading writes a znode while the first reading fetches its last level.
	duringReading := func(path, data string) func(*fakeEnsemble) {
		return func(e *fakeEnsemble) {
			e.hook.Store(new(func(response []byte) {
				if bytes.Contains(response, []byte("leader_epoch")) && e.hook.Swap(nil) != nil {
					e.Put(path, data)
				}
			}))
		}
	}
	for _, c := range []struct {
		cause  string
		change func(*fakeEnsemble)
	}{
		{"brokers are running 7", func(e *fakeEnsemble) { e.Put("/kafka/brokers/ids/7", "{}") }},
		{"brokers are running 8", duringReading("/kafka/brokers/ids/8", "{}")},
		{"changed during the export /latest_producer_id_block", duringReading("/kafka/latest_producer_id_block", `{"block_end":"999"}`)},
		{"a reassignment is running", func(e *fakeEnsemble) { e.Put("/kafka/admin/reassign_partitions", "{}") }},
		{"a migration to KRaft has begun", func(e *fakeEnsemble) { e.Put("/kafka/migration", "{}") }},
		{"ACLs that cannot be carried over", func(e *fakeEnsemble) { e.Put("/kafka/kafka-acl/Topic/t", "{") }},
		{"holds a cluster under /kafka", func(e *fakeEnsemble) { e.cluster.Settings["zookeeper.connect"] += "2" }},
		{"topics that do not exist u", func(e *fakeEnsemble) { e.cluster.Choices.LeaderEpochs = map[string]int32{"u": 1} }},
		{"the ACLs are enforced", func(e *fakeEnsemble) { e.cluster.Choices.WithoutACLs, e.cluster.Settings[keyAuthorizer] = true, "any" }},
		{"this is not a ZooKeeper", nil},
	} {
		e := startEnsemble(t, c.change != nil)
		if c.change != nil {
			c.change(e)
		}
		e.wantRefusal(t, c.cause)
		if files, err := os.ReadDir(filepath.Dir(e.file)); err != nil || len(files) > 0 {
			t.Errorf("%s: the refusal left %v: %v", c.cause, files, err)
		}
	}
}

func TestCheckAcceptsRunningBrokers(t *testing.T) {
	e := startEnsemble(t, true)
	e.Put("/kafka/brokers/ids/1", "{}")
	var r Report
	if r.CheckCluster(t.Context(), e.cluster) == nil || r.Refused() || !strings.Contains(r.summary, "running brokers 1") {
		t.Errorf("%s: %v", r.summary, r.findings)
	}
}

func TestEveryStepNamesOtherUsersOfZooKeeper(t *testing.T) {
	e := startEnsemble(t, true)
	for _, path := range []string{"/hbase/master", "/kafka/manager", "/zookeeper/quota"} {
		e.Put(path, "")
	}
	var check, export, conversion, kraft Report
	check.CheckCluster(t.Context(), e.cluster)
	written, origin := export.ExportCluster(t.Context(), e.cluster, e.file), Origin{Connect: e.cluster.Settings[keyConnect]}
	conversion.CheckExport(t.Context(), Cluster{}, written, origin)
	for _, r := range []*Report{&check, &export, &conversion} {
		requireFinding(t, r, "risk: use this ZooKeeper: /hbase, /kafka/manager: ")
	}
	if kraft.CheckExport(t.Context(), Cluster{KeepsZooKeeper: true}, written, origin); len(kraft.findings) > 0 {
		t.Errorf("with a KRaft file: %v", kraft.findings)
	}
}
