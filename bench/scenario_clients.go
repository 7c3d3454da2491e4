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
