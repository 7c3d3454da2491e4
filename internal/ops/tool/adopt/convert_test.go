package adopt

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"weir/internal/addon/zookeeper/convert"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage/checkpoint"
	"weir/test/harness/testseed"
)

const (
	brokerFile     = "zookeeper.connect=zk:2181/kafka\nlog.dirs=/a,/b\n"
	controllerFile = "process.roles=controller\nnode.id=9\ncontroller.quorum.voters=9@c:9093\nlisteners=C://c:9093\n" +
		"controller.listener.names=C\nlistener.security.protocol.map=C:PLAINTEXT\nlog.dirs=/zk\n"
	oldMeta        = "#written by Kafka\nversion=0\nbroker.id=1001\n"
	firstSegment   = "/00000000000000000000.log"
	uniqueSuffix   = ".0123456789abcdef0123456789abcdef"
	withAuthorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"
)

var ordersID = uuid.UUID{1, 2, 3}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// stoppedBroker is a broker with the generated id 1001 and two directories, and the export of its cluster.
type stoppedBroker struct {
	file   string
	files  map[string]string
	extra  []records.Versioned
	export convert.Export
}

func newStoppedBroker() *stoppedBroker {
	return &stoppedBroker{
		file: brokerFile, export: convert.Export{ClusterID: "cluster", Chroot: "/kafka", Settings: map[string]string{}},
		files: map[string]string{
			"/a/meta.properties": oldMeta, "/a/.kafka_cleanshutdown": "", "/b/meta.properties": oldMeta, "/b/.kafka_cleanshutdown": "",
			"/a/orders-0" + firstSegment: "records", "/a/orders-0/leader-epoch-checkpoint": "0\n1\n4 0\n", "/b/orders-1" + firstSegment: "records",
		},
	}
}

// build returns the disk and the export. The broker is in the ISR of orders-0 only, and orders-3 has never had a leader.
func (b *stoppedBroker) build(t *testing.T) (*memfs.FS, *convert.Export) {
	fsys := memfs.New()
	for path, text := range b.files {
		must(t, fsys.MkdirAll(filepath.Dir(path), 0o755))
		must(t, vfs.WriteFileAtomic(fsys, path, []byte(text)))
	}
	must(t, fsys.SyncVolume("/"))
	recs := []records.Versioned{
		{Record: &records.FeatureLevelRecord{Name: image.FeatureMetadata, FeatureLevel: 21}},
		{Record: &records.TopicRecord{Name: "orders", TopicID: ordersID}},
	}
	for i, isr := range [][]int32{{1001}, {1002}, {1002}, {1001, 1002}} {
		r := records.NewPartitionRecord()
		r.TopicID, r.PartitionID, r.Replicas, r.ISR, r.Leader = ordersID, int32(i), []int32{1001, 1002}, isr, -1
		if r.LeaderEpoch = 5; i == 3 {
			r.LeaderEpoch = 0
		}
		recs = append(recs, records.Versioned{Record: &r})
	}
	delta := image.NewDelta(image.New())
	for _, r := range append(recs, b.extra...) {
		must(t, delta.Replay(r))
	}
	e := b.export
	e.Image = delta.Image()
	return fsys, &e
}

func loadNode(t *testing.T, fsys vfs.FS, file string) Node {
	checked := config.Host{}.Check(config.Input{Name: "file", Text: []byte(file)})
	must(t, checked.Err())
	return Node{FS: fsys, Static: checked.Static, Config: checked.Node}
}

func runConvert(t *testing.T, fsys vfs.FS, file string, e *convert.Export) *Report {
	var r Report
	r.Convert(Conversion{Node: loadNode(t, fsys, file), Rand: rng.System()}, e)
	return &r
}

func runUndo(t *testing.T, fsys vfs.FS, file string) *Report {
	var r Report
	r.Undo(loadNode(t, fsys, file))
	return &r
}

func requireDone(t *testing.T, r *Report) {
	t.Helper()
	if r.Refused() {
		t.Fatalf("refused: %v", r.findings)
	}
}

// requireFinding takes a severity and a part of the finding's text.
func requireFinding(t *testing.T, r *Report, want string) {
	t.Helper()
	severity, text, _ := strings.Cut(want, ": ")
	if !slices.ContainsFunc(r.findings, func(f finding) bool {
		return f.severity.String() == severity && strings.Contains(f.title+": "+f.why, text)
	}) || r.Refused() != (severity == Broken.String()) {
		t.Fatalf("got %v, want %q", r.findings, want)
	}
}

// readTree returns all files but locks.
func readTree(t *testing.T, fsys vfs.FS, dir string) map[string]string {
	files := map[string]string{}
	entries, err := fsys.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		if path := filepath.Join(dir, e.Name()); e.IsDir() {
			maps.Copy(files, readTree(t, fsys, path))
		} else if e.Name() != ".lock" {
			text, err := vfs.ReadFile(fsys, path)
			must(t, err)
			files[path] = string(text)
		}
	}
	return files
}

func requireConverted(t *testing.T, fsys vfs.FS) *image.Image {
	t.Helper()
	for dir, log := range map[string]string{"/a": "orders-0", "/b": "orders-1"} {
		meta, err := checkpoint.ReadMetaProperties(fsys, dir+"/meta.properties")
		must(t, err)
		stamp, err := checkpoint.ReadPartitionMetadata(fsys, dir+"/"+log+"/partition.metadata")
		must(t, err)
		old, err := vfs.ReadFile(fsys, dir+"/meta.properties.zookeeper")
		must(t, err)
		if meta.Version != 1 || meta.NodeID != 1001 || meta.ClusterID != "cluster" || stamp.TopicID != ordersID || string(old) != oldMeta {
			t.Fatalf("%s: %+v, %+v, %q", dir, meta, stamp, old)
		}
	}
	stored, err := metalog.Inspect(fsys, "/a", uuid.Zero)
	must(t, err)
	if stored.Image.NumPartitions() != 4 {
		t.Fatalf("the snapshot has %d partitions", stored.Image.NumPartitions())
	}
	return stored.Image
}

func TestConvertJudgesDirectories(t *testing.T) {
	old, err := os.ReadFile("../../../common/protocol/batch/testdata/v1-gzip.bin")
	must(t, err)
	const gone = "\x00"
	stamped := "version: 0\ntopic_id: " + uuid.UUID{9, 9}.String()
	for _, c := range []struct {
		want, line string
		files      map[string]string
	}{
		{"broken: belongs to node 1001, not to node 7", "broker.id=7", nil},
		{"broken: /b belongs to node 2", "", map[string]string{"/b/meta.properties": "version=0\nbroker.id=2"}},
		{"broken: belongs to cluster other", "", map[string]string{"/b/meta.properties": oldMeta + "cluster.id=other"}},
		{"broken: formatted for KRaft mode", "", map[string]string{"/b/meta.properties": "version=1\nnode.id=1001\ncluster.id=cluster"}},
		{"broken: no broker has run on /c", "log.dirs=/c", nil},
		{"broken: holds the log orders-1 but no meta.properties", "", map[string]string{"/b/meta.properties": gone}},
		{"broken: left from a migration", "", map[string]string{"/b/__cluster_metadata-0" + firstSegment: ""}},
		{"broken: without a log: orders-0:", "log.dirs=/b", nil},
		{"broken: two logs", "", map[string]string{"/b/orders-0" + firstSegment: ""}},
		{"broken: later leader epoch", "", map[string]string{"/a/orders-0/leader-epoch-checkpoint": "0\n1\n5 0\n"}},
		{"broken: another topic id", "", map[string]string{"/a/orders-0/partition.metadata": stamped}},
		{"broken: chroot", "", map[string]string{"/a/x-0/f": "", "/a/x-1/f": "", "/b/y-0/f": ""}},
		{"risk: -stray", "", map[string]string{"/a/x-0/f": "", "/a/x-1/f": "", "/b/y-0/f": "", "/b/meta.properties": oldMeta + "cluster.id=cluster"}},
		{"risk: /a/orders-7", "", map[string]string{"/a/orders-7/f": ""}},
		{"advice: deletion was pending", "", map[string]string{"/a/dropped-0/f": "", "/a/dropped-1/f": "", "/a/dropped-2/f": ""}},
		{"advice: deleted already", "", map[string]string{"/a/orders-0" + uniqueSuffix + "-delete/f": ""}},
		{"broken: unclean stop", "", map[string]string{"/a/.kafka_cleanshutdown": gone, "/a/orders-0" + firstSegment: string(old)}},
		{"advice: defaults", "", map[string]string{"/b/.kafka_cleanshutdown": gone, "/a/orders-0" + firstSegment: string(old)}},
		{"risk: may be elected", "unclean.leader.election.enable=true", nil},
	} {
		t.Run(c.want, func(t *testing.T) {
			b := newStoppedBroker()
			b.export.Deleted = []string{"dropped"}
			maps.Copy(b.files, c.files)
			maps.DeleteFunc(b.files, func(_, text string) bool { return text == gone })
			fsys, e := b.build(t)
			r := runConvert(t, fsys, b.file+c.line, e)
			if requireFinding(t, r, c.want); !r.Refused() {
				requireDone(t, runUndo(t, fsys, b.file))
			}
			if got := readTree(t, fsys, "/"); !maps.Equal(got, b.files) {
				t.Errorf("the files are %q", got)
			}
		})
	}
}

func TestConvertStampsOnlyAssignedLogsAndReadsNoRecords(t *testing.T) {
	b := newStoppedBroker()
	future := "/b/orders-0" + uniqueSuffix + "-future"
	b.files[future+firstSegment], b.files["/a/leftover-0"+firstSegment] = "", ""
	disk, e := b.build(t)
	requireDone(t, runConvert(t, errfs.Wrap(disk, errfs.Rule{Op: errfs.Open, Path: "*.log", Err: errors.New("opened")}), b.file, e))
	requireConverted(t, disk)
	if files := readTree(t, disk, "/"); files[future+"/partition.metadata"] == "" || files["/a/leftover-0/partition.metadata"] != "" {
		t.Errorf("the files are %q", slices.Sorted(maps.Keys(files)))
	}
}

func TestConvertAndUndoRefuseARunningNodeAnotherExportAndAStartedNode(t *testing.T) {
	b := newStoppedBroker()
	fsys, e := b.build(t)
	lock, err := fsys.Lock("/b/.lock")
	must(t, err)
	requireFinding(t, runConvert(t, fsys, b.file, e), "broken: /b is in use")
	requireFinding(t, runUndo(t, fsys, b.file), "broken: /b is in use")
	must(t, lock.Close())
	requireDone(t, runConvert(t, fsys, b.file, e))
	converted, other := readTree(t, fsys, "/"), *e
	other.TimestampMs++
	requireFinding(t, runConvert(t, fsys, b.file, &other), "broken: All nodes need the same export")
	requireFinding(t, runUndo(t, fsys, b.file+"log.dirs=/b"), "broken: name the same ones")
	requireDone(t, runConvert(t, fsys, b.file, e))
	if !maps.Equal(readTree(t, fsys, "/"), converted) {
		t.Error("a second run changed the files")
	}
	fetched := metalog.Content{ID: kraft.Position{Offset: 1 << 31, Epoch: 2}, Records: e.Image.Records}
	must(t, metalog.InstallSnapshot(fsys, "/a", fetched, 0))
	started := readTree(t, fsys, "/")
	requireFinding(t, runUndo(t, fsys, b.file), "broken: this node has started")
	requireDone(t, runConvert(t, fsys, b.file, e))
	if !maps.Equal(readTree(t, fsys, "/"), started) {
		t.Error("the files of a started node changed")
	}
}

func TestBrokersSettingsReachTheCluster(t *testing.T) {
	b := newStoppedBroker()
	b.export.Settings = map[string]string{keyMinISR: "2", config.KeyUnclean: "true", keyTimestampGap: "500"}
	b.extra = []records.Versioned{image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, keyPastLimit, new("7"))}
	fsys, e := b.build(t)
	requireFinding(t, runConvert(t, fsys, b.file+"min.insync.replicas=3", e), "risk: the cluster gets min.insync.replicas=2")
	want := map[string]string{
		keyMinISR: "2", config.KeyUnclean: "true", config.KeyUncleanFromFiles: "true", keyPastLimit: "7", keyFutureLimit: "500",
		config.KeyZooKeeperChroot: "/kafka", config.KeyAdoptedExport: e.Digest()[:16],
	}
	if got := requireConverted(t, fsys).Configs(image.ResourceBroker, ""); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	fsys, e = newStoppedBroker().build(t)
	requireDone(t, runConvert(t, fsys, brokerFile, e))
	if got := requireConverted(t, fsys).Configs(image.ResourceBroker, "")[keyFutureLimit]; got != "9223372036854775807" {
		t.Errorf("records from the future are limited to %q", got)
	}
}

func TestConvertJudgesSettings(t *testing.T) {
	const old = "authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer\n"
	for _, c := range []struct{ want, exported, file string }{
		{"broken: StandardAuthorizer", old, brokerFile},
		{"risk: would wait at their start", old, brokerFile + old},
		{"broken: StandardAuthorizer", old, controllerFile},
		{"broken: example.Rules", "authorizer.class.name=example.Rules", controllerFile + withAuthorizer},
		{"broken: super.users=User:a;User:b", old + "super.users=User:a;User:b", controllerFile + withAuthorizer + "super.users=User:a"},
		{"broken: allow.everyone.if.no.acl.found=false", old, controllerFile + withAuthorizer + "allow.everyone.if.no.acl.found=true"},
		{"risk: port is open", old + "super.users=User:ANONYMOUS", controllerFile + withAuthorizer + "super.users=User:ANONYMOUS"},
		{"risk: port is open", old + keyAllowIfNoACL + "=true", controllerFile + withAuthorizer + keyAllowIfNoACL + "=true"},
		{"risk: the cluster gets unclean.leader.election.enable=true", "unclean.leader.election.enable=true", brokerFile},
		{"advice: delete.topic.enable is true, and was false", "", brokerFile},
		{"broken: delete.topic.enable=false", "delete.topic.enable=false", controllerFile},
		{"risk: default.replication.factor=3", "default.replication.factor=3", controllerFile},
		{"broken: invalid min.insync.replicas", "min.insync.replicas=two", controllerFile},
		{"broken: id of a broker", "", controllerFile + "node.id=1002\ncontroller.quorum.voters=1002@c:9093"},
		{"broken: controller.quorum.voters", "", controllerFile + "controller.quorum.voters=\ncontroller.quorum.bootstrap.servers=c:9093"},
		{"broken: only a controller", "", controllerFile + "log.dirs=/c"},
	} {
		t.Run(c.want, func(t *testing.T) {
			b := newStoppedBroker()
			b.files["/c/meta.properties"] = "version=0\nbroker.id=9"
			var err error
			b.export.Settings, err = config.Properties("", c.exported)
			must(t, err)
			fsys, e := b.build(t)
			requireFinding(t, runConvert(t, fsys, c.file, e), c.want)
		})
	}
	b := newStoppedBroker()
	b.export.Secrets = []string{"1002/ssl.key.password", "1001/ssl.keystore.password"}
	fsys, e := b.build(t)
	requireFinding(t, runConvert(t, fsys, b.file, e), "broken: ssl.keystore.password: add it")
	requireFinding(t, runConvert(t, fsys, b.file+"ssl.keystore.password=x", e), "risk: ssl.keystore.password: check")
}

func TestConvertWarnsOfAnOpenControllerInAClusterWithUsers(t *testing.T) {
	b := newStoppedBroker()
	b.extra = []records.Versioned{{Record: &records.UserScramCredentialRecord{Name: "alice", Mechanism: image.ScramSHA256, Iterations: 4096}}}
	fsys, e := b.build(t)
	requireFinding(t, runConvert(t, fsys, controllerFile, e), "risk: port is open")
}

func TestACLsNeedAnAuthorizerInTheCommandAndAtTheStart(t *testing.T) {
	b := newStoppedBroker()
	b.extra = []records.Versioned{{Record: &records.AccessControlEntryRecord{
		ID: uuid.UUID{7, 7}, ResourceType: 2, ResourceName: "orders", PatternType: 3, Principal: "User:a", Host: "*", Operation: 3, PermissionType: 3,
	}}}
	fsys, e := b.build(t)
	requireFinding(t, runConvert(t, fsys, b.file, e), "broken: every client could do everything")
	requireDone(t, runConvert(t, fsys, b.file+withAuthorizer, e))
	must(t, format.CheckAdoption(fsys, "/a", true))
	if err := format.CheckAdoption(fsys, "/a", false); err == nil || !strings.Contains(err.Error(), "authorizer.class.name") {
		t.Errorf("a start without an authorizer: %v", err)
	}
}

// cutPower runs a step, and returns the disks that a power cut or a kill before each of its writes, and after the last, can leave.
func cutPower(disk *memfs.FS, syncsVolume bool, step func(vfs.FS)) (disks []*memfs.FS) {
	var mu sync.Mutex
	random, fsys := rng.New(1), errfs.Wrap(disk)
	if !syncsVolume {
		fsys.Set(errfs.Rule{Op: errfs.SyncAll, Err: errors.ErrUnsupported})
	}
	fsys.Intercept = func(op errfs.Op, _ string) error {
		mu.Lock()
		defer mu.Unlock()
		if op.Changes() {
			disks = append(disks, disk.Crash(nil), disk.Crash(random), disk.Crash(random))
		}
		return nil
	}
	step(fsys)
	return append(disks, disk.Crash(nil))
}

// requireRecoverable checks a disk on which a conversion or its undo was cut off.
func requireRecoverable(t *testing.T, b *stoppedBroker, disk *memfs.FS, e *convert.Export) {
	t.Helper()
	files := readTree(t, disk, "/")
	for path, text := range b.files {
		// Kafka in ZooKeeper mode starts on its own meta.properties, and refuses one of version 1.
		if files[path] != text && (files[path+".zookeeper"] != text || !strings.Contains(files[path], "version=1")) {
			t.Fatalf("%s holds %q", path, files[path])
		}
	}
	if files["/a/meta.properties"] != oldMeta {
		requireConverted(t, disk)
	} else if files["/a/"+format.AdoptionFile] != "" && format.CheckAdoption(disk, "/a", true) == nil {
		t.Fatal("a half converted node may start")
	}
	again := disk.Crash(nil)
	requireDone(t, runConvert(t, again, b.file, e))
	requireConverted(t, again.Crash(nil))
	for _, fsys := range []*memfs.FS{again, disk} {
		requireDone(t, runUndo(t, fsys, b.file))
		got := readTree(t, fsys.Crash(nil), "/")
		maps.DeleteFunc(got, func(path, _ string) bool { return filepath.Base(path) == vfs.StagedName(format.AdoptionFile) })
		if !maps.Equal(got, b.files) {
			t.Fatalf("after the undo the files are %q", slices.Sorted(maps.Keys(got)))
		}
	}
}

func TestPowerCutAtEachWrite(t *testing.T) {
	for _, syncsVolume := range []bool{true, false} {
		t.Run(fmt.Sprint("syncfs=", syncsVolume), func(t *testing.T) {
			b := newStoppedBroker()
			b.file += "log.dirs=/a,/b,/new"
			disk, e := b.build(t)
			disks := cutPower(disk, syncsVolume, func(fsys vfs.FS) { requireDone(t, runConvert(t, fsys, b.file, e)) })
			requireConverted(t, disk.Crash(nil))
			disks = append(disks, cutPower(disk, syncsVolume, func(fsys vfs.FS) { requireDone(t, runUndo(t, fsys, b.file)) })...)
			for i := 0; i < len(disks); i += testseed.Scale(5, 1) {
				requireRecoverable(t, b, disks[i], e)
			}
			t.Logf("%d disks", len(disks))
		})
	}
}

func TestLogWhoseTopicLostItsIDIsKeptThroughPowerCuts(t *testing.T) {
	const file = "/a/orders-0/partition.metadata"
	b := newStoppedBroker()
	b.files[file], b.export.GeneratedIDs = "version: 0\ntopic_id: "+uuid.UUID{9, 9}.String(), map[string]bool{"orders": true}
	disk, e := b.build(t)
	disks := cutPower(disk, true, func(fsys vfs.FS) { requireFinding(t, runConvert(t, fsys, b.file, e), "advice: lost its id") })
	for _, cut := range append(disks, cutPower(disk, true, func(fsys vfs.FS) { requireDone(t, runUndo(t, fsys, b.file)) })...) {
		requireDone(t, runConvert(t, cut, b.file, e))
		requireConverted(t, cut.Crash(nil))
		requireDone(t, runUndo(t, cut, b.file))
		if got := readTree(t, cut.Crash(nil), "/")[file]; got != b.files[file] {
			t.Fatalf("after the undo the file holds %q", got)
		}
	}
}

func TestOnlyAnOutOfSyncLogMayBeMovedAway(t *testing.T) {
	for file, text := range map[string]string{"leader-epoch-checkpoint": "0\n1\n5 0\n", "partition.metadata": "version: 0\ntopic_id: " + uuid.UUID{9}.String()} {
		for log, inSync := range map[string]bool{"/a/orders-0/": true, "/b/orders-1/": false} {
			b := newStoppedBroker()
			b.files[log+file] = text
			fsys, e := b.build(t)
			if r := runConvert(t, fsys, b.file, e); !r.Refused() || strings.Contains(fmt.Sprint(r.findings), " away") == inSync {
				t.Errorf("%s%s: %v", log, file, r.findings)
			}
		}
	}
}

func TestHalfConvertedControllerIsNeverFormatted(t *testing.T) {
	disk, e := newStoppedBroker().build(t)
	for _, cut := range cutPower(disk, true, func(fsys vfs.FS) { requireDone(t, runConvert(t, fsys, controllerFile, e)) }) {
		stored, err := metalog.Inspect(cut, "/zk", uuid.Zero)
		must(t, err)
		err = format.Format(format.Options{FS: cut.Crash(nil), Rand: rng.System(), ClusterID: "new", NodeID: 9, LogDirs: []string{"/zk"}})
		if err == nil && stored.End.Offset > 0 {
			t.Fatal("a new cluster was formatted over the snapshot")
		}
		requireDone(t, runConvert(t, cut, controllerFile, e))
		must(t, format.CheckAdoption(cut, "/zk", false))
		requireDone(t, runUndo(t, cut, controllerFile))
		if files := readTree(t, cut, "/zk"); len(files) > 0 {
			t.Fatalf("the undo left %q", slices.Sorted(maps.Keys(files)))
		}
	}
}

func TestKRaftFile(t *testing.T) {
	const login = "example.Module required password=\"\\u00e4\\\\\";"
	for _, c := range []struct {
		file, voters string
		want         map[string]string // "" for a key that must be absent
	}{
		{"port=9192\nadvertised.host.name=outside\ninter.broker.protocol.version=1.0\nbroker.id=-1", "1001@a:9093,2@b:9093", map[string]string{
			"process.roles": "broker,controller", "node.id": "1001", "listeners": "PLAINTEXT://:9192,CONTROLLER://a:9093",
			"advertised.listeners": "PLAINTEXT://outside:9192", "port": "", "zookeeper.connect": "", "inter.broker.protocol.version": "", "broker.id": "",
		}},
		{"listeners=CONTROLLER://a:1,IN://a:2\nlistener.security.protocol.map=CONTROLLER:PLAINTEXT,IN:SASL_PLAINTEXT\ninter.broker.listener.name=IN\n" +
			"sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN\nlistener.name.in.plain.sasl.jaas.config=" +
			strings.Replace(login, "example.Module", "org.apache.kafka.common.security.plain.PlainLoginModule", 1) +
			"\nauthorizer.class.name=kafka.security.authorizer.AclAuthorizer", "9@c:9093", map[string]string{
			"process.roles": "broker", "controller.listener.names": "QUORUM", "sasl.mechanism.controller.protocol": "PLAIN",
			"listener.security.protocol.map":              "CONTROLLER:PLAINTEXT,IN:SASL_PLAINTEXT,QUORUM:SASL_PLAINTEXT",
			"listener.name.quorum.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required password="ä\";`,
			keyAuthorizer: "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		}},
	} {
		fsys, _ := newStoppedBroker().build(t)
		in := config.Input{Name: "file", Text: []byte(brokerFile + c.file)}
		text, err := KRaftFile(config.Host{}, loadNode(t, fsys, string(in.Text)), in, c.voters)
		must(t, err)
		got, err := config.Properties("", text)
		must(t, err)
		for key, want := range c.want {
			if got[key] != want {
				t.Errorf("%s=%s, want %s", key, got[key], want)
			}
		}
		if _, err := KRaftFile(config.Host{}, loadNode(t, fsys, string(in.Text)), in, "a:9093"); err == nil {
			t.Error("controllers without ids were accepted")
		}
	}
}

func TestAnotherProgramsErrorStopsNoConversion(t *testing.T) {
	for skip := range 3 {
		b := newStoppedBroker()
		disk, e := b.build(t)
		fsys := errfs.Wrap(disk, errfs.Rule{Op: errfs.SyncAll, Skip: skip, Err: errors.New("a write has failed")})
		requireDone(t, runConvert(t, fsys, b.file, e))
		requireConverted(t, disk.Crash(nil))
	}
}
