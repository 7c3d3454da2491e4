package clients

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/clientlib"
)

// A gauge is one client that writes a record to each partition every few milliseconds, or reads such records as a group member.
// look waits until each partition has acknowledged or delivered a record that was sent after the call. It returns each partition's
// longest time between two records since the last look.
//
// The programs in testdata do so for each line of input, with one line of output: milliseconds by partition.
type gauge interface {
	look(ctx context.Context) ([]time.Duration, error)
}

// franzGauge is franz-go.
type franzGauge struct {
	mu              sync.Mutex
	taken           *sync.Cond
	acked, sentLast []time.Time
	gap             []time.Duration
}

func newFranzGauge(t *testing.T, addrs []string, opts ...kgo.Opt) *franzGauge {
	t.Helper()
	opts = append(opts, kgo.SeedBrokers(addrs...), kgo.DefaultProduceTopic(gapTopic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	c, err := kgo.NewClient(opts...)
	if err != nil {
		t.Fatal(err)
	}
	g := &franzGauge{acked: make([]time.Time, gapPartitions), sentLast: make([]time.Time, gapPartitions), gap: make([]time.Duration, gapPartitions)}
	g.taken = sync.NewCond(&g.mu)
	ctx, cancel := context.WithCancel(t.Context())
	var work sync.WaitGroup
	if c.OptValue(kgo.ConsumerGroup) != "" {
		c.AddConsumeTopics(gapTopic)
		work.Go(func() { g.consume(ctx, c) })
	} else {
		work.Go(func() { g.produce(ctx, t, c) })
	}
	t.Cleanup(func() { cancel(); work.Wait(); c.Close() })
	return g
}

func (g *franzGauge) produce(ctx context.Context, t *testing.T, c *kgo.Client) {
	for pace := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-pace {
		for p := range int32(gapPartitions) {
			sent := time.Now()
			c.Produce(ctx, &kgo.Record{Partition: p, Value: []byte("x")}, func(_ *kgo.Record, err error) {
				if err == nil {
					g.ack(p, sent)
				} else if ctx.Err() == nil {
					t.Errorf("franz-go: partition %d: %v", p, err)
				}
			})
		}
	}
}

func (g *franzGauge) consume(ctx context.Context, c *kgo.Client) {
	for ctx.Err() == nil { // the client retries after errors, so they show as a gap
		c.PollFetches(ctx).EachRecord(func(r *kgo.Record) { g.ack(r.Partition, r.Timestamp) })
	}
}

func (g *franzGauge) ack(p int32, sent time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if !g.acked[p].IsZero() {
		g.gap[p] = max(g.gap[p], now.Sub(g.acked[p]))
	}
	g.acked[p], g.sentLast[p] = now, sent
	g.taken.Broadcast()
}

func (g *franzGauge) look(ctx context.Context) ([]time.Duration, error) {
	defer context.AfterFunc(ctx, g.taken.Broadcast)()
	now := time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	for slices.ContainsFunc(g.sentLast, func(s time.Time) bool { return s.Before(now) }) {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("records sent last, by partition, of those acked: %v", g.sentLast)
		}
		g.taken.Wait()
	}
	out := slices.Clone(g.gap)
	clear(g.gap)
	return out, nil
}

// programGauge is a program in testdata.
type programGauge struct {
	in  io.Writer
	out *bufio.Scanner
	log *lockedBuffer
}

func newJavaGauge(t *testing.T, addrs []string, settings ...string) *programGauge {
	libs := javaLibrary(t, "kafka-clients", javaNow)
	return newProgramGauge(t, clientlib.JavaProgram(t, libs, "Gaps", []string{"testdata/java/Gaps.java"}, gaugeArgs(addrs, settings)...))
}

func newLibrdkafkaGauge(t *testing.T, addrs []string, settings ...string) *programGauge {
	args := append([]string{"testdata/gaps.py"}, gaugeArgs(addrs, settings)...)
	return newProgramGauge(t, exec.Command(python(t, confluentKafka), args...))
}

func gaugeArgs(addrs, settings []string) []string {
	return append([]string{strings.Join(addrs, ","), gapTopic, strconv.Itoa(gapPartitions)}, settings...)
}

func newProgramGauge(t *testing.T, cmd *exec.Cmd) *programGauge {
	t.Helper()
	g := &programGauge{log: &lockedBuffer{}}
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	g.in, g.out, cmd.Stderr = in, bufio.NewScanner(out), g.log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(cmd.Process.Kill(), in.Close()); err != nil {
			t.Error(err)
		}
		_ = cmd.Wait() // it was killed
	})
	return g
}

func (g *programGauge) look(ctx context.Context) ([]time.Duration, error) {
	type answer struct {
		gaps []time.Duration
		err  error
	}
	got := make(chan answer, 1)
	go func() {
		var a answer
		if _, err := io.WriteString(g.in, "look\n"); err != nil {
			a.err = err
		} else if !g.out.Scan() {
			a.err = fmt.Errorf("the program has ended: %w", g.out.Err())
		}
		for w := range strings.FieldsSeq(g.out.Text()) {
			ms, err := strconv.Atoi(w)
			a.gaps, a.err = append(a.gaps, time.Duration(ms)*time.Millisecond), errors.Join(a.err, err)
		}
		got <- a
	}()
	select {
	case a := <-got:
		if len(a.gaps) != gapPartitions || a.err != nil {
			return nil, fmt.Errorf("%v: %w\n%s", a.gaps, a.err, g.log.String())
		}
		return a.gaps, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("no answer: %w\n%s", ctx.Err(), g.log.String())
	}
}

// lockedBuffer is what a program writes to standard error.
type lockedBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}
