package clients

import (
	"bytes"
	"flag"
	"fmt"
	"os/exec"
	"strconv"
	"syscall"
	"testing"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

// copyNumbers has programs copy numbers from one topic to another, each in transactions with its own id that also commit the
// offsets of their common group, while the coordinators are killed. Whoever reads what is committed must find each number
// once. A program is started as PROGRAM ADDR SOURCE TARGET GROUP ID and leaves at the end of its input.
func copyNumbers(t *testing.T, programs ...*exec.Cmd) {
	t.Helper()
	x := startTrio(t, "source", "target")
	out := x.shelf("target")
	var workers []*worker
	for i, cmd := range programs {
		cmd.Args = append(cmd.Args, x.seeds(), "source", "target", "copiers", fmt.Sprint("copier-", i))
		workers = append(workers, startWorker(t, cmd, func(string) {}))
	}
	numbers := testnode.Rounds(900, 30_000)
	x.ordeal(numbers, x.feeder("source"), func() int {
		for _, w := range workers {
			w.alive()
		}
		return len(out.values(t))
	}, victim{group: "copiers"}, victim{txn: "copier-0"})
	for _, w := range workers {
		w.stop(nil)
	}
	once(t, out.values(t), numbers)
}

const confluentKafkaTxn = "confluent-kafka==2.8.2"

var newestLibrdkafka = flag.Bool("newest-librdkafka", false, "TestConfluentTransactions: use the release that is known to hang")

// TestConfluentTransactions: librdkafka 2.8. Later ones may hang in send_offsets_to_transaction, without asking any broker, once
// the group's coordinator has gone from the metadata (librdkafka issue 5511).
func TestConfluentTransactions(t *testing.T) {
	together(t)
	release := confluentKafkaTxn
	if *newestLibrdkafka {
		release = confluentKafka
	}
	copier := func() *exec.Cmd {
		return exec.Command(python(t, release), "testdata/confluent_copy.py")
	}
	copyNumbers(t, copier(), copier())
}

// TestKafkaJSTransactions: kafkajs, which does not tell the coordinator its generation with the offsets, so that only one at a
// time can be exact.
func TestKafkaJSTransactions(t *testing.T) {
	if !testnode.Full() {
		t.Skip("WEIR_FULL=1 runs more clients")
	}
	copyNumbers(t, node(t, "kafkajs_copy.js", "kafkajs", clientlib.KafkaJSVersion))
}

// TestKcatTransactions: every run of kcat is one transaction. A group of one kcat reads what is committed.
func TestKcatTransactions(t *testing.T) {
	if !testnode.Full() {
		t.Skip("WEIR_FULL=1 runs more clients")
	}
	if _, err := exec.LookPath("kcat"); err != nil {
		t.Fatalf("kcat is missing: apt-get install kcat")
	}
	x := startTrio(t, "source")
	out := x.shelf("source")
	feed := func(from, to int) {
		for part := from; part < to; part += 200 {
			var in bytes.Buffer
			for i := part; i < min(part+200, to); i++ {
				fmt.Fprintf(&in, "%d:%d\n", i, i)
			}
			client(t, in.Bytes(), "kcat", "-b", x.seeds(), "-P", "-t", "source", "-K", ":", "-X", "transactional.id=kcat")
		}
	}
	seen := map[string]bool{}
	read := make(chan string, 1000)
	reader := startWorker(t, exec.Command("kcat", "-b", x.seeds(), "-G", "kcats", "-u", "-q", "-f", "%s\n", "-X", "auto.offset.reset=earliest",
		"-X", "isolation.level=read_committed", "-X", "fetch.wait.max.ms=50", "source"), func(line string) { read <- line })
	numbers := 6_000
	x.ordeal(numbers, feed, func() int {
		reader.alive()
		for {
			select {
			case line := <-read:
				seen[line] = true
				if _, err := strconv.Atoi(line); err != nil {
					t.Fatalf("the group reads %q", line)
				}
			default:
				return min(len(seen), len(out.values(t)))
			}
		}
	}, victim{group: "kcats"}, victim{txn: "kcat"})
	reader.stop(syscall.SIGTERM)
	once(t, out.values(t), numbers)
}
