package dirs

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/producer"
)

// mustLog returns the log of t-0.
func (n *node) mustLog() *storage.Log {
	n.t.Helper()
	l, _ := n.set.Log(tp("t", 0))
	if l == nil {
		n.t.Fatalf("offline: %v", n.set.Failures())
	}
	return l
}

// strayFiles returns the content of the segment files in the stray folders of dir.
func (n *node) strayFiles(dir string) (contents []string) {
	for _, folder := range n.ls(dir) {
		if !strings.HasSuffix(folder, "-stray") {
			continue
		}
		for _, file := range n.ls(filepath.Join(dir, folder)) {
			if strings.HasSuffix(file, ".log") {
				contents = append(contents, n.read(filepath.Join(dir, folder, file)))
			}
		}
	}
	return contents
}

// backUp returns the files below dir by path.
func (n *node) backUp(dir string) map[string]string {
	files := map[string]string{}
	entries, err := n.disk.ReadDir(dir)
	noError(n.t, err)
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if !e.IsDir() {
			files[path] = n.read(path)
			continue
		}
		for name, content := range n.backUp(path) {
			files[name] = content
		}
	}
	return files
}

func TestRecoveryKeepsIntactBatchesBehindADamagedOne(t *testing.T) {
	for name, c := range map[string]struct {
		batch, at int // the damaged byte
		keptFrom  int // the first batch that is set aside
	}{
		"value":              {1, 67, 2},
		"length":             {1, 9, 2},
		"base offset":        {1, 0, 1},
		"base offset by 16":  {1, 7, 1},
		"value of last one":  {3, 67, 4},
		"value of first one": {0, 67, 1},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.start()
			l, _ := n.create(tp("t", 0), uuid.Zero)
			for range 4 {
				n.append(l, "x")
			}
			raw := []byte(n.read("/a" + firstSegment))
			one := len(raw) / 4
			raw[c.batch*one+c.at] ^= 0x10
			n.write("/a"+firstSegment, string(raw))
			n.set.MarkFlushed(7)
			n.recoversTo(int64(c.batch))
			// No record was synced, so a power cut may have torn any of them.
			if !slices.Contains(n.ls("/a"), flushMarkFile) {
				t.Error("a torn write has cost the flush mark")
			}
			if got, want := strings.Join(n.strayFiles("/a"), ""), string(raw[c.keptFrom*one:]); got != want {
				t.Errorf("set aside: %q, want %q", got, want)
			}
		})
	}
}

func TestSegmentsAreSetAsideOnAFullDisk(t *testing.T) {
	n := newNode(t)
	n.start()
	l, _ := n.create(tp("t", 0), uuid.Zero)
	n.set.SyncNames()
	n.shorten("/a"+firstSegment, n.fill(l))
	n.fs.Set(errfs.Rule{Op: errfs.Mkdir, Err: syscall.ENOSPC})
	n.recoversTo(1)
	n.recoversTo(1)
	kept := slices.DeleteFunc(n.ls("/a/t-0"), func(name string) bool { return !strings.HasSuffix(name, ".stray") })
	if len(kept) != 2 {
		t.Errorf("files: %v", n.ls("/a/t-0"))
	}
}

func TestDamagedSecondCopyBecomesStray(t *testing.T) {
	for _, dirs := range [][2]string{{"/a", "/b"}, {"/b", "/a"}} {
		n, good, bad := newNode(t), dirs[0], dirs[1]
		n.start()
		l, _ := n.create(tp("t", 0), n.set.ByPath(good).ID)
		n.append(l, "one")
		n.append(l, "two")
		noError(t, l.Flush(-1), n.set.Crash(), n.disk.MkdirAll(bad+"/t-0", 0o755))
		for path, content := range n.backUp(good + "/t-0") {
			n.write(bad+strings.TrimPrefix(path, good), content)
		}
		n.shorten(bad+firstSegment, l.Size()-10)
		noError(t, checkpoint.WriteOffsets(n.disk, bad+"/"+checkpoint.RecoveryPointFile, checkpoint.Offsets{tp("t", 0): 2}))
		s := n.start()
		if n.mustLog().LogEnd() != 2 || len(s.Failures()) > 0 || len(n.strayFiles(bad)) != 1 || strings.Contains(n.log.String(), "is offline") {
			t.Fatalf("failures %v, folders %v\n%s", s.Failures(), n.ls(bad), &n.log)
		}
		_, _, err := s.Create(tp("t", 0), l.TopicID(), s.ByPath(bad).ID, true)
		noError(t, err)
	}
}

func TestBackupCopiedOverLaterSegmentsIsReported(t *testing.T) {
	for _, withInventory := range []bool{true, false} {
		n := newNode(t)
		n.start()
		l, _ := n.create(tp("t", 0), uuid.Zero)
		n.append(l, "in the backup")
		noError(t, n.set.Close(1))
		backup := n.backUp("/a")
		n.start()
		n.append(n.mustLog(), "overwritten")
		n.fill(n.mustLog())
		noError(t, n.set.Close(1))
		for path, content := range backup {
			n.write(path, content)
		}
		if !withInventory {
			noError(t, n.disk.Remove("/a/"+storage.InventoryFile))
		}
		if v, report := n.start().Verdict(), n.mustLog().Audit(0); v.PreviousEpoch != -1 || !report.Findings.Has(audit.Surplus) {
			t.Fatalf("verdict %+v, findings %v", v, report.Findings)
		}
		noError(t, n.set.Close(2))
		if n.start(); n.mustLog().Audit(0).Damage == nil {
			t.Error("a restart has made the log whole")
		}
	}
}

func TestCopyOfUncommittedRecordsOverLaterSegmentsIsReported(t *testing.T) {
	n := newNode(t)
	n.start()
	l, _ := n.create(tp("t", 0), uuid.Zero)
	appendIn := func(leaderEpoch int32) {
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(0, nil, []byte("x"), nil)
		how := storage.Append{LeaderEpoch: leaderEpoch, Assign: true, Origin: producer.OriginClient}
		_, err := l.Append(b.Build(), how)
		noError(t, err)
	}
	appendIn(0)
	appendIn(0)
	n.set.SyncNames()
	noError(t, n.set.Crash())
	backup := n.backUp("/a")

	n.start()
	l = n.mustLog()
	_, err := l.Truncate(1)
	noError(t, err)
	appendIn(1)
	noError(t, l.Roll())
	appendIn(1)
	noError(t, n.set.Close(1))
	for path, content := range backup {
		n.write(path, content)
	}
	for brokerEpoch := range int64(2) {
		verdict := n.start().Verdict()
		report := n.mustLog().Audit(1)
		if verdict.PreviousEpoch != -1 || report.Damage == nil {
			t.Fatalf("verdict %+v, findings %v", verdict, report.Findings)
		}
		noError(t, n.set.Close(2+brokerEpoch))
	}
}

func TestBackupOfARunningNodeCopiedOverACleanStopIsNotTrusted(t *testing.T) {
	n := newNode(t)
	n.start()
	l, _ := n.create(tp("t", 0), uuid.Zero)
	n.append(l, "in the backup")
	n.set.SyncNames()
	backup := n.backUp("/a")
	n.append(l, "overwritten")
	n.fill(l)
	noError(t, n.set.Close(7))
	for path, content := range backup {
		n.write(path, content)
	}
	if v := n.start().Verdict(); v.PreviousEpoch != -1 || n.mustLog().LogEnd() != 1 || len(n.strayFiles("/a")) != 3 {
		t.Errorf("verdict %+v, log end %d\n%s", v, n.mustLog().LogEnd(), &n.log)
	}
}

func TestLogThatAFullDiskKeptClosedOpensLater(t *testing.T) {
	n := newNode(t)
	n.start()
	n.threeSegments()
	n.set.MarkFlushed(7)
	noError(t, n.set.Crash(), n.disk.Remove("/a/t-0/00000000000000000004.index"))
	n.fs.Set(errfs.Rule{Op: errfs.Create, Path: "*.index", Err: syscall.ENOSPC})
	s := n.start()
	if s.Tick(n.clock.Now()); len(s.Failures()) != 1 {
		t.Fatalf("failures: %v", s.Failures())
	}
	if marked := s.FlushedTopics(Registration{Epoch: 7, Dirs: []uuid.UUID{idOfA, idOfB}}); !marked.IsAll() {
		t.Errorf("a lack of space has cost the replica its place: %v", marked)
	}
	n.fs.Set()
	s.Tick(n.clock.Now().Add(maxRetryPause))
	if len(s.Failures()) != 0 || n.mustLog().LogEnd() != 6 {
		t.Fatalf("failures: %v", s.Failures())
	}
	noError(t, s.Close(7))
	if v := n.start().Verdict(); !v.Clean {
		t.Errorf("verdict: %+v", v)
	}
}

func TestGapAboveTheRecoveryPointEndsALogWithHoles(t *testing.T) {
	n := newNode(t)
	n.start()
	l, _ := n.create(tp("t", 0), uuid.Zero)
	n.set.SyncNames()
	for _, offset := range []int64{0, 5, 6} { // a follower copies a compacted log
		o := batch.NewOptions()
		o.BaseOffset, o.LeaderEpoch = offset, 0
		b := batch.NewBuilder(o)
		b.Append(1, nil, []byte("x"), nil)
		_, err := l.Append(b.Build(), storage.Append{Origin: producer.OriginReplication, TxnVersion: -1})
		noError(t, err)
	}
	noError(t, n.set.WriteLogStarts()) // and with them the inventory of a running node
	n.shorten("/a"+firstSegment, 2*l.Size()/3)
	n.write("/a/t-0/00000000000000000007.log", "")
	n.recoversTo(6)
}

// The backup had no cleaner checkpoint yet, so the later one stays beside the restored recovery point.
func TestGapThatOnlyAContradictedCleanerCheckpointExplainsIsReported(t *testing.T) {
	n := newNode(t)
	n.start()
	l, _ := n.create(tp("t", 0), uuid.Zero)
	n.set.SyncNames()
	noError(t, n.set.WriteLogStarts())
	n.shorten("/a"+firstSegment, n.fill(l))
	n.write("/a/"+checkpoint.CleanerOffsetFile, "0\n1\nt 0 4\n")
	for range 2 {
		n.recoversTo(6)
		if findings := n.mustLog().Audit(0).Findings; !findings.Has(audit.Gap) {
			t.Fatalf("findings: %v", findings)
		}
		noError(t, n.disk.RemoveAll("/a/"+storage.InventoryFile)) // as a full disk does
	}
}
