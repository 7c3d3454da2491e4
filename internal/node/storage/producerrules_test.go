package storage

import (
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// TestProducerRules pins the rules of producer/README.md. The scenario file explains its commands.
func TestProducerRules(t *testing.T) {
	text, err := os.ReadFile("producer/testdata/rules.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, scenario := range strings.Split(string(text), "\n== ")[1:] {
		lines := strings.Split(strings.TrimSpace(scenario), "\n")
		t.Run(lines[0], func(t *testing.T) {
			s := newProducerScript(t, nil)
			for i, line := range lines[1:] {
				command, want, explicit := strings.Cut(line, " -> ")
				if got := s.run(command); explicit && got != want || !explicit && strings.HasPrefix(got, "!") {
					t.Fatalf("step %d: %s: got %q", i+1, line, got)
				}
			}
		})
	}
}

// producerScript runs scenario commands on a log.
type producerScript struct {
	env
	faults  *errfs.FS
	buffers *segment.Buffers
	guards  []producer.Guard // in order of appearance, after NoGuard
}

func newProducerScript(t testing.TB, buffers *segment.Buffers) *producerScript {
	s := &producerScript{faults: errfs.Wrap(memfs.New()), buffers: buffers}
	s.env = env{t: t, fs: s.faults, clock: clock.NewManual(start), cfg: topicConfig()}
	s.cfg.SegmentMs = math.MaxInt64
	s.check(s.fs.MkdirAll("/data", 0o755))
	s.load("crash")
	return s
}

func (s *producerScript) check(err error) {
	if err != nil {
		s.t.Helper()
		s.t.Fatal(err)
	}
}

func (s *producerScript) load(after string) {
	o := s.options()
	o.Buffers = s.buffers
	o.Evidence.HadCleanShutdown = after == "close"
	l, err := openLocal(o)
	s.check(err)
	s.log = l
	s.guards = []producer.Guard{producer.NoGuard}
}

// arg returns the number after " name=", or 0.
func (s *producerScript) arg(command, name string) int64 {
	_, rest, ok := strings.Cut(command, " "+name+"=")
	if !ok {
		return 0
	}
	digits, _, _ := strings.Cut(rest, " ")
	n, err := strconv.ParseInt(digits, 10, 64)
	s.check(err)
	return n
}

func (s *producerScript) run(command string) string {
	verb, rest, _ := strings.Cut(command, " ")
	at, ms := s.arg(command, "at"), s.arg(command, "ms")
	var err error
	switch verb {
	case "client":
		return s.write(producer.OriginClient, rest)
	case "coordinator":
		return s.write(producer.OriginCoordinator, rest)
	case "follower":
		return s.write(producer.OriginReplication, rest)
	case "verify":
		return s.verify(command)
	case "full":
		pattern, inner, _ := strings.Cut(rest, " ")
		s.faults.Set(errfs.Rule{Op: errfs.Write, Path: pattern, Err: syscall.ENOSPC})
		defer s.faults.Set()
		return s.run(inner)
	case "expire":
		return strconv.Itoa(s.log.Producers().Expire(s.clock.Now(), ms))
	case "advance":
		s.clock.Advance(time.Duration(ms) * time.Millisecond)
	case "hw":
		s.log.SetHighWatermark(at)
	case "start":
		_, err = s.log.SetLogStart(at)
	case "retain":
		_, err = s.log.Retain(s.clock.Now())
	case "truncate":
		_, err = s.log.Truncate(at)
	case "empty":
		err = s.log.RestartAt(at)
	case "roll":
		err = s.log.Roll()
	case "flush":
		err = s.log.Flush(-1)
	case "corrupt":
		err = vfs.WriteFileAtomic(s.fs, fmt.Sprintf("%s/%020d.snapshot", testDir, at), []byte{0, 1, 2})
	case "close", "crash":
		if verb == "close" {
			s.check(s.log.Close())
		} else {
			s.log.Abandon()
		}
		s.checkpoint()
		s.load(verb)
	default:
		return s.query(verb, command)
	}
	return producerOutcome(err)
}

func (s *producerScript) query(verb, command string) string {
	var rows []string
	switch verb {
	case "unstable":
		return fmt.Sprint(s.log.FirstUnstable())
	case "late":
		return fmt.Sprint(s.log.Producers().HasLateTransaction(s.clock.Now().UnixMilli()))
	case "bytes":
		b, err := vfs.ReadFile(s.fs, fmt.Sprintf("%s/%020d.snapshot", testDir, s.arg(command, "at")))
		s.check(err)
		return fmt.Sprintf("%x", b)
	case "producers":
		for _, p := range s.log.Producers().Active() {
			rows = append(rows, fmt.Sprintf("p=%d e=%d seq=%d c=%d txn=%d",
				p.ProducerID, p.ProducerEpoch, p.LastSequence, p.CoordinatorEpoch, p.TxnStartOffset))
		}
	case "aborted":
		c, err := s.log.BeginCompaction()
		s.check(err)
		txns, err := c.Aborted(0, s.arg(command, "below"))
		s.check(err)
		for _, x := range txns {
			rows = append(rows, fmt.Sprintf("p=%d %d-%d stable=%d", x.ProducerID, x.FirstOffset, x.LastOffset, x.LastStableOffset))
		}
	case "snapshots":
		files, err := s.fs.ReadDir(testDir)
		s.check(err)
		for _, f := range files {
			if offset, suffix, ok := strings.Cut(f.Name(), ".snapshot"); ok {
				rows = append(rows, strings.TrimLeft(offset[:19], "0")+offset[19:]+suffix)
			}
		}
	default:
		s.t.Fatalf("unknown command %q", command)
	}
	return "[" + strings.Join(rows, ", ") + "]"
}

func (s *producerScript) verify(command string) string {
	g, err := s.log.Producers().StartVerification(
		s.arg(command, "p"), int32(s.arg(command, "seq")), int16(s.arg(command, "e")), s.arg(command, "tv") == 2)
	if err != nil {
		return producerOutcome(err)
	}
	if !slices.Contains(s.guards, g) {
		s.guards = append(s.guards, g)
	}
	return fmt.Sprintf("guard=%d", slices.Index(s.guards, g))
}

func (s *producerScript) write(origin producer.Origin, batches string) string {
	var data []byte
	for text := range strings.SplitSeq(batches, " + ") {
		data = append(data, s.buildBatch(text)...)
	}
	r, err := s.log.Append(data, Append{
		Assign:     true,
		Origin:     origin,
		Guard:      s.guards[s.arg(batches, "guard")],
		Unverified: !strings.Contains(batches, " guard="),
		TxnVersion: int16(s.arg(batches, "tv")),
	})
	switch {
	case err != nil:
		return producerOutcome(err)
	case r.Duplicate:
		return fmt.Sprintf("!duplicate %d-%d ts=%d", r.FirstOffset, r.LastOffset, r.LogAppendTimeMs-start.UnixMilli())
	}
	return fmt.Sprintf("%d-%d", r.FirstOffset, r.LastOffset)
}

func (s *producerScript) buildBatch(text string) []byte {
	kind, _, _ := strings.Cut(text, " ")
	ts := s.clock.Now().UnixMilli()
	if strings.Contains(text, " ts=") {
		ts = s.arg(text, "ts")
	}
	id, epoch := s.arg(text, "p"), int16(s.arg(text, "e"))
	if kind == "data" || kind == "txn" {
		seq, n := int32(s.arg(text, "seq")), int(s.arg(text, "n"))
		return build(spec{id: id + 1, epoch: epoch, seq: seq, n: n, ts: ts, txn: kind == "txn"})
	}
	b := batch.NewBuilder(batch.Options{
		ProducerID:    id,
		ProducerEpoch: epoch,
		BaseSequence:  batch.NoSequence,
		Transactional: true,
		Control:       true,
	})
	if kind == "emptied" {
		return b.BuildUpTo(0)
	}
	controlType := slices.Index([]string{"abort", "commit", "control"}, kind)
	if controlType < 0 {
		s.t.Fatalf("unknown batch %q", text)
	}
	b.Append(ts, []byte{0, 0, 0, byte(controlType)}, []byte{0, 0, 0, 0, 0, byte(s.arg(text, "c"))}, nil)
	return b.Build()
}

func producerOutcome(err error) string {
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, ErrOutOfOrderSequence):
		return "!sequence"
	case errors.Is(err, ErrInvalidEpoch):
		return "!epoch"
	case errors.Is(err, ErrInvalidTxnState):
		return "!state"
	case errors.Is(err, ErrCoordinatorFenced):
		return "!coordinator"
	case errors.Is(err, ErrNoSpace):
		return "!full"
	}
	return "!" + err.Error()
}

// BenchmarkReplicateTransactions appends, in one call, a transaction of each producer, all open at the same time.
func BenchmarkReplicateTransactions(b *testing.B) {
	for _, producers := range []int64{1, 100, 10_000} {
		b.Run(fmt.Sprint(producers), func(b *testing.B) {
			l := benchLog(b)
			var data, markers []byte
			for id := range producers {
				data = append(data, build(spec{id: id + 1, txn: true})...)
				markers = append(markers, marker(id+1, 0, false, 0)...)
			}
			data = append(data, markers...)
			b.ReportAllocs()
			for b.Loop() {
				if _, err := l.Append(data, Append{Assign: true, Origin: producer.OriginReplication}); err != nil {
					b.Fatal(err)
				}
				l.SetHighWatermark(l.LogEnd())
			}
		})
	}
}
