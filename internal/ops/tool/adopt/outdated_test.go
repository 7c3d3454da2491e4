package adopt

import (
	"maps"
	"os"
	"testing"
	"time"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
)

func TestExportIsComparedWithZooKeeper(t *testing.T) {
	const changed, other = "broken: has changed since", `{"version":"1","id":"other"}`
	for _, c := range []struct{ path, data, want, wantAtOrigin string }{
		{"/consumers/a,b/offsets/t/0", "43", "", ""},
		{"/brokers/ids/2", "{}", "broken: the brokers 2 are running", "broken: the brokers 2 are running"},
		{"/config/topics/t", `{"version":1,"config":{"retention.ms":"-1"}}`, changed, changed},
		{"/kafka-acl/Topic/t", `{"acls":[{"principal":"User:a","permissionType":"Deny","operation":"All","host":"*"}]}`, changed, changed},
		{"/latest_producer_id_block", `{"block_end":"999"}`, changed, changed},
		{"/admin/reassign_partitions", "{}", changed, changed},
		{"/cluster/id", other, "broken: holds the cluster other", "advice: holds another cluster"},
	} {
		t.Run(c.path, func(t *testing.T) {
			zk := startEnsemble(t, true)
			zk.cluster.Settings[keyMinISR] = "2"
			new(Report).ExportCluster(t.Context(), zk.cluster, zk.file)
			e, origin, err := ReadExportFile(vfs.OS(), zk.file)
			must(t, err)
			zk.Put("/kafka"+c.path, c.data)
			for i, cluster := range []Cluster{zk.cluster, {}} {
				var r Report
				r.CheckExport(t.Context(), cluster, e, origin)
				if want := []string{c.want, c.wantAtOrigin}[i]; want != "" {
					requireFinding(t, &r, want)
				} else if len(r.findings) > 0 {
					t.Errorf("got %v", r.findings)
				}
			}
		})
	}
}

func TestOnlyAReadableZooKeeperStopsAConversion(t *testing.T) {
	for _, foreign := range []bool{true, false} {
		b := newStoppedBroker()
		fsys, e := b.build(t)
		var r Report
		r.CheckExport(t.Context(), startEnsemble(t, foreign).cluster, e, Origin{})
		r.Convert(Conversion{Node: loadNode(t, fsys, b.file), Rand: rng.System()}, e)
		if !foreign {
			requireFinding(t, &r, "advice: not compared")
			requireConverted(t, fsys)
		} else if !r.Refused() || !maps.Equal(readTree(t, fsys, "/"), b.files) {
			t.Errorf("converted with the export of another cluster: %v", r.findings)
		}
	}
}

func TestCopyOfAnExportKeepsItsTime(t *testing.T) {
	_, e := newStoppedBroker().build(t)
	path := t.TempDir() + "/export"
	must(t, WriteExport(vfs.OS(), path, e))
	info, err := os.Stat(path)
	must(t, err)
	must(t, os.Chtimes(path, time.Time{}, info.ModTime().Add(time.Hour)))
	if _, origin, err := ReadExportFile(vfs.OS(), path); err != nil || origin.Time.IsZero() || origin.Time.After(info.ModTime()) {
		t.Errorf("the export was made at %v, and says %v: %v", info.ModTime(), origin.Time, err)
	}
}

func TestConvertWarnsOfAnExportOlderThanTheLastRun(t *testing.T) {
	for _, last := range []string{"/a/.kafka_cleanshutdown", "/a/replication-offset-checkpoint"} { // stopped, killed
		b := newStoppedBroker()
		delete(b.files, "/a/.kafka_cleanshutdown")
		b.files[last] = ""
		fsys, e := b.build(t)
		exported := time.Unix(1e9, 0)
		must(t, fsys.SetModTime(last, exported.Add(time.Hour)))
		var r Report
		r.Convert(Conversion{Node: loadNode(t, fsys, b.file), Rand: rng.System(), ExportedAt: exported}, e)
		requireFinding(t, &r, "risk: the broker on /a stopped after the export")
	}
}
