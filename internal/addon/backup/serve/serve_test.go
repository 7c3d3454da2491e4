package serve

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/addon/mirror/source"
	"weir/internal/addon/mirror/source/connect"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
)

const partitionCount, chunkCount, valueBytes = 6, 3, 300 << 10

var errOutage = errors.New("the store is down")

type countingStore struct {
	store.Creator
	reads, failures atomic.Int64
	onRead          func()
}

func (s *countingStore) Get(ctx context.Context, key string, offset, length int64, buf []byte) ([]byte, error) {
	if s.failures.Add(-1) >= 0 {
		return nil, errOutage
	}
	s.reads.Add(1)
	if s.onRead != nil {
		s.onRead()
	}
	return s.Creator.Get(ctx, key, offset, length, buf)
}

type fixture struct {
	*Server
	t       *testing.T
	store   *countingStore
	topic   *backup.Topic
	address string
	ended   chan error
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func buildChunk(partition int32, offset int64) []byte {
	o := batch.NewOptions()
	o.BaseOffset = offset
	builder := batch.NewBuilder(o)
	builder.Append(1, nil, bytes.Repeat([]byte{byte(partition)}, valueBytes), nil)
	return builder.Build()
}

func start(t *testing.T) *fixture {
	f := &fixture{t: t, topic: &backup.Topic{Name: "t", ID: uuid.UUID{1}}, ended: make(chan error, 1)}
	f.store = &countingStore{Creator: store.NewDirectory(vfs.OS(), t.TempDir())}
	repository := backup.New(backup.Options{Store: f.store, Clock: clock.System{}})
	writer, err := repository.Begin(t.Context(), "old")
	must(t, err)
	writer.SealBytes = 1
	for p := range int32(partitionCount) {
		l := writer.Restart(backup.Log{Partition: p}, 0)
		for offset := range int64(chunkCount) {
			l, err = writer.Append(t.Context(), f.topic, l, buildChunk(p, offset), 0)
			must(t, err)
		}
		f.topic.Logs = append(f.topic.Logs, l)
	}
	keys, err := NewKeys()
	must(t, err)
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	f.address = listener.Addr().String()
	topics := []restoreplan.Topic{{Name: "t", Source: f.topic}}
	f.Server = New(Options{Repository: repository, Topics: topics, Keys: keys})
	go func() { f.ended <- f.Serve(t.Context(), listener) }()
	return f
}

// dial connects as a broker does.
func (f *fixture) dial(properties map[string]string) (source.Conn, error) {
	o := connect.Options{Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler)}
	dial, err := connect.NewDialer(properties, o)
	must(f.t, err)
	return dial(f.t.Context(), source.Endpoint{Address: f.address})
}

// fetch asks for the first partitions, each at its offset.
func (f *fixture) fetch(offsets ...int64) ([]kmsg.FetchResponseTopicPartition, error) {
	conn, err := f.dial(f.o.Keys.ClientProperties)
	must(f.t, err)
	defer conn.Close()
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes = 1 // so each partition has one turn
	req.Topics = []kmsg.FetchRequestTopic{{TopicID: f.topic.ID}}
	for p, offset := range offsets {
		row := kmsg.FetchRequestTopicPartition{Partition: int32(p), FetchOffset: offset}
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, row)
	}
	resp, err := conn.Do(f.t.Context(), req)
	if err != nil {
		return nil, err
	}
	return resp.(*kmsg.FetchResponse).Topics[0].Partitions, nil
}

func TestEachChunkIsReadOnceIntoBoundedResponses(t *testing.T) {
	f := start(t)
	f.Allow(restoreplan.Unbounded)
	offsets := make([]int64, partitionCount)
	for served := 0; served < partitionCount*chunkCount; {
		rows, err := f.fetch(offsets...)
		must(t, err)
		size := 0
		for p, row := range rows {
			if len(row.RecordBatches) == 0 {
				continue
			}
			if size >= fullBytes || !bytes.Equal(row.RecordBatches, buildChunk(int32(p), offsets[p])) {
				t.Fatalf("partition %d has wrong records at %d, or follows %d bytes", p, offsets[p], size)
			}
			size += len(row.RecordBatches)
			offsets[p]++
			served++
		}
	}
	if reads := f.store.reads.Load(); reads != partitionCount*chunkCount {
		t.Errorf("%d reads of %d chunks", reads, partitionCount*chunkCount)
	}
	rows, err := f.fetch(1, chunkCount+1)
	must(t, err)
	if !bytes.Equal(rows[0].RecordBatches, buildChunk(0, 1)) || rows[1].ErrorCode != kerr.OffsetOutOfRange.Code {
		t.Error("a new leader cannot go back, or can fetch beyond the end")
	}
}

func TestOneFetchOverlapsItsRequests(t *testing.T) {
	for partitions, want := range map[int]int64{1: chunkCount, partitionCount: 2 * partitionCount} {
		f := start(t)
		synctest.Test(t, func(t *testing.T) {
			respond := make(chan struct{})
			f.store.onRead = func() { <-respond }
			var reads []read
			for p := range partitions {
				reads = append(reads, read{&f.partitions[f.topic.ID][p], 0, new(wire.FetchPartition)})
			}
			ended := make(chan error)
			go func() { ended <- f.readRecords(t.Context(), reads, 0, new(backup.Buffer)) }()
			synctest.Wait()
			if got := f.store.reads.Load(); got != want {
				t.Errorf("%d requests at a time for %d partitions, want %d", got, partitions, want)
			}
			close(respond)
			must(t, <-ended)
		})
	}
}

func TestRecordsWaitForRoom(t *testing.T) {
	f := start(t)
	expect := func(wantsRecords bool) {
		t.Helper()
		rows, err := f.fetch(0)
		must(t, err)
		if (len(rows[0].RecordBatches) > 0) != wantsRecords || rows[0].HighWatermark != chunkCount {
			t.Errorf("%d bytes, and the high watermark %d", len(rows[0].RecordBatches), rows[0].HighWatermark)
		}
	}
	expect(false)
	f.Allow(valueBytes)
	expect(true)
	expect(false)
	f.Allow(valueBytes) // the disk may not show that response yet
	expect(false)
	f.Allow(valueBytes)
	expect(true)
}

func TestTheGateKeepsTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := gate{room: restoreplan.Unbounded, pacer: restoreplan.Pacer{BytesPerSecond: 1000}}
		response := []read{{row: &wire.FetchPartition{Bytes: make([]byte, 100)}}}
		for began := time.Now(); time.Since(began) < 10*time.Second; {
			if g.await(t.Context()) {
				g.settle(response)
			}
		}
		if g.sent < 10_000 || g.sent > 10_300 {
			t.Errorf("%d bytes in 10 s", g.sent)
		}
	})
}

func TestSmallChunksShareAResponse(t *testing.T) {
	f := start(t)
	synctest.Test(t, func(t *testing.T) {
		reads := []read{{&f.partitions[f.topic.ID][0], 0, new(wire.FetchPartition)}}
		must(t, f.readRecords(t.Context(), reads, fullBytes, new(backup.Buffer)))
		if !bytes.Equal(reads[0].row.Bytes, slices.Concat(buildChunk(0, 0), buildChunk(0, 1), buildChunk(0, 2))) {
			t.Errorf("got %d bytes", len(reads[0].row.Bytes))
		}
	})
}

func TestALastingOutageEndsTheServer(t *testing.T) {
	f := start(t)
	f.Allow(restoreplan.Unbounded)
	f.store.failures.Store(1 << 30)
	for err := error(nil); err == nil; {
		_, err = f.fetch(1)
	}
	if err := <-f.ended; !errors.Is(err, errOutage) {
		t.Errorf("Serve returned %v", err)
	}
}

func TestOnlyTheKeysOfTheRunAreAccepted(t *testing.T) {
	f := start(t)
	other, err := NewKeys()
	must(t, err)
	const trust = "ssl.truststore.certificates"
	otherKey := maps.Clone(other.ClientProperties)
	otherKey[trust] = f.o.Keys.ClientProperties[trust]
	noKey := maps.Clone(otherKey)
	maps.DeleteFunc(noKey, func(key, _ string) bool { return strings.HasPrefix(key, "ssl.keystore.") })
	otherServer := maps.Clone(f.o.Keys.ClientProperties)
	otherServer[trust] = other.ClientProperties[trust]
	for name, properties := range map[string]map[string]string{
		"plaintext": nil, "no key": noKey, "another key": otherKey, "another server": otherServer,
	} {
		if conn, err := f.dial(properties); err == nil {
			conn.Close()
			t.Errorf("%s: connected", name)
		}
	}
}
