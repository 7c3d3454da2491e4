package adopt

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weir/internal/base/vfs"
	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/protocol/batch"
	"weir/internal/protocol/records"
)

// newNode returns a node whose log directory holds the given files.
func newNode(t *testing.T, files map[string][]byte) Node {
	dir := t.TempDir()
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return Node{FS: vfs.OS(), Config: &config.Node{LogDirs: []string{dir}, MetadataDir: dir}, User: CurrentUser()}
}

func groupRecord(kind uint16, id string, value []byte) []byte {
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(1, (&records.StreamsGroupMetadataKey{GroupID: id}).AppendTo(binary.BigEndian.AppendUint16(nil, kind), 0), value, nil)
	return b.Build()
}

func requireFindings(t *testing.T, r *Report, want ...string) {
	t.Helper()
	if len(r.findings) != len(want) {
		t.Fatalf("got %v, want %q", r.findings, want)
	}
	for i, f := range r.findings {
		if got := fmt.Sprintf("%s: %s: %s", f.severity, f.title, f.why); !strings.HasPrefix(got, want[i]) {
			t.Errorf("got %q, want %q", got, want[i])
		}
	}
}

func TestLogs(t *testing.T) {
	old, err := os.ReadFile("../../protocol/batch/testdata/v1-gzip.bin")
	if err != nil {
		t.Fatal(err)
	}
	value := []byte{0, 0}
	damaged := groupRecord(typeShareGroup, "unreadable", value)
	damaged[len(damaged)-1]++
	n := newNode(t, map[string][]byte{
		"__consumer_offsets-0/00000000000000000000.log": slices.Concat(
			groupRecord(typeShareGroup, "workers", value), groupRecord(typeShareGroup, "deleted", value), groupRecord(3, "consumers", value)),
		"__consumer_offsets-0/00000000000000000003.log": slices.Concat(groupRecord(typeShareGroup, "deleted", nil),
			groupRecord(typeStreamsGroup, "counts", value), groupRecord(typeShareGroup, "half-written", value)[:40]),
		"__consumer_offsets-1/00000000000000000000.log": damaged,
		"archive-0/00000000000000000000.log":            old,
		"orders-0/00000000000000000000.log":             groupRecord(typeShareGroup, "user-data", value),
		"preallocated-0/00000000000000000000.log":       make([]byte, 100),
		"empty-0/00000000000000000000.log":              nil,
	})
	d := image.NewDelta(image.New())
	if err := d.Replay(records.Versioned{Record: &records.FeatureLevelRecord{Name: image.FeatureShare, FeatureLevel: 1}}); err != nil {
		t.Fatal(err)
	}
	var r Report
	r.checkLogs(t.Context(), n, d.Image())
	requireFindings(t, &r,
		"risk: not examined: "+filepath.Join(n.Config.MetadataDir, "__consumer_offsets-1"),
		"risk: share groups would stop: workers:",
		"risk: streams groups would stop: counts:",
		"advice: records in message format v0 or v1: archive:")
}

func TestOwnership(t *testing.T) {
	n := newNode(t, map[string][]byte{"meta.properties": nil, "orders-0/00000000000000000000.log": nil, "lost+found/x": nil})
	dir, owner := n.Config.MetadataDir, n.User
	deny := func(suffix string) User {
		return User{ID: owner.ID, Access: func(path string, _ uint32) error {
			if strings.HasSuffix(path, suffix) {
				return syscall.EACCES
			}
			return nil
		}}
	}
	for _, c := range []struct {
		user User
		want []string
	}{
		{owner, nil},
		{deny("lost+found"), nil},
		{deny(".log"), []string{"broken: files that this user cannot read and write: " + dir + "/orders-0/00000000000000000000.log:"}},
		{User{ID: owner.ID + 1, Access: owner.Access}, []string{"risk: files of another user: " + dir + "/meta.properties belongs"}},
	} {
		var r Report
		n.User = c.user
		r.checkOwnership(t.Context(), n)
		requireFindings(t, &r, c.want...)
	}
}

func FuzzScan(f *testing.F) {
	f.Add(groupRecord(typeShareGroup, "workers", []byte{0}))
	f.Fuzz(func(t *testing.T, data []byte) {
		s := newLogScan(nil, true)
		err := s.scan(bytes.NewReader(data), offsetsTopic)
		if len(data) < batch.HeaderLen && len(s.groups[typeShareGroup]) > 0 {
			t.Errorf("a group without a batch: %v", err)
		}
	})
}
