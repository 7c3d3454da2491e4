package cluster

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"weir/internal/common/base/rng"
	"weir/test/harness/load"
	"weir/test/harness/testnode"
)

// small makes a short life eventful: it rolls, checkpoints and writes snapshots.
func small() map[string]string {
	return map[string]string{
		"log.segment.bytes": "1048576", "log.index.interval.bytes": "1024",
		"log.flush.offset.checkpoint.interval.ms": "200", "log.flush.start.offset.checkpoint.interval.ms": "200",
		"replica.high.watermark.checkpoint.interval.ms": "200", "metadata.log.max.record.bytes.between.snapshots": "3000",
	}
}

// loads are producers of all kinds, each with a topic of its own.
type loads []*load.Load

func startLoads(t *testing.T, n *testnode.Node) loads {
	t.Helper()
	raw := func(acks kgo.Acks) load.Writer { // it never retries, so its records must be in order and stored at most once
		return load.Writer{
			Sync: true, MayFail: true,
			Options: []kgo.Opt{kgo.RequiredAcks(acks), kgo.DisableIdempotentWrite(), kgo.RequestRetries(0), kgo.MaxVersions(kversion.V2_8_0())},
			Send: func(ctx context.Context, c *kgo.Client, r *kgo.Record) (int64, error) {
				return produceOne(ctx, c, r, -1) // the client puts its own acks into the request
			},
		}
	}
	return loads{
		startNodeLoad(t, n, "idempotent", 6, load.Writer{}),
		startNodeLoad(t, n, "leader", 3, load.Writer{Plain: true, MayFail: true, Options: []kgo.Opt{
			kgo.RequiredAcks(kgo.LeaderAck()), kgo.RecordRetries(0), kgo.MaxBufferedRecords(200),
		}}),
		startNodeLoad(t, n, "counter-1", 2, raw(kgo.LeaderAck())),
		startNodeLoad(t, n, "counter-all", 2, raw(kgo.AllISRAcks())),
	}
}

func (ls loads) awaitAcks(t *testing.T, more int) {
	t.Helper()
	for _, l := range ls {
		l.AwaitAcks(t, testnode.Patience, more)
	}
}

func (ls loads) verify(t *testing.T) {
	t.Helper()
	for _, l := range ls {
		l.Verify(t)
	}
}

func (ls loads) stop(t *testing.T) (acked int) {
	t.Helper()
	for _, l := range ls {
		l.Stop(t)
		acked += l.NumAcked()
	}
	return acked
}

// TestKill kills the node under load, again and again. After each start every acked record is there, at the offset that
// its producer was told; those of an idempotent producer once and in order. kill -9 leaves the page cache, so acks=1
// promises as much.
func TestKill(t *testing.T) {
	testnode.SkipIfShort(t)
	start := time.Now()
	rounds := testnode.Rounds(2, 20)
	acked, down := killRounds(t, testnode.Options{Props: small()}, rounds)
	report(t, "kill -9", map[string]any{"rounds": rounds, "acked": acked, "slowest_start_ms": down.Milliseconds(), "seconds": int(time.Since(start).Seconds())})
}

// killRounds returns how many records were acked and how long the slowest start took.
func killRounds(t *testing.T, o testnode.Options, rounds int) (acked int, slowest time.Duration) {
	n := testnode.New(t, o)
	n.Start(t)
	l := startLoads(t, n)
	dice := rng.New(uint64(rounds))
	for range rounds {
		l.awaitAcks(t, 20+dice.IntN(testnode.Rounds(200, 1000)))
		n.Kill(t)
		began := time.Now()
		n.Start(t)
		slowest = max(slowest, time.Since(began))
		l.verify(t)
	}
	l.awaitAcks(t, 1)
	acked = l.stop(t)
	l.verify(t)
	n.Stop(t)
	n.Start(t)
	l.verify(t)
	n.Stop(t)
	if log := n.LogText(t); strings.Contains(log, "BUG:") || strings.Contains(log, "DATA RACE") || strings.Contains(log, "panic:") {
		t.Error("the log tells of a bug")
	}
	return acked, slowest
}

// TestKillWithRaceDetector is TestKill on a binary that finds data races.
func TestKillWithRaceDetector(t *testing.T) {
	if !testnode.Full() {
		t.Skip("part of the long run: WEIR_FULL=1")
	}
	start := time.Now()
	rounds := 4
	acked, _ := killRounds(t, testnode.Options{Props: small(), Binary: raceBinary(t)}, rounds)
	report(t, "kill -9 with the race detector", map[string]any{"rounds": rounds, "acked": acked, "seconds": int(time.Since(start).Seconds())})
}

func raceBinary(t *testing.T) string {
	t.Helper()
	root, err := testnode.Root()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "weir-race")
	build := exec.CommandContext(t.Context(), "go", "build", "-race", "-o", path, "./cmd/weir")
	build.Dir = root
	build.Env = append(os.Environ(), "CGO_ENABLED=1")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go build -race: %v\n%s", err, out)
	}
	return path
}

// TestStopUnderLoad: SIGTERM under load ends the node in good order, and loses nothing.
func TestStopUnderLoad(t *testing.T) {
	testnode.SkipIfShort(t)
	n := testnode.New(t, testnode.Options{Props: small()})
	n.Start(t)
	l := startLoads(t, n)
	for range testnode.Rounds(2, 8) {
		l.awaitAcks(t, 100)
		began := time.Now()
		n.Stop(t)
		testnode.CheckDuration(t, "a stop under load", time.Since(began), 5*time.Second)
		if err := cleanShutdownMarker(n); err != nil {
			t.Error(err)
		}
		n.Start(t)
		l.verify(t)
	}
	l.stop(t)
	l.verify(t)
	for line := range strings.Lines(n.LogText(t)) { // the metadata log has no mark of a clean stop, in Kafka neither
		if strings.Contains(line, "recovering a segment") && !strings.Contains(line, "__cluster_metadata") {
			t.Error("a start after a clean stop recovered a log: ", line)
		}
	}
}

func cleanShutdownMarker(n *testnode.Node) error {
	var errs []error
	for _, dir := range n.LogDirs {
		_, err := os.Stat(filepath.Join(dir, ".kafka_cleanshutdown"))
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
