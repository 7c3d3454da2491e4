package bench

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/capture"
	"weir/internal/addon/mirror/source"
	"weir/internal/addon/mirror/source/connect"
	objectstore "weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
	"weir/test/harness/testnode"
)

const (
	agedPartitions = 20
	// keptPoints is what --every 5m --keep 7d leaves.
	keptPoints    = 2016
	bucketLatency = 20 * time.Millisecond
)

// TestBackupAge is `make bench-backup-age`. It compares restores after many runs with those after one.
func TestBackupAge(t *testing.T) {
	if !*backupFlag {
		t.Skip("needs an idle machine: make bench-backup-age")
	}
	b := backupBench{Bench: &Bench{T: t, options: options{short: *smallFlag}, side: weirSide, workload: "backup"}}
	b.startNode()
	b.source = b.topic(agedPartitions, 1)
	runs := amount(b.Bench, 10_000, 255)
	aged := b.ageBackup(runs)
	fresh := newMemoryBucket()
	size := b.addPoint(fresh).Bytes
	multiple := float64(aged.chunkBytes) / float64(fresh.chunkBytes)
	fmt.Printf("%d runs wrote %.1f times the bytes of one, for %.1f MB of records, and %.1f MB of points.\n",
		runs, multiple, float64(size)/1e6, float64(aged.pointBytes)/1e6)
	if multiple > 8 {
		t.Error("want at most 8 times the bytes")
	}
	b.compareRestores("Offline restore", aged, fresh, b.restoreOffline)
	b.compareRestores("Restore into a running node", aged, fresh, b.restoreRunning)

	b.drop(b.source)
	b.addPoint(fresh)
	for range runs / 10 {
		b.addPoint(aged)
	}
	b.compareRestores("Restore of a topic that was deleted long ago", aged, fresh, b.restoreRunning)
}

// ageBackup adds a record of 1 kB to each partition before each run.
func (b *backupBench) ageBackup(runs int) *memoryBucket {
	client, err := kgo.NewClient(kgo.SeedBrokers(b.System.Bootstrap()...), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	b.check(err)
	defer client.Close()
	bucket := newMemoryBucket()
	var times []time.Time
	for run := 1; run <= runs; run++ {
		var records []*kgo.Record
		for p := range int32(agedPartitions) {
			records = append(records, &kgo.Record{Topic: b.source.name, Partition: p, Value: make([]byte, 1000)})
		}
		b.check(client.ProduceSync(b.Context(), records...).FirstErr())
		b.records += agedPartitions
		point := b.addPoint(bucket)
		times = append(times, point.Time)
		if run > keptPoints && run%(keptPoints/10) == 0 {
			rule := backup.Retention{Keep: point.Time.Sub(times[run-keptPoints])}
			_, err := bucket.repository.Expire(b.Context(), point, rule)
			b.check(err)
		}
	}
	return bucket
}

func (b *backupBench) addPoint(bucket *memoryBucket) *backup.Point {
	dial, err := connect.NewDialer(nil, connect.Options{Clock: clock.System{}, Logger: slog.Default()})
	b.check(err)
	cluster := source.New(source.Options{
		Bootstrap: b.System.Bootstrap(), Dial: dial, Timeout: testnode.Patience, Clock: clock.System{},
	})
	defer cluster.Close()
	o := capture.Options{Client: cluster, Repository: bucket.repository, Clock: clock.System{}}
	result, err := capture.Run(b.Context(), o)
	b.check(err)
	return result.Point
}

func (b *backupBench) compareRestores(name string, aged, fresh *memoryBucket, restore func() commandCost) {
	b.Setenv("AWS_ACCESS_KEY_ID", "bench")
	b.Setenv("AWS_SECRET_ACCESS_KEY", "bench")
	seconds := map[*memoryBucket][]float64{}
	for range amount(b.Bench, 3, 1) {
		for _, bucket := range []*memoryBucket{aged, fresh} {
			server := httptest.NewServer(bucket)
			bucket.requests.Store(0)
			b.dir = "s3://bucket?region=r&path-style=true&endpoint=" + server.URL
			seconds[bucket] = append(seconds[bucket], restore().seconds)
			server.Close()
		}
	}
	ratio := median(seconds[aged]) / median(seconds[fresh])
	fmt.Printf("%s: %.2f s and %d requests, against %.2f s and %d after one run: %.1f times as long.\n",
		name, median(seconds[aged]), aged.requests.Load(), median(seconds[fresh]), fresh.requests.Load(), ratio)
	if ratio > 3 && !b.short {
		b.Error("want at most 3 times as long")
	}
}

// memoryBucket is a store that runs write directly, and that commands read through S3's API, with a delay.
type memoryBucket struct {
	objectstore.Store // runs without a lease need none of its other methods
	repository        *backup.Repository
	requests          atomic.Int64

	mu                     sync.Mutex
	folders                map[string]map[string][]byte
	chunkBytes, pointBytes int64
}

func newMemoryBucket() *memoryBucket {
	m := &memoryBucket{folders: map[string]map[string][]byte{}}
	m.repository = backup.New(backup.Options{Store: m, Clock: clock.System{}})
	return m
}

func (m *memoryBucket) Create(_ context.Context, key string, data []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	folder := path.Dir(key)
	if m.folders[folder] == nil {
		m.folders[folder] = map[string][]byte{}
	}
	if m.folders[folder][key] != nil {
		return objectstore.ErrExists
	}
	m.folders[folder][key] = slices.Clone(data)
	if folder == "points" {
		m.pointBytes += int64(len(data))
	} else {
		m.chunkBytes += int64(len(data))
	}
	return nil
}

func (m *memoryBucket) find(key string) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.folders[path.Dir(key)][key]
}

func (m *memoryBucket) Get(_ context.Context, key string, offset, length int64, buf []byte) ([]byte, error) {
	data := m.find(key)
	if data == nil {
		return nil, objectstore.ErrNotFound
	}
	return append(buf[:0], data[offset:min(offset+length, int64(len(data)))]...), nil
}

func (m *memoryBucket) Delete(_ context.Context, key string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.folders[path.Dir(key)], key)
	return nil
}

// listKeys takes a prefix that is empty or ends with a slash.
func (m *memoryBucket) listKeys(prefix string) (keys []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for folder, objects := range m.folders {
		if strings.HasPrefix(folder+"/", prefix) {
			keys = slices.AppendSeq(keys, maps.Keys(objects))
		}
	}
	return keys
}

func (m *memoryBucket) List(_ context.Context, prefix string, visit func(objectstore.Object) error) error {
	for _, key := range m.listKeys(prefix) {
		if err := visit(objectstore.Object{Key: key}); err != nil {
			return err
		}
	}
	return nil
}

func (m *memoryBucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.requests.Add(1)
	clock.Sleep(r.Context(), clock.System{}, bucketLatency)
	query := r.URL.Query()
	if query.Has("list-type") {
		m.servePage(w, query)
		return
	}
	data := m.find(strings.TrimPrefix(r.URL.Path, "/bucket/"))
	if data == nil {
		http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
		return
	}
	http.ServeContent(w, r, "", time.Now(), bytes.NewReader(data))
}

func (m *memoryBucket) servePage(w http.ResponseWriter, query url.Values) {
	const pageSize = 1000
	var keys []string
	if query.Get("max-keys") != "1" { // a probe ignores the keys
		keys = m.listKeys(query.Get("prefix"))
	}
	slices.Sort(keys)
	first, _ := slices.BinarySearch(keys, query.Get("continuation-token"))
	keys = keys[first:]
	fmt.Fprint(w, "<ListBucketResult>")
	for _, key := range keys[:min(len(keys), pageSize)] {
		fmt.Fprintf(w, "<Contents><Key>%s</Key></Contents>", key)
	}
	if len(keys) > pageSize {
		fmt.Fprint(w, "<IsTruncated>true</IsTruncated>")
		fmt.Fprintf(w, "<NextContinuationToken>%s</NextContinuationToken>", keys[pageSize])
	}
	fmt.Fprint(w, "</ListBucketResult>")
}
