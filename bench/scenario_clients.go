package bench

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"time"

	"weir/test/harness/testnode"
)

// javaTool returns one of Apache Kafka's tools, with the JVM settings that its users have.
func (b *Bench) javaTool(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(testnode.Oracle(b.T), append([]string{name}, args...)...)
	cmd.Env = append(os.Environ(), "KAFKA_FAST=", "KAFKA_JVM="+testnode.ScriptJVMOptions)
	if b.short {
		cmd.Env = append(cmd.Env, "KAFKA_FAST=1")
	}
	return cmd
}

// output runs a command to its end, or kills it after the timeout.
func (b *Bench) output(cmd *exec.Cmd) []byte {
	b.Helper()
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = &stdout, &stderr, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	b.check(cmd.Start())
	timeout := time.AfterFunc(patience, func() { _ = cmd.Process.Kill() }) // Wait reports it
	defer timeout.Stop()
	if err := cmd.Wait(); err != nil {
		b.Fatalf("%v: %v\n%.4000s%.4000s", cmd.Args, err, &stdout, &stderr)
	}
	return stdout.Bytes()
}

// find returns the number that the pattern captures in a tool's output.
func (b *Bench) find(out []byte, pattern string) float64 {
	b.Helper()
	found := regexp.MustCompile(pattern).FindSubmatch(out)
	if found == nil {
		b.Fatalf("nothing matches %s in:\n%s", pattern, out)
	}
	v, err := strconv.ParseFloat(string(found[1]), 64)
	b.check(err)
	return v
}

// payloadFile writes lines of 1 KiB and returns the path.
func (b *Bench) payloadFile(lines int64) string {
	b.Helper()
	f, err := os.Create(filepath.Join(testnode.TempDir(b.T), "payload"))
	b.check(err)
	w, values := bufio.NewWriterSize(f, 1<<20), payloads()
	for i := range lines {
		fmt.Fprintf(w, "%s\n", values[i%int64(len(values))]) // Flush returns the first error
	}
	b.check(errors.Join(w.Flush(), f.Close()))
	return f.Name()
}

// payloads returns different values of 1 KiB.
func payloads() [][]byte {
	random, values := rand.New(rand.NewPCG(1, 1)), make([][]byte, 1000)
	for i := range values {
		values[i] = logLine(nil, 1<<10, random)
	}
	return values
}

// javaProducer runs kafka-producer-perf-test with its defaults. The rate that it reports leaves out the start of its JVM.
func javaProducer(b *Bench) func() {
	path := b.payloadFile(1000)
	return func() {
		records := volume[int64](b, 300_000, 2000)
		tp := b.topic(partitions, members)
		written := b.fill(tp, defaultLoad, 1) // returns when the followers fetch the new topic
		cmd := b.javaTool("kafka-producer-perf-test", "--payload-file", path, "--topic", tp.name, "--num-records", fmt.Sprint(records),
			"--throughput", "-1", "--producer-props", "bootstrap.servers="+b.System.Bootstrap()[0])
		b.throughput(func() work {
			rate := b.find(b.output(cmd), `([\d.]+) records/sec \([\d.]+ MB/sec\), [\d.]+ ms avg.*95th`)
			return work{bytes: records << 10, took: time.Duration(float64(records) / rate * float64(time.Second))}
		})
		b.ends(tp, written.records+records)
		b.drop(tp)
	}
}

// kcat measures librdkafka. The time includes the start of the process, which takes milliseconds.
func (b *Bench) kcat(tp topic, bytes int64, args ...string) (out []byte) {
	cmd := b.newKcat(tp, args...)
	b.throughput(func() work {
		start := time.Now()
		out = b.output(cmd)
		return work{bytes: bytes, took: time.Since(start)}
	})
	return out
}

// withKcat has kcat write the production's bytes.
func (p production) withKcat(b *Bench) func() {
	lines := amount(b, p.bytes>>10, 2000)
	path := b.payloadFile(lines)
	return func() {
		tp := b.topic(p.shape.partitions, p.shape.replicas)
		written := b.fill(tp, defaultLoad, 1) // returns when the followers fetch the new topic
		records, args := lines, []string{"-P"}
		if b.smallRequests {
			records /= 20
			args = append(args, "-c", fmt.Sprint(records), "-X", "batch.num.messages=2", "-X", "sticky.partitioning.linger.ms=0")
		}
		b.kcat(tp, records<<10, append(args, "-l", path)...)
		b.ends(tp, written.records+records)
		b.drop(tp)
	}
}

func kcatConsumer(b *Bench) func() {
	tp := b.keptTopic(partitions, 1)
	written := b.fill(tp, defaultLoad, amount[int64](b, gb/2, 2<<20))
	return func() {
		records, args := written.records, []string{"-C", "-q", "-o", "beginning", "-f", "."}
		if b.smallRequests {
			records /= 3
			args = append(args, "-X", "message.max.bytes=1000", "-X", fmt.Sprint("fetch.max.bytes=", smallFetchBytes))
		}
		if out := b.kcat(tp, records<<10, append(args, "-c", fmt.Sprint(records))...); int64(len(out)) != records {
			b.Fatalf("read %d records, want %d", len(out), records)
		}
	}
}
