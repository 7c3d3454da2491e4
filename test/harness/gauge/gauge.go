// Package gauge runs producers and consumers of several libraries, and records their pauses and errors.
// The programs that drive the libraries are in test/kafka/clients/testdata.
package gauge

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// Library is a client library that has a gauge.
type Library string

const (
	Java        Library = "Java"
	Librdkafka  Library = "librdkafka"
	FranzGo     Library = "franz-go"
	Sarama      Library = "Sarama"
	KafkaGo     Library = "kafka-go"
	KafkaJS     Library = "KafkaJS"
	KafkaPython Library = "kafka-python"
)

// Idempotence is the setting that makes a producer of librdkafka idempotent.
const Idempotence = "enable.idempotence=true"

const startLimit = 90 * time.Second

// Role is what a client does.
type Role string

const (
	Producer Role = "producer"
	Consumer Role = "consumer"
	// Transactions commits one record at a time, to each partition in turn. It needs a program.
	Transactions Role = "transactions"
)

// Spec describes a client.
type Spec struct {
	Library    Library
	Role       Role
	Servers    []string
	Topic      string
	Partitions int32
	Name       string        // a producer's record key, or a consumer's group
	Interval   time.Duration // between a producer's records to each partition
	Settings   []string      // KEY=VALUE, for the library's program
	Options    []kgo.Opt     // for franz-go without a program
	Idempotent bool          // says that the program's settings make the producer so

	// OnPause, if set, is called when a partition resumes after more than a second.
	OnPause func(name string, partition int32, pause time.Duration)
}

// stamp identifies a record. Its value is when it was sent, in Unix microseconds.
type stamp struct {
	partition int32
	value     int64
}

type partitionProgress struct {
	last   time.Time // of an acknowledgement or a delivery
	newest int64     // the highest value among those
	next   int64     // the offset after the highest that was delivered
	gap    time.Duration
}

// Gauge runs one client, and records its pauses and its errors.
type Gauge struct {
	Spec
	begin func() // lets a producer send; AwaitProgress calls it, so that no load slows the start of other clients

	mu         sync.Mutex
	partitions []partitionProgress
	pending    map[stamp]bool
	acked      []stamp
	errs       []string
}

// Start runs a client until the test ends. Without a program, franz-go runs in the test's process.
func Start(t *testing.T, spec Spec, program *exec.Cmd) *Gauge {
	t.Helper()
	g := &Gauge{Spec: spec, partitions: make([]partitionProgress, spec.Partitions), pending: map[stamp]bool{}}
	var work sync.WaitGroup
	t.Cleanup(work.Wait)
	var send func(stamp)
	if program == nil {
		send = g.startFranz(t, &work)
	} else {
		send = g.startProgram(t, program)
	}
	g.begin = sync.OnceFunc(func() {
		switch spec.Role {
		case Producer:
			work.Go(func() { g.produce(t.Context(), send) })
		case Transactions:
			work.Go(func() { g.transact(t.Context(), send) })
		}
	})
	return g
}

func (g *Gauge) produce(ctx context.Context, send func(stamp)) {
	time.Sleep(time.Until(time.Now().Truncate(g.Interval).Add(g.Interval))) // producers in step share the work of replication
	for tick := time.Tick(g.Interval); ctx.Err() == nil; <-tick {
		for p := range g.Partitions {
			send(g.addPending(p))
		}
	}
}

func (g *Gauge) transact(ctx context.Context, send func(stamp)) {
	var partition int32
	for tick := time.Tick(g.Interval); ctx.Err() == nil; <-tick {
		g.mu.Lock()
		isOpen := len(g.pending) > 0
		g.mu.Unlock()
		if !isOpen {
			send(g.addPending(partition))
			partition = (partition + 1) % g.Partitions
		}
	}
}

func (g *Gauge) addPending(partition int32) stamp {
	s := stamp{partition, time.Now().UnixMicro()}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pending[s] = true
	return s
}

func (g *Gauge) startProgram(t *testing.T, cmd *exec.Cmd) (send func(stamp)) {
	d := StartDriver(t, g.Spec, cmd, Listener{
		OnLine: func(_, rest string) { g.observe(rest) },
		OnExit: func(log string) { g.observe("error the program has ended: " + log) },
	})
	d.AwaitReady(t)
	if g.Role == Consumer {
		d.Send("consume", g.Name, g.Topic)
	}
	verb := "send"
	if g.Role == Transactions {
		verb = "commit"
	}
	return func(s stamp) { d.Send(verb, g.Name, g.Topic, s.partition, g.Name, s.value) }
}

// StartProcess runs cmd until the test ends. log returns the end of its standard error.
func StartProcess(t *testing.T, name string, cmd *exec.Cmd) (log func() string) {
	file, err := os.Create(filepath.Join(testnode.TempDir(t), name+".log"))
	failOn(t, err)
	cmd.Stderr, cmd.SysProcAttr = file, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	failOn(t, cmd.Start())
	t.Cleanup(func() {
		failOn(t, cmd.Process.Kill())
		_ = cmd.Wait() // it was killed
	})
	failOn(t, file.Close())
	return func() string {
		text, err := os.ReadFile(file.Name())
		if err != nil {
			return err.Error()
		}
		return string(text[max(0, len(text)-4000):])
	}
}

func failOn(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (g *Gauge) startFranz(t *testing.T, work *sync.WaitGroup) (send func(stamp)) {
	ctx := t.Context()
	options := append([]kgo.Opt{kgo.SeedBrokers(g.Servers...), kgo.WithContext(ctx), kgo.RecordPartitioner(kgo.ManualPartitioner())}, g.Options...)
	if g.Role == Consumer {
		options = append(options, kgo.ConsumerGroup(g.Name), kgo.ConsumeTopics(g.Topic))
	}
	c, err := kgo.NewClient(options...)
	failOn(t, err)
	t.Cleanup(c.Close)
	work.Go(func() {
		for g.Role == Consumer && ctx.Err() == nil {
			fetches := c.PollFetches(ctx)
			fetches.EachError(func(_ string, _ int32, err error) { g.observe("error " + err.Error()) })
			fetches.EachRecord(func(r *kgo.Record) { g.observe(fmt.Sprintf("read %d %s %d", r.Partition, r.Value, r.Offset)) })
		}
	})
	return func(s stamp) {
		r := &kgo.Record{Topic: g.Topic, Partition: s.partition, Key: []byte(g.Name), Value: strconv.AppendInt(nil, s.value, 10)}
		c.Produce(ctx, r, func(_ *kgo.Record, err error) {
			if err != nil {
				g.observe(fmt.Sprintf("failed %d %d %v", s.partition, s.value, err))
			} else {
				g.observe(fmt.Sprintf("acked %d %d", s.partition, s.value))
			}
		})
	}
}

// observe takes "acked PARTITION VALUE", "failed PARTITION VALUE TEXT" or "read PARTITION VALUE OFFSET". Any other line is an error.
func (g *Gauge) observe(line string) {
	var event string
	var s stamp
	var offset int64
	fields, _ := fmt.Sscan(line, &event, &s.partition, &s.value, &offset)
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.pending, s)
	if (event != "acked" || fields != 3) && (event != "read" || fields != 4) {
		g.errs = append(g.errs, line)
		return
	}
	p := &g.partitions[s.partition]
	if event == "acked" {
		g.acked = append(g.acked, s)
		p.gap = max(p.gap, time.Since(time.UnixMicro(s.value))) // later records may have overtaken it
	} else {
		if p.next > 0 && offset > p.next {
			g.errs = append(g.errs, fmt.Sprintf("skipped from offset %d to %d of partition %d", p.next, offset, s.partition))
		}
		p.next = max(p.next, offset+1)
	}
	if !p.last.IsZero() {
		pause := time.Since(p.last)
		p.gap = max(p.gap, pause)
		if pause > time.Second && g.OnPause != nil {
			g.OnPause(g.Name, s.partition, pause)
		}
	}
	p.last, p.newest = time.Now(), max(p.newest, s.value)
}

// reached returns the time up to which the client has dealt with the records of all partitions.
func (g *Gauge) reached() time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	oldest := time.Now().UnixMicro()
	for _, p := range g.partitions {
		oldest = min(oldest, p.newest)
	}
	for s := range g.pending {
		oldest = min(oldest, s.value)
	}
	return time.UnixMicro(oldest)
}

// OngoingPause returns the longest wait that has not ended.
func (g *Gauge) OngoingPause() (longest time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range g.partitions {
		longest = max(longest, time.Since(p.last))
	}
	for s := range g.pending {
		longest = max(longest, time.Since(time.UnixMicro(s.value)))
	}
	return longest
}

// TakeGaps returns each partition's longest pause that has ended since the last call.
func (g *Gauge) TakeGaps() (gaps []time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range g.partitions {
		gaps, g.partitions[i].gap = append(gaps, g.partitions[i].gap), 0
	}
	return gaps
}

// TakeErrors returns the errors that have reached the application since the last call.
func (g *Gauge) TakeErrors() (errs []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	errs, g.errs = g.errs, nil
	return errs
}

// CheckNoErrors fails the test if TakeErrors returns any.
func (g *Gauge) CheckNoErrors(t *testing.T) {
	t.Helper()
	if errs := g.TakeErrors(); len(errs) > 0 {
		t.Errorf("%s had %d errors; the first: %s", g.Name, len(errs), errs[0])
	}
}

// AwaitProgress waits until the clients have dealt with all records that were sent before the call.
func AwaitProgress(t *testing.T, limit time.Duration, gauges []*Gauge) {
	t.Helper()
	for _, g := range gauges {
		g.begin()
	}
	now := time.Now()
	testnode.Until(t, limit, "progress of the clients", func() error {
		var stalled []string
		for _, g := range gauges {
			if g.reached().Before(now) {
				g.mu.Lock()
				stalled = append(stalled, fmt.Sprint(g.Name, g.errs[max(0, len(g.errs)-1):]))
				g.mu.Unlock()
			}
		}
		if len(stalled) > 0 {
			return fmt.Errorf("stalled, with their last errors: %v", stalled)
		}
		return nil
	})
}
