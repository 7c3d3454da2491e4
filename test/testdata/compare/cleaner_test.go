package cleaner

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"io"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/base/clock"
	"weir/internal/base/vfs"
	"weir/internal/base/vfs/errfs"
	"weir/internal/base/vfs/memfs"
	"weir/internal/protocol/batch"
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
	"weir/internal/storage/segment"
)

func comparePlay(t *testing.T, seed uint64, buffers *segment.Buffers, w io.Writer) {
	r := rand.New(rand.NewPCG(seed, 14))
	pick := func(x ...int) int { return x[r.IntN(len(x))] }
	tracing := os.Getenv("TRACE") != ""
	note := func(a ...any) { // inputs, which need no digest
		if tracing {
			fmt.Fprintln(w, a...)
		}
	}
	e := &env{t: t, disk: memfs.New(), clock: clock.NewManual(start), cfg: topicConfig()}
	e.disk.SetNow(e.clock.Now)
	e.check(e.disk.MkdirAll("/data", 0o755))
	faults := errfs.Wrap(e.disk)
	e.cfg.SegmentBytes, e.cfg.SegmentIndexBytes = int32(pick(500, 900, 1<<20)), int32(pick(48, 1<<10, 1<<10))
	e.cfg.IndexIntervalBytes, e.cfg.FileDeleteDelayMs = int32(pick(1, 256)), 0
	e.cfg.DeleteRetentionMs = int64(pick(0, 1000, 1000, 2000, math.MaxInt64))
	e.conf = Config{DedupeBytes: int64(pick(72, 120, 2400, 2400)), LoadFactor: 0.9, IOBufferBytes: pick(1, 400, 4096)}
	if os.Getenv("ONEWRITE") != "" { // shows that digests do not depend on the size of writes
		e.conf.IOBufferBytes = 1 << 20
	}
	note("segment.bytes", e.cfg.SegmentBytes, "index bytes", e.cfg.SegmentIndexBytes, "delete.retention.ms", e.cfg.DeleteRetentionMs, e.conf)
	var err error
	e.log, err = storage.Open(storage.Options{FS: faults, Dir: testDir, Topic: "t", Config: e.cfg, Clock: e.clock, Buffers: buffers})
	e.check(err)
	defer e.log.Abandon()
	e.cleaner = New(Options{
		Clock: e.clock, Logger: slog.New(slog.DiscardHandler), Config: func() Config { return e.conf }, Checkpoints: e,
		Each:   func(visit func(checkpoint.TopicPartition, *storage.Log)) { visit(part, e.log) },
		Failed: func(_ checkpoint.TopicPartition, _ *storage.Log, err error) { e.failed = err },
	})
	show := func(when string) {
		if tracing {
			text, err := dump(e.log)
			note(when, e.clock.Now().Sub(start), e.log.Offsets(), e.log.ClosedSegments(), text, err)
		}
	}
	step := func() {
		show("before")
		ok, s := e.cleaner.Step(t.Context()), &e.cleaner.Stats
		faults.Set()
		show("after ")
		fmt.Fprintln(w, "step", ok, "checkpoint", e.cleaned, "disk failed", e.failed != nil, "runs/failures/aborts", s.Runs.Load(), s.Failures.Load(), s.Aborts.Load(),
			"bytes", s.IndexBytesRead.Load(), s.BytesRead.Load(), s.BytesWritten.Load(),
			"records", s.MessagesRead.Load(), s.MessagesWritten.Load(), s.UnkeyedDropped.Load(), s.BufferUtilization())
		for _, u := range e.cleaner.Uncleanable() {
			var c *storage.CorruptError
			if fmt.Fprintln(w, "  uncleanable"); errors.As(u.Err, &c) {
				fmt.Fprintln(w, "  corrupt", c.File)
			}
		}
		for _, name := range e.files() {
			if strings.HasSuffix(name, "index") || strings.HasSuffix(name, ".log") || strings.HasSuffix(name, ".cleaned") {
				b, err := vfs.ReadFile(e.disk, testDir+"/"+name)
				e.check(err)
				fmt.Fprintln(w, " ", name, len(b), crc32.ChecksumIEEE(b))
			}
		}
		for _, s := range e.log.Segments() {
			ms, err := s.LastModifiedMs()
			fmt.Fprint(w, " ", ms-start.UnixMilli(), err)
		}
		fmt.Fprintln(w)
	}
	keys, legacy, holes := pick(2, 5, 12), r.IntN(4) == 0, r.IntN(6) == 0
	var epochs [5]int16
	var open [5]bool
	end := func(id int) {
		epochs[id] += int16(pick(0, 1))
		note("marker of producer", id-1, "epoch", epochs[id], "at", e.marker(int64(id), epochs[id], r.IntN(2) == 0).FirstOffset)
		open[id] = false
	}
	settle := func() {
		for id := range open {
			if open[id] && r.IntN(4) > 0 {
				end(id)
			}
		}
		e.roll()
	}
	for range 40 {
		switch n := r.IntN(100); {
		case n < 52:
			id, magic, at := pick(0, 0, 1, 2, 2, 3, 4), int8(2), e.log.LogEnd()
			s := spec{id: int64(id), epoch: epochs[id], txn: id > 1, append: r.IntN(8) == 0}
			if legacy && r.IntN(2) == 0 {
				s, magic = spec{}, int8(r.IntN(2))
			} else if holes && r.IntN(5) == 0 {
				at += int64(pick(1, 7, 1<<30, math.MaxInt32))
			}
			if r.IntN(10) == 0 || magic < 2 && r.IntN(2) == 0 {
				s.codec = batch.Snappy
			}
			for range pick(1, 1, 2, 4) {
				x := kv{string(rune('a' + r.IntN(keys))), []string{"", "1", "2", "empty"}[r.IntN(4)]}
				if r.IntN(12) == 0 {
					x.key = ""
				}
				s.recs = append(s.recs, x)
			}
			open[s.id] = s.txn
			note("batch at", at, "producer", s.id-1, "epoch", s.epoch, "transactional", s.txn, "magic", magic)
			e.replicate(build(s, e.clock.Now().UnixMilli()), at, magic)
		case n < 63:
			end(pick(2, 2, 3, 4))
		case n < 64:
			e.replicate(controlBatch([]byte{0, 0, 0, 2}), e.log.LogEnd(), 2)
		case n < 76:
			e.clock.Advance(time.Duration(pick(1, 999, 1000, 1000, 3000)) * time.Millisecond)
		case n < 81:
			e.roll()
		case n < 83:
			e.log.ExpireProducers(e.clock.Now(), 1000)
			note("producers after expiry", e.log.ActiveProducers())
		case n < 84:
			_, err := e.log.SetLogStart(r.Int64N(e.log.HighWatermark() + 1))
			e.check(err)
			_, err = e.log.Retain(e.clock.Now())
			e.check(err)
		case n < 85:
			if segs := e.log.Segments(); legacy {
				s, ms := segs[r.IntN(len(segs))], int64(pick(-2000, 0, 9000))
				note("segment", s.BaseOffset(), "modified at", ms)
				e.check(s.SetLastModifiedMs(start.UnixMilli() + ms))
			}
		case n < 88:
			step()
		default:
			settle()
			step()
		}
	}
	e.puts("a=1")
	settle()
	fault := []error{syscall.EIO, syscall.ENOSPC}[r.IntN(2)]
	n := r.IntN(20)
	note("last run: case", n, fault)
	switch n {
	case 0:
		faults.Set(errfs.Rule{Op: errfs.Create, Path: "*.log.cleaned", Skip: r.IntN(2), Err: fault})
	case 1:
		faults.Set(errfs.Rule{Op: errfs.Write, Path: "*.log.cleaned", Err: fault})
	case 2:
		faults.Set(errfs.Rule{Op: errfs.Write, Path: "*.txnindex.cleaned", Err: fault})
	case 3:
		faults.Set(errfs.Rule{Op: errfs.Create, Path: "*.log.cleaned", Skip: r.IntN(2), Before: e.log.AbortCompaction})
	case 4:
		faults.Set(errfs.Rule{Op: errfs.Read, Path: "*.log", Err: syscall.EIO})
	case 5, 6, 7:
		i := r.IntN(e.log.NumSegments())
		note("damage in segment", e.log.Segments()[i].BaseOffset())
		e.damage(i, func(b []byte) {
			switch {
			case len(b) < 62:
			case n == 5:
				b[len(b)-1] ^= 1
			case n == 6:
				b[9]++ // the first batch is longer than the file
			case b[16] == 2 && b[60] > 0: // an unreadable first record under a valid CRC
				b[61] = 0x7f
				binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:12+binary.BigEndian.Uint32(b[8:])], crc32.MakeTable(crc32.Castagnoli)))
			}
		})
	}
	step()
}

// TestCompare prints a digest for each of SEEDS seeds, or the trace of seed TRACE.
func TestCompare(t *testing.T) {
	debug.SetGCPercent(1000)
	out := bufio.NewWriter(os.Stdout)
	defer out.Flush()
	buffers := segment.NewBuffers()
	if seed, err := strconv.Atoi(os.Getenv("TRACE")); err == nil {
		comparePlay(t, uint64(seed), buffers, out)
		return
	}
	n, err := strconv.Atoi(os.Getenv("SEEDS"))
	if err != nil {
		t.Fatal(err)
	}
	for seed := range n {
		h := fnv.New64a()
		comparePlay(t, uint64(seed), buffers, h)
		fmt.Fprintf(out, "%d %x\n", seed, h.Sum64())
	}
}
