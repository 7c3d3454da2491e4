package tiering

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

func TestSample(t *testing.T) {
	const committed = 20_080
	testnode.NeedsInterop(t)
	archive, dir := os.Getenv("WEIR_TIERED_SAMPLE"), testnode.TempDir(t)
	if archive == "" {
		t.Skip("the sample of Aiven's plug-in is optional: set WEIR_TIERED_SAMPLE")
	}
	if out, err := exec.CommandContext(t.Context(), "tar", "-xzf", archive, "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	n := testnode.New(t, testnode.Options{Props: map[string]string{
		"log.retention.ms":                      "-1",
		"remote.log.storage.system.enable":      "true",
		"remote.log.storage.manager.class.name": "io.aiven.kafka.tieredstorage.RemoteStorageManager",
		"rsm.config.storage.backend.class":      "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage",
		"rsm.config.storage.root":               filepath.Join(dir, "bucket"),
		"rsm.config.chunk.size":                 "262144",
		"rsm.config.compression.enabled":        "true",
	}})
	check(t, os.RemoveAll(n.LogDirs[0]), os.Rename(filepath.Join(dir, "data"), n.LogDirs[0]))
	if out := testnode.Weir(t, "", "adopt", n.Properties()); out.Code != 0 {
		t.Errorf("adopt: %+v", out)
	}
	n.Start(t)

	ctx, cancel := context.WithTimeout(t.Context(), 4*testnode.Patience)
	defer cancel()
	client := n.Client(t, kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	last := &kgo.Record{Topic: "t", Value: []byte("written by Weir")}
	check(t, client.ProduceSync(ctx, last).FirstErr())
	read := 0
	for offset := int64(-1); offset < last.Offset; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("after %d records, at offset %d: %v", read, offset, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { read, offset = read+1, r.Offset })
	}
	if read != committed+1 {
		t.Errorf("read %d records before the new one, want %d", read-1, committed)
	}
}
