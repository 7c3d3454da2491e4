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

// atRate converts the rate that a tool reports, which leaves out the start of its JVM.
func atRate(records, size int64, perSecond float64) work {
	return work{bytes: records * size, records: records, took: time.Duration(float64(records) / perSecond * float64(time.Second))}
}

// javaProduce runs kafka-producer-perf-test with its defaults against a new topic.
func (b *Bench) javaProduce(replicas int16, records, size int64, g goals, payload ...string) {
	tp := b.topic(partitions, replicas)
	written := b.fill(tp, defaultLoad, 1) // returns when the followers fetch the new topic
	cmd := b.javaTool("kafka-producer-perf-test", append(payload,
		"--topic", tp.name, "--num-records", fmt.Sprint(records), "--throughput", "-1", "--print-metrics",
		"--producer-props", "bootstrap.servers="+b.System.Bootstrap()[0])...)
	b.throughput(g, func() work {
		out := b.output(cmd)
		w := atRate(records, size, b.find(out, `([\d.]+) records/sec \([\d.]+ MB/sec\), [\d.]+ ms avg.*95th`))
		w.requests = int64(b.find(out, `producer-metrics:request-total:\S+\s*: ([\d.]+)`))
		return w
	})
	b.ends(tp, written.records+records)
	b.drop(tp)
}

func javaProducer(b *Bench) {
	b.javaProduce(1, volume[int64](b, 1_000_000, 2000), 1000, goals{rate: 1.1, cpu: 0.5}, "--record-size", "1000")
}

func javaClusterProducer(b *Bench) func() {
	path := b.payloadFile(1000)
	return func() {
		b.javaProduce(members, volume[int64](b, 300_000, 2000), 1<<10, goals{rate: 3, cpu: 0.2}, "--payload-file", path)
	}
}

func javaConsumer(b *Bench) func() {
	tp := b.keptTopic(partitions, 1)
	written := b.fill(tp, load{valueBytes: 1000, batchBytes: javaBatch, acks: -1}, volume[int64](b, gb, 2<<20))
	b.coordinator(ofGroups, "any")
	round := 0
	return func() {
		round++
		cmd := b.javaTool("kafka-consumer-perf-test", "--topic", tp.name, "--group", fmt.Sprint(tp.name, "-", round),
			"--num-records", fmt.Sprint(written.records), "--timeout", "60000", "--bootstrap-server", b.System.Bootstrap()[0])
		b.throughput(goals{rate: 1, cpu: 0.75}, func() work {
			const columns = `(?m)^[^,]+, [^,]+, [\d.]+, [\d.]+, ` // start, end, MB, MB/s; then records and records/s
			out := b.output(cmd)
			if read := int64(b.find(out, columns+`(\d+),`)); read != written.records {
				b.Fatalf("read %d records, want %d", read, written.records)
			}
			return atRate(written.records, 1000, b.find(out, columns+`\d+, ([\d.]+),`))
		})
	}
}

// kcat runs librdkafka with its defaults. The time includes the start of the process, which takes milliseconds.
func (b *Bench) kcat(tp topic, records int64, args ...string) (out []byte) {
	cmd := exec.Command("kcat", append([]string{"-b", b.System.Bootstrap()[0], "-t", tp.name}, args...)...)
	b.throughput(goals{rate: 1, cpu: 1}, func() work {
		start := time.Now()
		out = b.output(cmd)
		return work{bytes: records << 10, records: records, took: time.Since(start)}
	})
	return out
}

func kcatProducer(b *Bench) func() {
	records := volume[int64](b, 300_000, 2000)
	path := b.payloadFile(records)
	return func() {
		tp := b.topic(partitions, members)
		written := b.fill(tp, defaultLoad, 1) // returns when the followers fetch the new topic
		b.kcat(tp, records, "-P", "-l", path)
		b.ends(tp, written.records+records)
		b.drop(tp)
	}
}

func kcatConsumer(b *Bench) func() {
	tp := b.keptTopic(partitions, 1)
	written := b.fill(tp, defaultLoad, volume[int64](b, gb/2, 2<<20))
	return func() {
		out := b.kcat(tp, written.records, "-C", "-q", "-o", "beginning", "-c", fmt.Sprint(written.records), "-f", ".")
		if int64(len(out)) != written.records {
			b.Fatalf("read %d records, want %d", len(out), written.records)
		}
	}
}
