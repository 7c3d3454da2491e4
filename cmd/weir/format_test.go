package main

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/common/config"
	"weir/internal/node/storage/checkpoint"
)

func TestChooseRelease(t *testing.T) {
	t.Setenv(releaseVariable, "")
	if r, err := chooseRelease(""); r != nil || err != nil {
		t.Errorf("by default: %v, %v", r, err)
	}
	t.Setenv(releaseVariable, "4.3")
	for flag, want := range map[string]int16{"": 30, "4.2": 29} {
		if r, err := chooseRelease(flag); err != nil || r.Level != want {
			t.Errorf("flag %q: %v, %v", flag, r, err)
		}
	}
	if _, err := chooseRelease("4.5"); err == nil {
		t.Error("an unknown release was accepted")
	}
}

func TestFormatEmpty(t *testing.T) {
	const id = "4L6g3nShT-eMCtK--X86sw"
	root := t.TempDir()
	for _, dir := range []string{"new/lost+found", "used/orders-0"} {
		if err := os.MkdirAll(filepath.Join(root, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	const dynamic = "KAFKA_PROCESS_ROLES=controller KAFKA_NODE_ID=1 KAFKA_LISTENERS=C://:9093 KAFKA_CONTROLLER_LISTENER_NAMES=C " +
		"KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS="
	for _, c := range []struct {
		dirs      string
		variables string
		clusterID string
		wantErr   string
		wantID    string // of the first directory afterwards
		warns     bool
	}{
		{dirs: "new", clusterID: id, wantID: id},
		{dirs: "new", wantID: id},
		{dirs: "new", clusterID: "other", wantErr: "belongs to cluster", wantID: id},
		{dirs: "unmounted,new", clusterID: id},
		{dirs: "second,used", clusterID: id, wantErr: `contains "orders-0"`},
		{dirs: "default", wantID: config.ImageClusterID},
		{dirs: "voter", variables: dynamic + " KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:1,2@b:1,3@c:1", clusterID: id, wantID: id, warns: true},
		{dirs: "voter", variables: dynamic + " KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:1,2@b:1,3@c:1", clusterID: id, wantID: id},
		{dirs: "alone", variables: dynamic + "localhost:9093", clusterID: id, wantID: id},
		{dirs: "joins", variables: dynamic + "other:9093", clusterID: id, wantErr: "starts a new cluster or joins"},
		{dirs: "joins", variables: dynamic + "other:9093 KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE=true", clusterID: id, wantID: id},
	} {
		dirs := root + "/" + strings.ReplaceAll(c.dirs, ",", ","+root+"/")
		r := config.Host{}.Check(config.Input{Environ: append(strings.Fields(c.variables), "KAFKA_LOG_DIRS="+dirs)})
		if r.Err() != nil {
			t.Fatal(r.Err())
		}
		var log strings.Builder
		err := formatEmpty(openDisk(), r.Static, r.Node, c.clusterID, nil, slog.New(slog.NewTextHandler(&log, nil)))
		if strings.Contains(log.String(), "check that the volume is mounted") != c.warns {
			t.Errorf("%+v: logged %q", c, &log)
		}
		if (err == nil) != (c.wantErr == "") || err != nil && !strings.Contains(err.Error(), c.wantErr) {
			t.Errorf("%+v: %v", c, err)
		}
		meta, err := checkpoint.ReadMetaProperties(openDisk(), filepath.Join(r.Node.LogDirs[0], checkpoint.MetaFile))
		if meta.ClusterID != c.wantID {
			t.Errorf("%+v: cluster %q, %v", c, meta.ClusterID, err)
		}
	}
}
