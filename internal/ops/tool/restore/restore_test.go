package restore

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/layout"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/format"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/producer"
	"weir/internal/ops/cli"
)

const properties = `process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:1,CONTROLLER://127.0.0.1:2
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:2
log.dirs=/data
rlmm.config.remote.log.metadata.topic.num.partitions=1`

type rig struct {
	*testing.T
	Options
	objects   store.Store
	random    *rng.Source
	partition tier.Partition
	key       []byte // of the uploaded records
	uploads   int64
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newRig(t *testing.T, kind layout.Kind) *rig {
	r := &rig{T: t, random: rng.New(1)}
	bucket := memfs.New()
	bucket.SetNow(func() time.Time { return time.Unix(1000, 0) })
	r.objects = store.NewDirectory(bucket, "/")
	report := config.Host{}.Check(config.Input{Text: []byte(properties)})
	must(t, report.Err())
	r.Options = Options{Static: report.Static, Node: report.Node, Now: time.Unix(9000, 0), Execute: true,
		Archive: archive.New(r.objects, archive.Options{Layout: kind})}
	r.partition = tier.Partition{TopicID: uuid.Random(r.random), Topic: "t", Index: 1}
	r.format()
	return r
}

func (r *rig) format() *memfs.FS {
	disk := memfs.New()
	must(r.T, format.Format(format.Options{FS: disk, Rand: rng.New(2), ClusterID: "4L6g3nShT-eMCtK--X86sw", NodeID: 1,
		LogDirs: r.Node.LogDirs, Quorum: format.Quorum{Static: true}}))
	r.FS = disk
	return disk
}

// upload stores the offsets from start to end of a log whose history is given as pairs of epoch and offset.
func (r *rig) upload(start, end int64, pairs ...int64) *tier.Segment {
	var history epoch.History
	for ; len(pairs) > 0; pairs = pairs[2:] {
		history = append(history, epoch.Entry{Epoch: int32(pairs[0]), StartOffset: pairs[1]})
	}
	var log []byte
	for offset := start; offset <= end; offset++ {
		o := batch.NewOptions()
		o.BaseOffset = offset
		b := batch.NewBuilder(o)
		b.Append(5000, r.key, make([]byte, offset/100*700_000), nil)
		log = append(log, b.Build()...)
	}
	r.uploads++
	s := &tier.Segment{Partition: r.partition, ID: uuid.Random(r.random), StartOffset: start, EndOffset: end, MaxTimestamp: 5000,
		Epochs: history.From(start), Size: int64(len(log)), EventTime: r.uploads}
	_, err := r.Archive.Copy(r.Context(), s, archive.Data{Log: bytes.NewReader(log),
		Indexes: archive.Indexes{archive.LeaderEpochs: checkpoint.EncodeEpochs(history), archive.ProducerSnapshot: producer.Encode(nil)}})
	must(r.T, err)
	return s
}

func (r *rig) run() (string, error) {
	var out strings.Builder
	err := Run(r.Context(), &cli.Env{Name: "weir restore", Stdout: &out, Stderr: &out}, r.Options)
	return out.String(), err
}

func (r *rig) expect(want string) {
	r.Helper()
	if out, err := r.run(); !strings.Contains(out+fmt.Sprint(err), want) {
		r.Errorf("want %q, got %v after:\n%s", want, err, out)
	}
}

func (r *rig) survey() *survey {
	listed, err := list(r.Context(), r.Options)
	must(r.T, err)
	s, err := newSurvey(r.Context(), r.Options, listed)
	must(r.T, err)
	return s
}

// chosen returns the log's range and its segments.
func (r *rig) chosen() string {
	s := r.survey()
	p := s.topics[0].partitions[1]
	text := fmt.Sprintf("[%d,%d)", p.start, p.end)
	for _, segment := range p.segments {
		text += fmt.Sprintf(" %d-%d", segment.StartOffset, segment.EndOffset)
	}
	return text + fmt.Sprintf(" lost %d", len(s.losses))
}

func TestChoiceOfSegments(t *testing.T) {
	for name, c := range map[string]struct {
		uploads [][]int64
		want    string
	}{
		"overlapping leaders":   {[][]int64{{0, 4, 0, 0}, {0, 4, 0, 0}, {3, 7, 0, 0, 1, 6}, {5, 5, 0, 0}}, "[0,8) 0-4 3-7 lost 0"},
		"an unclean election":   {[][]int64{{0, 4, 0, 0}, {5, 20, 0, 0}, {3, 6, 0, 0, 1, 3}}, "[0,7) 0-4 3-6 lost 0"},
		"deleted records":       {[][]int64{{0, 1, 0, 0}, {4, 7, 0, 0}, {8, 9, 0, 6}}, "[6,10) 4-7 8-9 lost 0"},
		"expired segments":      {[][]int64{{4, 7, 0, 0}}, "[4,8) 4-7 lost 0"},
		"a gap":                 {[][]int64{{0, 1, 0, 0}, {4, 7, 0, 0}}, "[0,8) 0-1 4-7 lost 1"},
		"batches across a read": {[][]int64{{198, 201, 0, 0}}, "[198,202) 198-201 lost 0"},
	} {
		for _, kind := range []layout.Kind{archive.Aiven, archive.Local} {
			r := newRig(t, kind)
			for _, u := range c.uploads {
				r.upload(u[0], u[1], u[2:]...)
			}
			if got := r.chosen(); got != c.want {
				t.Errorf("%s in layout %d: %s, want %s", name, kind, got, c.want)
			}
		}
	}
}

func TestDamagedLastSegmentNeedsConsent(t *testing.T) {
	for suffix, kind := range map[string]layout.Kind{".rsm-manifest": archive.Aiven, ".indexes": archive.Aiven, ".snapshot": archive.Local, ".log": archive.Local} {
		r := newRig(t, kind)
		r.upload(0, 1, 0, 0)
		stem, _ := kind.Stem(r.upload(2, 3, 0, 0))
		r.objects.Put(t.Context(), stem+suffix, strings.NewReader("garbage"))
		if got := r.chosen(); got != "[0,2) 0-1 lost 1" {
			t.Errorf("%s: %s", suffix, got)
		}
		r.expect("--allow-gaps")
		r.AllowGaps = true
		r.expect("Nothing was changed.")
		r.Yes = true
		r.expect("is ready")
	}
}

func TestRecreatedTopicNeedsAChoice(t *testing.T) {
	r := newRig(t, archive.Aiven)
	r.expect("no complete segment")
	r.upload(0, 1, 0, 0)
	r.partition.TopicID = uuid.Random(r.random)
	r.upload(0, 5, 0, 0)
	r.expect("two topics named t")
	r.Exclude = []string{"typo"}
	r.expect("no topic with the name or id typo")
	r.Exclude = []string{r.partition.TopicID.String()}
	r.expect("is ready")
}

// busy uploads a segment after each listing.
type busy struct {
	store.Store
	upload func()
}

func (b busy) List(ctx context.Context, prefix string, visit func(store.Object) error) error {
	defer b.upload()
	return b.Store.List(ctx, prefix, visit)
}

func TestRunningClusterIsNoticed(t *testing.T) {
	r := newRig(t, archive.Aiven)
	r.upload(0, 1, 0, 0)
	r.Now = time.Unix(1001, 0)
	r.expect("may still run")
	r.Force, r.Archive = true, archive.New(busy{r.objects, func() { r.upload(2, 3, 0, 0) }}, archive.Options{})
	r.expect("the store changed")
	r.Force, r.Rehearse = false, true
	r.expect("This is a rehearsal")
}

func contents(t *testing.T, fsys vfs.FS, dir string) (text string) {
	entries, err := fsys.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		if path := filepath.Join(dir, e.Name()); e.Type()&fs.ModeDir != 0 {
			text += contents(t, fsys, path)
		} else if e.Name() != ".lock" {
			data, _ := vfs.ReadFile(fsys, path)
			text += fmt.Sprintf("%s %x\n", path, data)
		}
	}
	return text
}

// After a power cut at any step, the node is untouched, complete or unable to start, and a second run completes it.
func TestPowerCut(t *testing.T) {
	r := newRig(t, archive.Aiven)
	r.upload(0, 1, 0, 0)
	untouched := contents(t, r.FS, "/data")
	r.expect("is ready")
	complete := contents(t, r.FS, "/data")
	for step, finished := 0, false; !finished; step++ {
		disk := r.format()
		r.FS = errfs.Wrap(disk, errfs.Rule{Op: errfs.Any, Skip: step, Err: syscall.EIO})
		_, err := r.run()
		finished, r.FS = err == nil, disk.Crash(rng.New(uint64(step)))
		if got := contents(t, r.FS, "/data"); got == complete {
			continue
		} else if finished || got != untouched && strings.Contains(got, "/meta.properties ") {
			t.Fatalf("after step %d the node can start with:\n%s", step, got)
		}
		r.expect("is ready")
		if got := contents(t, r.FS, "/data"); got != complete {
			t.Fatalf("after step %d:\n%s\nwant:\n%s", step, got, complete)
		}
	}
}

func (r *rig) configure(text string) {
	report := config.Host{}.Check(config.Input{Text: []byte(text)})
	must(r.T, report.Err())
	r.Static, r.Node = report.Static, report.Node
}

func TestMajorityOfEmptyReplicasMustNotElect(t *testing.T) {
	r := newRig(t, archive.Aiven)
	r.upload(0, 1, 0, 0)
	r.configure(properties + "\nweir.unclean.recovery.timeout.ms=1000")
	r.Replicas = []int32{1, 2, 3}
	r.expect("an empty replica would lead")
	r.Replicas = []int32{1, 2}
	r.expect("is ready")
}

func TestRepeatedRestoreKeepsTheLogsOfAnotherCluster(t *testing.T) {
	r := newRig(t, archive.Aiven)
	r.upload(0, 1, 0, 0)
	must(t, r.FS.Rename("/data/"+checkpoint.MetaFile, "/data/"+parkedMeta))
	must(t, format.Format(format.Options{FS: r.FS, Rand: rng.New(3), ClusterID: "5L6g3nShT-eMCtK--X86sw", NodeID: 1,
		LogDirs: []string{"/old"}, Quorum: format.Quorum{Static: true}}))
	must(t, r.FS.MkdirAll("/old/orders-0", 0o755))
	r.configure(strings.Replace(properties, "log.dirs=/data", "log.dirs=/data,/old", 1))
	r.expect("different clusters")
	_, err := r.FS.Stat("/old/orders-0")
	must(t, err)
}

func TestRestoreWaitsForTheLeaseOfAnIdleCluster(t *testing.T) {
	other := tier.Partition{Topic: "other", TopicID: uuid.UUID{9}}
	lease := func(r *rig, cluster string, topics ...uuid.UUID) {
		must(r.T, r.Archive.PutLease(r.Context(), archive.Lease{Cluster: cluster, Topics: topics}))
	}
	for name, c := range map[string]struct {
		prepare func(*rig)
		want    string
		wait    time.Duration
	}{
		"dead":      {func(*rig) { time.Sleep(time.Minute) }, "is ready", archive.LeaseTerm - time.Minute},
		"forced":    {func(r *rig) { r.Force = true }, "is ready", 0},
		"neighbour": {func(r *rig) { time.Sleep(archive.LeaseTerm); lease(r, "neighbour", other.TopicID) }, "is ready", 0},
		"busy":      {func(r *rig) { r.Topics, r.partition = []string{"t"}, other; r.upload(0, 1, 0, 0) }, "the last upload", 0},
		"alive": {func(r *rig) {
			time.AfterFunc(time.Minute-time.Second, func() { lease(r, "idle", r.partition.TopicID) })
		}, `cluster "idle" renewed its lease`, time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, bucket := newRig(t, archive.Aiven), memfs.New()
			bucket.SetNow(time.Now)
			r.Archive = archive.New(store.NewDirectory(bucket, "/"), archive.Options{})
			r.upload(0, 1, 0, 0)
			time.Sleep(time.Hour)
			lease(r, "idle", r.partition.TopicID, other.TopicID)
			c.prepare(r)
			r.Now = time.Now()
			if r.expect(c.want); time.Since(r.Now) != c.wait {
				t.Errorf("%s: waited for %v", name, time.Since(r.Now))
			}
		})
	}
}

func TestLostObjectAtEitherEndNeedsConsent(t *testing.T) {
	for kind, index := range map[layout.Kind]string{archive.Aiven: ".indexes", archive.Local: ".timeindex"} {
		r := newRig(t, kind)
		first, _ := kind.Stem(r.upload(0, 1, 0, 0))
		r.upload(2, 3, 0, 0)
		last, _ := kind.Stem(r.upload(4, 5, 0, 0))
		must(t, r.objects.Delete(t.Context(), first+".log"))
		must(t, r.objects.Delete(t.Context(), last+index))
		if got := r.chosen(); got != "[2,4) 2-3 lost 2" {
			t.Errorf("layout %d: %s", kind, got)
		}
		r.expect("--allow-gaps")
	}
}

func TestRetentionDuringARehearsalIsNoDamage(t *testing.T) {
	r := newRig(t, archive.Aiven)
	oldest := r.upload(0, 1, 0, 0)
	r.upload(2, 3, 0, 0)
	r.Rehearse, r.Archive = true, archive.New(busy{r.objects, func() { must(t, r.Archive.Delete(t.Context(), oldest)) }}, archive.Options{})
	r.expect("is ready")
}

func TestTwoHistoriesNeedAChoice(t *testing.T) {
	for name, uploads := range map[string][2][][]int64{
		"a trial restore":       {{{2, 2, 0, 0, 10_001, 2}}, {{2, 3, 0, 0}, {4, 5, 0, 0}}},
		"an unclean election":   {{{2, 9, 0, 0}}, {{2, 3, 0, 0, 1, 2}}},
		"a backup":              {{{2, 3, 0, 0}, {4, 5, 0, 0}, {6, 7, 0, 0}}, {{2, 3, 0, 0}, {4, 5, 0, 0}, {6, 7, 0, 0}}},
		"other segment borders": {{{2, 4, 0, 0}, {5, 6, 0, 0}}, {{2, 3, 0, 0}, {4, 7, 0, 0}, {8, 9, 0, 0}}},
		"a longer old history":  {{{2, 3, 0, 0}, {4, 7, 0, 0}, {8, 9, 0, 0}}, {{2, 4, 0, 0}, {5, 6, 0, 0}}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, archive.Aiven)
			shared := r.upload(0, 1, 0, 0).ID.String()
			want := [2][]string{{shared}, {shared}}
			for i := range uploads {
				r.key = []byte{byte(i)}
				for _, u := range uploads[i] {
					want[i] = append(want[i], r.upload(u[0], u[1], u[2:]...).ID.String())
				}
			}
			r.expect("several histories")
			r.Histories = []string{"typo"}
			r.expect("no history has the id typo")
			for choice, ids := range map[string][]string{want[0][len(want[0])-1]: want[0], "newest": want[1]} {
				r.Histories = []string{choice}
				p := r.survey().topics[0].partitions[1]
				if len(p.histories) != 2 || !slices.EqualFunc(p.segments, ids, func(s *tier.Segment, id string) bool { return s.ID.String() == id }) {
					t.Errorf("%s of %d histories has other segments: %s", choice, len(p.histories), r.chosen())
				}
			}
			r.expect("is ready")
		})
	}
}

func TestRepeatedAndExpiredSegmentsAreOneHistory(t *testing.T) {
	r := newRig(t, archive.Aiven)
	for _, u := range [][]int64{{0, 1, 0, 0}, {2, 5, 0, 0}, {2, 5, 0, 0}, {4, 7, 0, 2, 1, 7}, {6, 6, 0, 0}} {
		r.upload(u[0], u[1], u[2:]...)
	}
	r.expect("is ready")
}

func TestRestoredClusterDoesNotHideLaterUploadsOfItsOriginal(t *testing.T) {
	r := newRig(t, archive.Aiven)
	r.upload(0, 1, 0, 0)
	r.upload(8, 9, epochGap, 8)
	r.expect("is ready")
	r.format()
	r.upload(2, 3, 0, 0)
	r.expect("several histories")
}

func TestRehearsalNeedsANewClusterID(t *testing.T) {
	r := newRig(t, archive.Aiven)
	r.upload(0, 1, 0, 0)
	must(t, r.Archive.PutLease(t.Context(), archive.Lease{Cluster: "4L6g3nShT-eMCtK--X86sw", Topics: []uuid.UUID{r.partition.TopicID}}))
	r.Rehearse = true
	r.expect("a new cluster id")
}
