package fuzz

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/wire"
	"weir/test/harness/testnode"
	"weir/test/harness/testseed"
)

const (
	clients = 6
	// diskCap ends a round early.
	diskCap = 1 << 30
	// ownHeapCap is many times what the clients need.
	ownHeapCap = 6 << 30
)

func TestRequestFuzzer(t *testing.T) {
	seed := testseed.First(t)
	length := time.Duration(testnode.Rounds(0, 30)) * time.Minute
	if text := os.Getenv("WEIR_FUZZ_TIME"); text != "" {
		var err error
		length, err = time.ParseDuration(text)
		must(t, err)
	}
	sinkPort := startSink(t) // outlives every node
	testnode.Binary(t)
	go watchOwnHeap(t.Context())
	total := &totals{accepted: map[string]int{}, slowest: map[string]time.Duration{}}
	for end := time.Now().Add(length); ; seed++ {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			r := &round{t: t, seed: seed, long: length > 0, end: end, total: total}
			r.run(sinkPort)
		})
		if time.Now().After(end) {
			break
		}
	}
	total.report(t)
}

// watchOwnHeap ends the test process with every goroutine's stack if its heap exceeds ownHeapCap. Otherwise the kernel would
// kill it later, and nothing would show which request or response took the memory.
func watchOwnHeap(ctx context.Context) {
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
		if metrics.Read(heap); heap[0].Value.Uint64() > ownHeapCap {
			debug.SetTraceback("all")
			panic(fmt.Sprintf("the fuzzer's own heap has reached %d MiB", heap[0].Value.Uint64()>>20))
		}
	}
}

// totals are the figures of a run.
type totals struct {
	mu             sync.Mutex
	requests       int
	accepted       map[string]int // by API
	slowest        map[string]time.Duration
	peak           int64
	produced       int64
	slowestProduce time.Duration
}

func (s *totals) add(api string, accepted bool, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests++
	if s.slowest[api] = max(s.slowest[api], took); accepted {
		s.accepted[api]++
	}
}

func (s *totals) report(t *testing.T) {
	for _, api := range slices.Sorted(maps.Keys(s.slowest)) {
		t.Logf("%-28s %6d accepted, slowest %v", api, s.accepted[api], s.slowest[api].Round(time.Millisecond))
	}
	t.Logf("%d requests, peak resident memory %d MiB, %d bystander produces, slowest %v", s.requests, s.peak>>20, s.produced, s.slowestProduce)
	if len(s.accepted) < len(s.slowest)/2 {
		t.Errorf("only %d of %d APIs accepted a request: the generator no longer gets past validation", len(s.accepted), len(s.slowest))
	}
}

// round is the life of one data directory.
type round struct {
	t     *testing.T
	seed  uint64
	long  bool
	end   time.Time // of a long run
	total *totals
	node  *target
}

func (r *round) run(sinkPort uint16) {
	t := r.t
	r.node = startTarget(t, testnode.Options{LogDirs: 2, Dynamic: r.seed%2 == 0, Props: map[string]string{
		"group.min.session.timeout.ms":                 "100",
		"group.streams.initial.rebalance.delay.ms":     "0",
		"share.coordinator.state.topic.num.partitions": "2",
		"weir.telemetry.otlp.endpoint":                 fmt.Sprint("http://127.0.0.1:", sinkPort),
		"log.cleaner.backoff.ms":                       "500",
		"log.retention.check.interval.ms":              "1000",
		"log.initial.task.delay.ms":                    "1000",
	}})
	defer r.checkLog()
	w := newWorld(t, r.node, sinkPort, r.long)
	ctx, stop := context.WithCancel(t.Context())
	var fuzzers sync.WaitGroup
	for i := range clients {
		fuzzers.Go(func() { r.fuzz(ctx, &generator{world: w, self: i, learned: map[string]any{}}) })
	}
	go func() { fuzzers.Wait(); stop() }()
	produced := r.runBystander(ctx)
	stop()
	fuzzers.Wait()
	if t.Failed() {
		return
	}
	if r.seed%4 < 2 {
		r.node.Stop(t)
	} else {
		r.node.Kill(t)
	}
	r.node.start(t)
	testnode.Until(t, stallTimeout, "a produce after the restart", func() error { return r.node.produce(bystanderTopic, oneRecord(1)) })
	offsets, err := r.node.Admin(t).ListEndOffsets(t.Context(), bystanderTopic)
	must(t, err)
	if end := offsets[bystanderTopic][0]; end.Offset != produced+1 {
		t.Errorf("the bystander produced %d records, but its partition ends at %+v", produced+1, end)
	}
	r.total.peak, r.total.produced = max(r.total.peak, r.node.peak.Load()), r.total.produced+produced
}

func (r *round) checkLog() {
	faults := regexp.MustCompile(`(?m)(^panic: |^fatal error: |BUG: |records are invalid|record at offset \d+ with key)(.*\n){1,24}`)
	if crash := faults.FindString(r.node.LogText(r.t)); crash != "" {
		r.t.Errorf("the node's log has:\n%.4000s", crash)
	}
}

func oneRecord(size int) []byte {
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(time.Now().UnixMilli(), []byte("key"), make([]byte, size), nil)
	return b.Build()
}

// runBystander produces until the round is over, and returns the number of records. Every attempt must succeed.
func (r *round) runBystander(ctx context.Context) (produced int64) {
	for tick := time.Tick(50 * time.Millisecond); !r.t.Failed(); <-tick {
		over := ctx.Err() != nil || r.long && time.Now().After(r.end) || produced%20 == 0 && diskUse(r.node.Dir) > diskCap
		start := time.Now()
		if err := r.node.produce(bystanderTopic, oneRecord(list(100, 100, 100_000)[produced%3])); err != nil {
			r.t.Errorf("the bystander's produce failed: %v", err)
		}
		r.total.slowestProduce = max(r.total.slowestProduce, time.Since(start))
		if produced++; over {
			break
		}
	}
	return produced
}

// diskUse skips the files that the node removes meanwhile.
func diskUse(dir string) (bytes int64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			bytes += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return nil
	})
	return bytes
}

// fuzz is one client.
func (r *round) fuzz(ctx context.Context, g *generator) {
	passes := 1
	if r.long {
		passes = 10
	}
	conns := map[string]*net.TCPConn{}
	defer func() {
		for _, conn := range conns {
			conn.Close()
		}
	}()
	order := rand.New(rand.NewPCG(r.seed, uint64(g.self)))
	for range passes {
		for _, api := range g.planPass(order) {
			if ctx.Err() != nil {
				return
			}
			g.Rand = rand.New(rand.NewPCG(order.Uint64(), 0)) // what one request draws does not shift the next
			req := g.request(api)
			if err := r.send(g, conns, api, req); err != nil {
				r.t.Errorf("%v: %v", api, err)
				if !g.bulk { // the text of a long array can take gigabytes
					r.t.Logf("%.600q", fmt.Sprintf("%+v", req))
				}
				return
			}
		}
	}
}

// send expects a well-formed response or a closed connection. Requests may park for weeks, so after a short wait it closes its
// own side, which ends every wait in the node.
func (r *round) send(g *generator, conns map[string]*net.TCPConn, api endpoint, req kmsg.Request) error {
	addr, clientID := r.node.Addr, "fuzzer"
	if api.controller {
		addr = r.node.Controller
	}
	if g.chance(g.extreme / 2) {
		clientID = g.extremeString()
	}
	frame := encode(clientID[:min(len(clientID), wire.MaxString)], req)
	if conns[addr] == nil {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		conns[addr] = conn.(*net.TCPConn)
	}
	conn, start := conns[addr], time.Now()
	wait := min(50*time.Millisecond+time.Duration(len(frame))*2*time.Microsecond, 10*time.Second)
	hangUp := time.AfterFunc(wait, func() { _ = conn.CloseWrite() }) // fails if the node has closed first
	res, err := roundTrip(conn, frame, req)
	if !hangUp.Stop() || err != nil {
		conn.Close()
		delete(conns, addr)
	}
	if took := time.Since(start); took > 10*time.Second {
		r.t.Logf("%v of %d bytes took %v", api, len(frame), took)
	}
	r.total.add(api.key.Name(), err == nil && g.learn(res), time.Since(start))
	if errors.Is(err, errMalformed) || errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return nil
}
