package restore

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// backupRig is a node and a backup, whose point is committed by the first run.
type backupRig struct {
	*rig
	flags      Backup
	bucket     *memfs.FS
	repository *backup.Repository
	writer     *backup.Writer
	point      backup.Point
	lacksYes   bool
}

func newBackupRig(t *testing.T) *backupRig {
	r := &backupRig{rig: newRig(t, archive.Aiven), bucket: memfs.New()}
	r.flags = Backup{URL: "/my backup", File: "node.properties", Point: 1}
	r.repository = backup.New(backup.Options{Store: store.NewDirectory(r.bucket, "/"), Clock: clock.System{}})
	r.point.Time = time.Unix(8000, 0)
	var err error
	r.writer, err = r.repository.Begin(t.Context(), "old")
	must(t, err)
	r.writer.SealBytes = 1
	return r
}

// addTopic adds a topic of one partition. The result is valid until the next call.
func (r *backupRig) addTopic(name string, start int64, chunks ...[]byte) *backup.Topic {
	topic := backup.Topic{Name: name, ID: uuid.Random(r.random), Replicas: 3}
	log := r.writer.Restart(backup.Log{}, start)
	for _, chunk := range chunks {
		var err error
		log, err = r.writer.Append(r.Context(), &topic, log, chunk, 0)
		must(r.T, err)
	}
	topic.Logs = []backup.Log{log}
	r.point.Topics = append(r.point.Topics, topic)
	return &r.point.Topics[len(r.point.Topics)-1]
}

type testBatch struct {
	base, producerID int64 // a batch with a producer is transactional
	count, size      int
	epoch            int32
}

func encode(batches ...testBatch) []byte {
	var entries []byte
	for _, b := range batches {
		o := batch.NewOptions()
		o.BaseOffset = b.base
		o.LeaderEpoch = b.epoch
		if b.producerID > 0 {
			o.Transactional = true
			o.ProducerID = b.producerID
			o.ProducerEpoch = 0
			o.BaseSequence = 0
		}
		builder := batch.NewBuilder(o)
		for range cmp.Or(b.count, 1) {
			builder.Append(5000, nil, make([]byte, b.size), nil)
		}
		entries = append(entries, builder.Build()...)
	}
	return entries
}

func (r *backupRig) run() (string, error) {
	if r.point.Number == 0 {
		must(r.T, r.writer.Commit(r.Context(), &r.point))
	}
	var out strings.Builder
	env := &short.Session{Env: &cli.Env{Name: "weir restore", Stdout: &out, Stderr: &out}, Yes: !r.lacksYes}
	err := (&rebuild{Options: r.Options, flags: r.flags, env: env, repository: r.repository}).run(r.Context())
	return out.String(), err
}

func (r *backupRig) expect(wanted ...string) {
	r.Helper()
	out, err := r.run()
	for _, want := range wanted {
		if !strings.Contains(out+fmt.Sprint(err), want) {
			r.Fatalf("want %q, got %v after:\n%s", want, err, out)
		}
	}
}

func (r *backupRig) readImage() *image.Image {
	stored, err := metalog.Inspect(r.FS, "/data", uuid.Zero)
	must(r.T, err)
	return stored.Image
}

// restoreAfresh returns the plan of a newly formatted node.
func (r *backupRig) restoreAfresh() image.Origin {
	r.Helper()
	r.format()
	r.expect("is ready")
	plan, err := format.ReadPlan(r.FS, "/data")
	must(r.T, err)
	return plan
}

// openLog opens partition 0 as the first start would, and fails if the audit finds anything.
func (r *backupRig) openLog(topic string) *storage.Log {
	r.Helper()
	read := func(file string) int64 {
		offsets, err := checkpoint.ReadOffsets(r.FS, filepath.Join("/data", file))
		must(r.T, err)
		return offsets[checkpoint.TopicPartition{Topic: topic}]
	}
	settings, err := config.NewEffective(r.Static, nil, nil).Topic(nil)
	must(r.T, err)
	described, _ := r.readImage().Topic(topic)
	log, err := storage.Open(storage.Options{
		FS: r.FS, Dir: "/data/" + topic + "-0", Topic: topic, TopicID: described.ID, Config: settings,
		Clock: clock.System{}, Evidence: storage.Evidence{
			HadCleanShutdown: true, LogStart: read(checkpoint.LogStartFile),
			RecoveryPoint: read(checkpoint.RecoveryPointFile), HighWatermark: read(checkpoint.HighWatermarkFile),
		},
	})
	must(r.T, err)
	r.Cleanup(log.Abandon)
	log.Start(settings, nil)
	state, _ := described.Partition(0)
	last, _ := log.LatestEpoch()
	if findings := log.Audit(state.LeaderEpoch).Findings; len(findings) > 0 || last >= state.LeaderEpoch {
		r.Errorf("%s has the findings %v, and epoch %d of %d", topic, findings, last, state.LeaderEpoch)
	}
	return log
}

func TestBackupLogs(t *testing.T) {
	const far = 5_000_000_000
	legacy, err := batch.DownConvert(nil, encode(testBatch{count: 3}), 1, new(batch.Buffers))
	must(t, err)
	for name, c := range map[string]struct {
		start, end int64
		segments   int
		entries    []byte
	}{
		"empty":       {start: 7, end: 7, segments: 1},
		"below-start": {start: 7, end: 10, segments: 1, entries: encode(testBatch{base: 5, count: 5})},
		"sparse":      {end: far + 1, segments: 2, entries: encode(testBatch{base: 3}, testBatch{base: far})},
		"far-first":   {end: far + 1, segments: 2, entries: encode(testBatch{base: far})},
		"old-format":  {end: 4, segments: 1, entries: append(legacy, encode(testBatch{base: 3})...)},
		"open":        {end: 2, segments: 1, entries: encode(testBatch{producerID: 9})},
		"large":       {end: 2, segments: 2, entries: encode(testBatch{size: 6e5}, testBatch{base: 1, size: 6e5})},
	} {
		t.Run(name, func(t *testing.T) {
			r := newBackupRig(t)
			r.addTopic("t", c.start, c.entries).Configs = map[string]string{"segment.bytes": "1048576"}
			r.expect("is ready")
			log := r.openLog("t")
			log.SetHighWatermark(log.LogEnd())
			if got := log.Offsets(); got.LogStart != c.start || got.LogEnd != c.end || got.LastStable != c.end {
				t.Errorf("the offsets are %+v", got)
			}
			segments := r.readSegments("/data/t-0")
			if len(segments) != c.segments || !strings.HasPrefix(strings.Join(segments, ""), string(c.entries)) {
				t.Errorf("want the backup's bytes in %d segments, got %d", c.segments, len(segments))
			}
		})
	}
}

func (r *backupRig) readSegments(dir string) []string {
	entries, err := r.FS.ReadDir(dir)
	must(r.T, err)
	var segments []string
	for _, e := range entries {
		if filepath.Ext(e.Name()) == ".log" {
			data, err := vfs.ReadFile(r.FS, filepath.Join(dir, e.Name()))
			must(r.T, err)
			segments = append(segments, string(data))
		}
	}
	return segments
}

func TestBackupOrdersForeignLeaderEpochs(t *testing.T) {
	r := newBackupRig(t)
	r.addTopic("t", 0, encode(testBatch{epoch: -1}, testBatch{base: 1, epoch: 5}, testBatch{base: 2, epoch: 2},
		testBatch{base: 3, epoch: math.MaxInt32}))
	r.expect("is ready")
	log := r.openLog("t")
	for offset, want := range []int32{0, 5, 5, maxCopiedEpoch} {
		if got, _ := log.EpochAt(int64(offset)); got != want {
			t.Errorf("offset %d has epoch %d, want %d", offset, got, want)
		}
	}
}

func TestBackupPowerCut(t *testing.T) {
	r := newBackupRig(t)
	r.configure(strings.Replace(properties, "/data", "/data,/more", 1) + "\noffsets.topic.num.partitions=1")
	r.addTopic("t", 1, encode(testBatch{count: 2}), encode(testBatch{base: 5e9, producerID: 9}))
	r.point.Groups = []backup.Group{{ID: "g", Offsets: []backup.Offset{{Topic: "t", Offset: 1}}}}
	r.format()
	untouched := contents(t, r.FS, "/")
	r.expect("is ready")
	complete := contents(t, r.FS, "/")
	if !strings.Contains(complete, "/data/t-0/") || !strings.Contains(complete, "/more/__consumer_offsets-0/") {
		t.Fatalf("the logs are not spread:\n%s", complete)
	}
	for step, finished := 0, false; !finished; step++ {
		disk := r.format()
		r.FS = errfs.Wrap(disk, errfs.Rule{Op: errfs.Any, Skip: step, Err: syscall.EIO})
		_, err := r.run()
		finished = err == nil
		r.FS = disk.Crash(rng.New(uint64(step)))
		got := contents(t, r.FS, "/")
		if got == complete {
			continue
		}
		if finished || got != untouched && strings.Contains(got, "/data/meta.properties ") {
			t.Fatalf("after step %d the node can start with:\n%s\nwant:\n%s", step, got, complete)
		}
		r.expect("is ready")
		if got := contents(t, r.FS, "/"); got != complete {
			t.Fatalf("after step %d:\n%s\nwant:\n%s", step, got, complete)
		}
	}
}

func TestBackupDamage(t *testing.T) {
	r := newBackupRig(t)
	topic := r.addTopic("t", 0, encode(testBatch{}), encode(testBatch{base: 1, count: 4}), encode(testBatch{base: 5}))
	r.flags.Brokers = []string{"1", "2"}
	whole := r.restoreAfresh()
	r.AllowGaps = true
	if r.restoreAfresh() != whole {
		t.Error("--allow-gaps changes the plan of an intact backup")
	}
	key := fmt.Sprintf("logs/t/0.1.0.%s/0000000001.chunk", topic.ID)
	must(t, r.bucket.Remove("/"+key))
	if r.restoreAfresh() == whole {
		t.Error("replicas with and without the gap have the same plan")
	}
	for _, brokers := range [][]string{nil, {"1", "2"}} {
		r.format()
		r.flags.Brokers = brokers
		r.AllowGaps = false
		r.expect(key+" is missing", "offsets 1 to 4 of t-0", "add --allow-gaps")
		_, err := r.FS.Stat("/data/" + parkedMeta)
		must(t, err)
		r.AllowGaps = true
		r.expect(key+" is missing", "is ready")
		if end := r.openLog("t").LogEnd(); end != 6 {
			t.Errorf("the log ends at %d", end)
		}
	}
}

func TestBackupPlans(t *testing.T) {
	r := newBackupRig(t)
	oldID := r.addTopic("t", 0).ID
	r.addTopic("u", 0)
	r.addTopic(config.RegistryTopic, 0)
	r.flags.Brokers = []string{"1", "2"}
	all := r.restoreAfresh()
	r.flags.Brokers = []string{"2", "1"}
	r.Now = r.Now.Add(time.Hour)
	if r.restoreAfresh() != all {
		t.Error("the plan depends on the time, or on the order of the brokers")
	}
	r.Topics = []string{"t"}
	own := r.restoreAfresh()
	img := r.readImage()
	if topic, _ := img.Topic("t"); topic.ID == oldID || img.NumTopics() != 2 {
		t.Errorf("want t with a new id, and the schemas, got %d topics", img.NumTopics())
	}
	must(t, format.CheckPlan(img, 2, own))
	must(t, format.CheckPlan(img, 3, ""))
	must(t, format.CheckPlan(image.New(), 2, ""))
	for want, err := range map[string]error{
		"but the controllers with": format.CheckPlan(img, 2, all),
		"this broker was not":      format.CheckPlan(img, 2, ""),
		"its controllers were not": format.CheckPlan(image.New(), 2, own),
	} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestBackupRefusals(t *testing.T) {
	r := newBackupRig(t)
	r.addTopic("t", 0, encode(testBatch{size: 1 << 20}))
	r.point.Groups = []backup.Group{{ID: "g", Offsets: []backup.Offset{{Topic: "t"}}}}
	r.point.Faults = []string{"t-0 had no leader"}
	r.flags.Point = 0
	untouched := contents(t, r.FS, "/")
	for brokers, want := range map[string]string{
		"1":       "point 1 is incomplete",
		"1,2":     "--point is missing",
		"1,1":     "is repeated",
		"1,-2":    "neither ID nor",
		"2,3":     "does not name this broker",
		"1:a,2":   "to all brokers or to none",
		"1:a,2:b": "broker.rack is",
	} {
		r.flags.Brokers = strings.Split(brokers, ",")
		r.expect(want)
	}
	r.flags.Brokers = []string{"1", "2"}
	r.Execute = false
	r.expect("weir restore --from '/my backup' --point 1 -c node.properties --brokers 1,2 " +
		"--override offsets.topic.num.partitions=50 --execute")
	if contents(t, r.FS, "/") != untouched {
		t.Error("the node was changed")
	}
	r.flags.Point = 1
	r.Execute = true
	r.AllowGaps = true
	r.format().SetCapacity(1 << 20)
	r.expect("nothing was changed", "too little free space")
	_, err := r.FS.Stat("/data/" + checkpoint.MetaFile)
	must(t, err)
	r.Execute = false
	r.expect("would refuse", "too little free space")
	r.FS = memfs.New()
	if out, err := r.run(); err != nil || strings.Contains(out, "would refuse") {
		t.Errorf("the preview of an unformatted node: %v after:\n%s", err, out)
	}
}

func TestARepeatedRebuildKeepsItsFinishedLogs(t *testing.T) {
	r := newBackupRig(t)
	chunks := map[string]string{}
	for name, size := range map[string]int{"done": 2 << 20, "failed": 1, "shortened": 1} {
		id := r.addTopic(name, 0, encode(testBatch{size: size})).ID
		chunks[name] = fmt.Sprintf("/logs/%s/0.1.0.%s/0000000000.chunk", name, id)
	}
	r.expect("is ready")
	complete := contents(t, r.FS, "/")
	r.format().SetCapacity(3 << 20)
	must(t, r.bucket.Rename(chunks["failed"], "/hidden"))
	r.expect("is unfinished")

	r.Exclude = []string{"shortened"}
	if out, _ := r.run(); strings.Contains(out, "Keeping") {
		t.Errorf("the logs of another plan are kept:\n%s", out)
	}
	r.Exclude = nil
	r.expect("is unfinished")

	must(t, r.bucket.Rename("/hidden", chunks["failed"]))
	must(t, r.bucket.Remove(chunks["done"]))
	must(t, r.FS.Remove("/data/shortened-0/00000000000000000000.log"))
	r.expect("Keeping 1 partition", "is ready")
	if got := contents(t, r.FS, "/"); got != complete {
		t.Errorf("got:\n%.9000s\nwant:\n%.9000s", got, complete)
	}
}

func TestARebuildIsCutAndPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBackupRig(t)
		r.addTopic("t", 0, encode(testBatch{size: 5000}))
		r.flags.BytesPerSecond = 1000
		began := time.Now()
		whole := r.restoreAfresh()
		if took := time.Since(began).Round(time.Second); took != 5*time.Second {
			t.Errorf("5 kB took %s", took)
		}
		r.flags.Until = time.UnixMilli(5000)
		if r.restoreAfresh() == whole || r.openLog("t").LogEnd() != 0 {
			t.Error("the cut changes neither the plan nor the log")
		}
	})
}

// twoVolumes puts /more on a device of its own.
type twoVolumes struct{ vfs.FS }

type onOtherDevice struct{ fs.FileInfo }

func (onOtherDevice) Sys() any { return &syscall.Stat_t{Dev: 2} }

func (v twoVolumes) Stat(name string) (fs.FileInfo, error) {
	info, err := v.FS.Stat(name)
	if name == "/more" {
		info = onOtherDevice{info}
	}
	return info, err
}

func TestBackupCountsEachVolumeOnce(t *testing.T) {
	r := newBackupRig(t)
	r.configure(strings.Replace(properties, "/data", "/data,/more", 1))
	r.format().SetCapacity(3 << 20)
	part := &newPartition{topic: &newTopic{}}
	part.log.TotalBytes = 2 << 20
	dirs, err := measureDirs(r.FS, r.Node.LogDirs)
	must(t, err)
	if _, err := chooseDirs(dirs, []*newPartition{part, part}, nil); err == nil {
		t.Error("4 MiB fit into a volume of 3 MiB")
	}
	dirs, err = measureDirs(twoVolumes{r.FS}, r.Node.LogDirs)
	must(t, err)
	_, err = chooseDirs(dirs, []*newPartition{part, part}, nil)
	must(t, err)
}

func TestBackupSettings(t *testing.T) {
	r := newBackupRig(t)
	r.configure(properties + "\nlog.cleanup.policy=compact")
	topic := r.addTopic("t", 0)
	topic.Configs = map[string]string{"vendor.key": "1", config.TieredKey: "true", keyMinISR: "2", "retention.ms": "5"}
	topic.Inherited = map[string]string{"max.message.bytes": "5000000", "delete.retention.ms": "7", "segment.ms": "9"}
	for key, value := range map[string]string{
		"log.cleaner.delete.retention.ms": "7", keyMinISR: "2", config.KeyMinRacks: "2", "vendor.tier": "x",
		"metric.reporters": "a.B", "listener.name.x.ssl.keystore.location": "/k", config.KeyAdoptedExport: "old",
		image.ProtectionPrefix + "topic.t": "true",
		"weir.topic.rule.min.replicas":     "3", "weir.topic.rule.max.partitions": "9",
	} {
		setting := backup.Setting{ResourceType: image.ResourceBroker, Key: key, Value: value}
		r.point.Settings = append(r.point.Settings, setting)
	}
	r.expect("is ready", "vendor.key", config.TieredKey, config.KeyMinRacks, "vendor.tier", "metric.reporters",
		"keystore.location", "limits the replicas to 1")
	plan := r.restoreAfresh()
	if r.readImage().Protections().Len() != 1 {
		t.Error("the snapshot lacks the protection")
	}
	for resource, want := range map[image.Resource]map[string]string{
		clusterResource(): {
			"log.cleaner.delete.retention.ms": "7", keyMinISR: "1", config.KeyAdoptedExport: string(plan),
			"weir.topic.rule.max.partitions": "9",
		},
		{Type: image.ResourceTopic, Name: "t"}: {
			"cleanup.policy": "delete", "max.message.bytes": "5000000", keyMinISR: "1",
			"retention.ms": "-1", "retention.bytes": "-1",
		},
	} {
		if got := r.readImage().Configs(resource.Type, resource.Name); !maps.Equal(got, want) {
			t.Errorf("%v has %v, want %v", resource, got, want)
		}
	}
}

func TestBackupAccess(t *testing.T) {
	r := newBackupRig(t)
	r.addTopic("t", 0, encode(testBatch{producerID: 3e9}))
	r.point.ACLs = []backup.ACL{
		{ResourceType: 2, Resource: "t", PatternType: 3, Principal: "User:app", Host: "*", Operation: 3, Permission: 3},
	}
	r.point.Quotas = []backup.Quota{
		{Entity: map[string]*string{"user": nil}, Values: map[string]float64{"producer_byte_rate": 9}},
	}
	r.point.Users = []backup.User{{Name: "admin", Mechanism: 2}, {Name: "app", Mechanism: 2}}
	r.FS = memfs.New()
	must(t, format.Format(format.Options{
		FS: r.FS, Rand: rng.New(2), ClusterID: "4L6g3nShT-eMCtK--X86sw", NodeID: 1, LogDirs: r.Node.LogDirs,
		Quorum: format.Quorum{Static: true}, Scram: []records.UserScramCredentialRecord{{Name: "admin", Mechanism: 1}},
	}))
	r.expect("is ready", "ignores the ACLs")
	var got []string
	for v := range r.readImage().Records {
		switch record := v.Record.(type) {
		case *records.UserScramCredentialRecord:
			got = append(got, fmt.Sprint(record.Name, record.Mechanism))
		case *records.ClientQuotaRecord:
			got = append(got, fmt.Sprint(record.Key, record.Value))
		case *records.AccessControlEntryRecord:
			got = append(got, record.Principal)
		case *records.ProducerIdsRecord:
			got = append(got, fmt.Sprint(record.NextProducerID))
		}
	}
	slices.Sort(got)
	if want := []string{"4000000000", "User:app", "admin1", "app2", "producer_byte_rate9"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestARebuildNeedsConsentAfterAWarning(t *testing.T) {
	r := newBackupRig(t)
	r.addTopic("t", 0).LacksConfigs = true
	r.lacksYes = true
	r.expect("Warning: the point lacks the configs", "Nothing was changed")
	r.lacksYes = false
	r.expect("is ready")
}
