package recoverquorum

import (
	"archive/tar"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"path"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/ops/cli"
)

const (
	dir       = "/meta"
	partition = dir + "/" + metalog.PartitionDir
	segment   = partition + "/00000000000000000000.log"
	hint      = dir + "/" + metalog.CommittedName
)

func self() kraft.Replica { return kraft.Replica{ID: 1, Dir: uuid.UUID{0: 7, 15: 1}} }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open opens the log as node 1, with ids in controller.quorum.voters.
func open(t *testing.T, fsys vfs.FS, ids ...int32) *metalog.Log {
	t.Helper()
	var voters []kraft.Voter
	for _, id := range ids {
		voters = append(voters, kraft.Voter{Replica: kraft.Replica{ID: id}})
	}
	l, err := metalog.Open(metalog.Options{
		FS: fsys, Dir: dir, Self: self(), Voters: voters,
		Timeouts: kraft.Timeouts{ElectionMs: 1000, FetchMs: 2000, RetryMs: 20, MaxWaitMs: 500, MaxFetch: 1 << 20, BackoffMaxMs: 1000},
		Limits:   metalog.Limits{SegmentBytes: 1 << 20, SegmentMs: 1 << 40, RetentionBytes: -1, RetentionMs: -1, MaxBatchBytes: 1 << 20},
		Clock:    clock.NewManual(time.UnixMilli(1_800_000_000_000)), Rand: rng.New(1), Logger: slog.New(slog.DiscardHandler),
	})
	must(t, err)
	return l
}

// lead opens the log with node 1 as the only voter, and requires that it wins the election.
func lead(t *testing.T, fsys vfs.FS) *metalog.Log {
	t.Helper()
	l := open(t, fsys, 1)
	_, err := l.Poll()
	must(t, err)
	if leader := l.Leader(); leader.ID != 1 {
		t.Fatalf("the leader is %+v", leader)
	}
	return l
}

func formatDir(t *testing.T, fsys vfs.FS, dir, cluster string) {
	t.Helper()
	must(t, fsys.MkdirAll(dir, 0o755))
	meta := checkpoint.MetaProperties{Version: 1, ClusterID: cluster, NodeID: 1, DirectoryID: self().Dir}
	must(t, checkpoint.WriteMetaProperties(fsys, path.Join(dir, checkpoint.MetaFile), meta))
}

// survivor returns the disk of one of two voters, with the topic "kept". No node has an address, so none is dialed.
func survivor(t *testing.T, dynamic bool) *memfs.FS {
	t.Helper()
	fsys := memfs.New()
	formatDir(t, fsys, dir, "cluster")
	if dynamic {
		set, err := kraft.NewVoterSet([]kraft.Voter{{Replica: self(), MaxVersion: 1}})
		must(t, err)
		must(t, metalog.WriteFirstSnapshot(fsys, dir, &set, nil, 1))
	}
	l := lead(t, fsys)
	topicID := uuid.UUID{0: 9}
	for _, r := range []records.Metadata{
		&records.FeatureLevelRecord{Name: image.FeatureMetadata, FeatureLevel: image.MetadataMinimum},
		&records.TopicRecord{Name: "kept", TopicID: topicID},
		&records.PartitionRecord{TopicID: topicID, Replicas: []int32{2, 1}, ISR: []int32{2, 1}, Leader: 2, LeaderEpoch: 5},
		&records.ProducerIdsRecord{NextProducerID: 2000},
	} {
		_, err := l.Append(1, []records.Versioned{{Record: r}}, true)
		must(t, err)
	}
	_, err := l.Poll()
	must(t, err)
	if dynamic {
		l.Request(kraft.None, kraft.FetchRequest{Replica: kraft.Replica{ID: 2, Dir: uuid.UUID{0: 8}}, Epoch: 1, Offset: l.LogEnd(), LastEpoch: 1},
			func(kraft.ResponseBody, []vfs.Region) {})
		l.Request(kraft.None, kraft.AddVoterRequest{Voter: kraft.Voter{Replica: kraft.Replica{ID: 2, Dir: uuid.UUID{0: 8}}, MaxVersion: 1}},
			func(kraft.ResponseBody, []vfs.Region) {})
	}
	must(t, l.Close())
	if !dynamic {
		state := records.NewQuorumStateData()
		state.LeaderEpoch, state.CurrentVoters = 3, []records.QuorumStateDataCurrentVoter{{VoterID: 1}, {VoterID: 2}}
		must(t, checkpoint.WriteQuorumState(fsys, partition+"/quorum-state", &state, 0))
	}
	must(t, fsys.SyncVolume(dir))
	if s := inspect(t, fsys); s.Voters.Len() != 2 {
		t.Fatalf("the voters are %v", s.Voters)
	}
	return fsys
}

func inspect(t *testing.T, fsys vfs.FS) *metalog.Stored {
	t.Helper()
	s, err := metalog.Inspect(fsys, dir, self().Dir)
	must(t, err)
	return s
}

func options(fsys vfs.FS) Options {
	return Options{
		FS: fsys, Node: &config.Node{NodeID: 1, Controller: true, MetadataDir: dir}, Execute: true,
		Endpoints: []kraft.Endpoint{{Name: "CONTROLLER", Host: "127.0.0.1", Port: 1}},
	}
}

func run(t *testing.T, o Options) (string, error) {
	var out strings.Builder
	err := Run(t.Context(), &cli.Env{Stdout: &out, Stderr: &out}, o)
	return out.String(), err
}

// files returns the metadata log's files and its hint, by their names in a backup.
func files(t *testing.T, fsys vfs.FS) map[string]string {
	t.Helper()
	out := map[string]string{}
	names := []string{metalog.CommittedName}
	entries, _ := fsys.ReadDir(partition) // a missing one has no files
	for _, e := range entries {
		names = append(names, path.Join(metalog.PartitionDir, e.Name()))
	}
	for _, name := range names {
		if raw, err := vfs.ReadFile(fsys, path.Join(dir, name)); err == nil && !strings.HasSuffix(name, ".part") {
			out[name] = string(raw)
		}
	}
	return out
}

// wantRecovered checks that the recovery was applied exactly once, and that the backup holds original.
func wantRecovered(t *testing.T, fsys vfs.FS, before *metalog.Stored, original map[string]string) {
	t.Helper()
	s := inspect(t, fsys)
	topic, _ := s.Image.Topic("kept")
	p, _ := topic.Partition(0)
	if s.End != (kraft.Position{Offset: before.End.Offset + 1, Epoch: before.Epoch + epochGap}) || s.Version != before.Version ||
		p.Leader != image.NoLeader || len(p.ISR) != 0 || p.LeaderEpoch != 5+epochGap || s.Image.NextProducerID() != 2000+producerIDGap {
		t.Fatalf("%+v with partition %+v", s, p)
	}
	raw, err := vfs.ReadFile(fsys, fmt.Sprintf("%s/.weir-quorum-backup-%d-%d.tar", dir, s.End.Offset, s.End.Epoch))
	must(t, err)
	saved := map[string]string{}
	for r := tar.NewReader(bytes.NewReader(raw)); ; {
		h, err := r.Next()
		if err == io.EOF {
			break
		}
		must(t, err)
		content, err := io.ReadAll(r)
		must(t, err)
		saved[h.Name] = string(content)
	}
	if !maps.Equal(saved, original) {
		t.Fatal("the backup differs from the original files")
	}
}

// The power fails before each operation of the command, and of the node's first start after it.
func TestPowerCutAtEveryStep(t *testing.T) {
	for _, dynamic := range []bool{false, true} {
		disk := survivor(t, dynamic)
		before, original := inspect(t, disk), files(t, disk)
		random := rng.New(1)
		var cuts []*memfs.FS
		cut := func() { cuts = append(cuts, disk.Crash(nil), disk.Crash(random), disk.Crash(random)) }
		watched := errfs.Wrap(disk, errfs.Rule{Before: cut})
		_, err := run(t, options(watched))
		must(t, err)
		wantRecovered(t, disk.Crash(nil), before, original)
		if len(cuts) < 30 {
			t.Fatalf("only %d power cuts", len(cuts))
		}
		for _, after := range cuts {
			if !maps.Equal(files(t, after), original) {
				wantRecovered(t, after, before, original)
			}
			_, err := run(t, options(after))
			must(t, err)
			wantRecovered(t, after.Crash(nil), before, original)
		}

		want := inspect(t, disk)
		cuts = nil
		must(t, lead(t, watched).Close())
		for _, after := range cuts {
			must(t, lead(t, after).Close())
			if s := inspect(t, after); !s.Image.Equal(want.Image) || !s.Voters.IsOnly(self()) || s.End.Epoch <= want.End.Epoch {
				t.Fatalf("after a start: %+v", s)
			}
		}
	}
}

// Each operation fails in turn, with the page cache kept as after kill -9. A second run completes the work durably.
func TestRunsAgainAfterAnyFailure(t *testing.T) {
	template := survivor(t, true)
	before, original := inspect(t, template), files(t, template)
	for skip, failed := 0, true; failed; skip++ {
		failed = false
		disk := template.Crash(nil)
		_, first := run(t, options(errfs.Wrap(disk, errfs.Rule{Skip: skip, Err: syscall.EIO, Before: func() { failed = true }})))
		if first != nil {
			_, err := run(t, options(disk))
			must(t, err)
		}
		wantRecovered(t, disk.Crash(nil), before, original)
	}
}

func edit(t *testing.T, fsys vfs.FS, name string, change func([]byte) []byte) {
	t.Helper()
	raw, err := vfs.ReadFile(fsys, name)
	must(t, err)
	must(t, vfs.WriteFileAtomic(fsys, name, change(raw)))
}

func TestChangesNothing(t *testing.T) {
	flip := func(raw []byte) []byte { raw[len(raw)/2] ^= 1; return raw }
	for name, x := range map[string]struct {
		prepare func(*testing.T, *Options)
		refusal string
	}{
		"dry run": {func(_ *testing.T, o *Options) { o.Execute = false }, ""},
		"running": {func(t *testing.T, o *Options) {
			_, err := o.FS.Lock(dir + "/.lock")
			must(t, err)
		}, "stop the node first"},
		"unformatted":  {func(_ *testing.T, o *Options) { o.Node.MetadataDir = "/other" }, "not a formatted log directory"},
		"another node": {func(_ *testing.T, o *Options) { o.Node.NodeID = 2 }, "belongs to node 1"},
		"broker":       {func(_ *testing.T, o *Options) { o.Node.Controller = false }, "not a controller"},
		"empty":        {func(t *testing.T, o *Options) { must(t, o.FS.RemoveAll(partition)) }, "holds no metadata"},
		"flipped bit":  {func(t *testing.T, o *Options) { edit(t, o.FS, segment, flip) }, "unreadable"},
		"flipped bit, no hint": {func(t *testing.T, o *Options) {
			edit(t, o.FS, segment, flip)
			must(t, o.FS.Remove(hint))
		}, "unreadable"},
		"committed batch cut": {func(t *testing.T, o *Options) {
			edit(t, o.FS, segment, func(raw []byte) []byte { return raw[:len(raw)-1] })
		}, "unreadable"},
		"only voter":          {func(t *testing.T, o *Options) { must(t, lead(t, o.FS).Close()) }, "already the only voter"},
		"undo, not recovered": {func(_ *testing.T, o *Options) { o.Undo = true }, "nothing to undo"},
		"undo after leading": {func(t *testing.T, o *Options) {
			recoverOnce(t, o)
			must(t, lead(t, o.FS).Close())
			o.Undo = true
		}, "nothing to undo"},
		"recovered, then from newer metadata": {func(t *testing.T, o *Options) {
			newer := options(o.FS.(*memfs.FS).Crash(nil))
			must(t, lead(t, newer.FS).Close())
			recoverOnce(t, o)
			copyFiles(t, o, "cluster", files(t, newer.FS))
		}, "run with --undo first"},
		"running at a new address": {func(t *testing.T, o *Options) {
			l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
			must(t, err)
			t.Cleanup(func() { must(t, l.Close()) })
			o.Node.QuorumBootstrap = []config.HostPort{{Host: "127.0.0.1", Port: l.Addr().(*net.TCPAddr).Port}}
		}, "stop all other nodes first"},
		"from another cluster": {func(t *testing.T, o *Options) {
			copyDirectory(t, o, "other")
		}, "belongs to cluster other"},
		"from an older copy": {func(t *testing.T, o *Options) {
			copyDirectory(t, o, "cluster")
			must(t, lead(t, o.FS).Close())
		}, "is behind this node"},
	} {
		t.Run(name, func(t *testing.T) {
			o := options(survivor(t, false))
			x.prepare(t, &o)
			original := files(t, o.FS)
			out, err := run(t, o)
			if (err == nil) != (x.refusal == "") || err != nil && !strings.Contains(err.Error(), x.refusal) {
				t.Errorf("error %v, want %q:\n%s", err, x.refusal, out)
			}
			if !maps.Equal(files(t, o.FS), original) {
				t.Error("the metadata has changed")
			}
		})
	}
}

// copyDirectory points --from at a copy of the node's metadata.
func copyDirectory(t *testing.T, o *Options, cluster string) {
	t.Helper()
	copyFiles(t, o, cluster, files(t, o.FS))
}

func copyFiles(t *testing.T, o *Options, cluster string, contents map[string]string) {
	t.Helper()
	o.From = "/copy"
	formatDir(t, o.FS, o.From, cluster)
	must(t, o.FS.MkdirAll(path.Join(o.From, metalog.PartitionDir), 0o755))
	for name, content := range contents {
		must(t, vfs.WriteFileAtomic(o.FS, path.Join(o.From, name), []byte(content)))
	}
}

func TestNewerLevelIsRefused(t *testing.T) {
	fsys := memfs.New()
	formatDir(t, fsys, dir, "cluster")
	l := lead(t, fsys)
	_, err := l.Append(1, []records.Versioned{{Record: &records.FeatureLevelRecord{Name: image.FeatureMetadata, FeatureLevel: 99}}}, true)
	must(t, err)
	must(t, l.Close())
	if _, err := run(t, options(fsys)); err == nil || !strings.Contains(err.Error(), "newer than 4.4") {
		t.Errorf("%v", err)
	}
}

func TestLogThatLostRecordsNeedsConsent(t *testing.T) {
	o := options(survivor(t, false))
	edit(t, o.FS, segment, func(raw []byte) []byte {
		last := 0
		for next := 0; next < len(raw); next += 12 + int(binary.BigEndian.Uint32(raw[next+8:])) {
			last = next
		}
		return raw[:last]
	})
	original := files(t, o.FS)
	out, err := run(t, o)
	if err == nil || !strings.Contains(out, "has lost records") || !maps.Equal(files(t, o.FS), original) {
		t.Fatalf("%v:\n%s", err, out)
	}
	o.Yes = true
	if out, err := run(t, o); err != nil || !strings.Contains(out, "Recovered.") {
		t.Errorf("%v:\n%s", err, out)
	}
}

func TestTornTailIsIgnoredWithANote(t *testing.T) {
	disk := survivor(t, false)
	before := inspect(t, disk)
	edit(t, disk, segment, func(raw []byte) []byte { return append(raw, raw[:40]...) })
	original := files(t, disk)
	out, err := run(t, options(disk))
	if err != nil || !strings.Contains(out, "ignoring an incomplete write") {
		t.Fatalf("%v:\n%s", err, out)
	}
	wantRecovered(t, disk, before, original)
}

func TestNewControllerRecoversFromACopy(t *testing.T) {
	o := options(survivor(t, true))
	before := inspect(t, o.FS)
	copyDirectory(t, &o, "cluster")
	must(t, o.FS.RemoveAll(partition))
	must(t, o.FS.Remove(hint))
	recoverOnce(t, &o)
	recoverOnce(t, &o) // as after a crash
	wantRecovered(t, o.FS, before, nil)
	must(t, lead(t, o.FS).Close())
}

func recoverOnce(t *testing.T, o *Options) {
	t.Helper()
	_, err := run(t, *o)
	must(t, err)
}

func undo(t *testing.T, fsys vfs.FS) error {
	o := options(fsys)
	o.Undo = true
	_, err := run(t, o)
	return err
}

// A start with the old controller.quorum.voters replaces the log without leading. The power fails before each operation of the undo.
func TestUndoAfterAStartWithoutLeading(t *testing.T) {
	disk := survivor(t, false)
	before, original, o := inspect(t, disk), files(t, disk), options(disk)
	recoverOnce(t, &o)
	must(t, open(t, disk, 1, 2).Close())
	if _, kept := files(t, disk)[strings.TrimPrefix(segment, dir+"/")]; kept {
		t.Fatal("the start has not replaced the log")
	}
	must(t, disk.SyncVolume(dir))
	random := rng.New(1)
	var cuts []*memfs.FS
	must(t, undo(t, errfs.Wrap(disk, errfs.Rule{Before: func() { cuts = append(cuts, disk.Crash(nil), disk.Crash(random)) }})))
	if !maps.Equal(files(t, disk.Crash(nil)), original) {
		t.Fatal("the undo is not durable")
	}
	for _, after := range cuts {
		if !maps.Equal(files(t, after), original) {
			wantRecovered(t, after, before, original)
			must(t, undo(t, after))
		}
		if !maps.Equal(files(t, after), original) {
			t.Fatal("the files differ from the original ones")
		}
	}
}

func TestUndoLeavesTheTokensOfJournals(t *testing.T) {
	removed := partition + "/04611686018427387904.snapshot.deleted"
	added := partition + "/04611686018427387905.snapshot.deleted"
	disk := survivor(t, false)
	o := options(disk)
	must(t, vfs.WriteFileAtomic(disk, removed, nil))
	recoverOnce(t, &o)
	must(t, disk.Remove(removed)) // by another program, so that journal is outdated
	must(t, vfs.WriteFileAtomic(disk, added, nil))
	must(t, undo(t, disk))
	for path, want := range map[string]bool{removed: false, added: true} {
		there, err := vfs.Exists(disk, path)
		must(t, err)
		if there != want {
			t.Errorf("%s exists: %t", path, there)
		}
	}
}

func TestUndoRefusesATruncatedBackup(t *testing.T) {
	disk := survivor(t, false)
	o := options(disk)
	recoverOnce(t, &o)
	end, recovered := inspect(t, disk).End, files(t, disk)
	backup := fmt.Sprintf("%s/.weir-quorum-backup-%d-%d.tar", dir, end.Offset, end.Epoch)
	raw, err := vfs.ReadFile(disk, backup)
	must(t, err)
	for size := 0; size < len(raw)-512; size += 256 {
		must(t, vfs.WriteFileAtomic(disk, backup, raw[:size]))
		if err := undo(t, disk); err == nil || !strings.Contains(err.Error(), "damaged") || !maps.Equal(files(t, disk), recovered) {
			t.Fatalf("%d of %d bytes: error %v, or the metadata has changed", size, len(raw), err)
		}
	}
}

// A zookeeper.properties with a controller.quorum key is refused at the start.
func TestEnsembleIsNotAskedForQuorumKeys(t *testing.T) {
	for _, dynamic := range []bool{false, true} {
		for _, ensemble := range []bool{false, true} {
			o := options(survivor(t, dynamic))
			o.Ensemble = ensemble
			out, err := run(t, o)
			if err != nil || strings.Contains(out, "controller.quorum.") == ensemble {
				t.Errorf("dynamic %t, ensemble %t: %v\n%s", dynamic, ensemble, err, out)
			}
		}
	}
}
