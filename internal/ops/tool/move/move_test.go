package move_test

import (
	"bufio"
	"crypto/rand"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

var onKafka = flag.Bool("kafka", false, "run the commands against Apache Kafka")

type operator struct {
	*testing.T
	addr string
}

func (o operator) words(line string) []string {
	return append(strings.Fields(line), "--bootstrap-server", o.addr)
}

func (o operator) try(line string, code int, pattern string) error {
	out := testnode.Weir(o.T, "", o.words(line)...)
	text := strings.Join(strings.Fields(out.Stdout+out.Stderr), " ")
	if out.Code != code || !regexp.MustCompile(pattern).MatchString(text) {
		return fmt.Errorf("%s: exit code %d and %q, want %d and %s", line, out.Code, text, code, pattern)
	}
	return nil
}

func (o operator) expect(line string, code int, pattern string) {
	o.Helper()
	if err := o.try(line, code, pattern); err != nil {
		o.Fatal(err)
	}
}

func (o operator) await(line, pattern string) {
	o.Helper()
	testnode.Until(o.T, testnode.Patience, line, func() error { return o.try(line, 0, pattern) })
}

// expectNoThrottles also looks for the records of throttles.
func (o operator) expectNoThrottles() {
	o.Helper()
	o.await("configs --describe --entity-type brokers --entity-default", `are:( min.insync.replicas=2 \S+ \S+ \S+)?$`)
	o.await("configs --describe --topic t", `are:$`)
}

// expectUnattendedEnd expects the controller to remove the throttles, which only Weir's does.
func (o operator) expectUnattendedEnd() {
	o.Helper()
	if *onKafka {
		o.expect("move wait", 0, `Nothing is moving`)
	}
	o.expectNoThrottles()
}

// launch returns a command that is waiting for its moves.
func (o operator) launch(line string) *exec.Cmd {
	o.Helper()
	cmd := exec.CommandContext(o.Context(), testnode.Binary(o.T), o.words(line)...)
	stderr, err := cmd.StderrPipe()
	if err != nil {
		o.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		o.Fatal(err)
	}
	var lines []string
	for scanner := bufio.NewScanner(stderr); scanner.Scan(); {
		if strings.Contains(scanner.Text(), "running") {
			return cmd
		}
		lines = append(lines, scanner.Text())
	}
	o.Fatalf("%s: %q", line, lines)
	return nil
}

// startCluster returns two brokers. The first has two disks, and the topic t with four partitions of 4 MB.
func startCluster(t *testing.T) (operator, *testnode.Cluster) {
	system := testnode.Ours
	if *onKafka {
		system = testnode.Apache
	}
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{System: system, LogDirs: 2}, {System: system, Roles: testnode.BrokerOnly}},
		Props: map[string]string{
			"replica.fetch.max.bytes": "100000", "replica.fetch.backoff.ms": "50", "replica.fetch.wait.max.ms": "50",
		},
	})
	c.Start(t)
	o := operator{t, c.Node(1).Addr}
	o.await("topics --create --topic t --replica-assignment 1,1,1,1", "Created")
	producer := c.Client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	value := make([]byte, 100_000)
	rand.Read(value)
	for i := range int32(160) {
		record := &kgo.Record{Topic: "t", Partition: i % 4, Value: value}
		if err := producer.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	return o, c
}

func TestMove(t *testing.T) {
	o, c := startCluster(t)
	const slowly = " --throttle 1kB/s"
	o.expect("move topic t --to 2 --dry-run", 0, `TO-COPY t 0 1 2 4 MB .*16 MB to copy.*nothing was changed`)
	o.expect("move topic t --to 2 --dry-run -o json", 0, `"copiedBytes": ?4\d{6}`)
	o.expect("move list", 0, `Nothing is moving`)
	o.expect("move topic t --from 2 --to 1", 0, `Nothing to move. t has no replica on broker 2; it is on broker 1`)
	o.expect("rebalance --sample 6s", 0, `measuring traffic for up to 6s`)

	// Ctrl-C
	cmd := o.launch("move topic t --to 2" + slowly)
	o.expect("move list", 0, `t-3 1 2 .* of 4 MB 1 kB/s weir move`)
	cmd.Process.Signal(os.Interrupt)
	cmd.Wait()
	o.expect("move list", 0, `Nothing is moving`)
	o.expectNoThrottles()

	// Moves that start at once keep each other's throttles, and so does a cancellation.
	var wg sync.WaitGroup
	for n := range 3 {
		wg.Go(func() {
			if err := o.try(fmt.Sprintf("move partition t-%d --to 2 --no-wait", n)+slowly, 0, `Started`); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	o.await("move list", `(1 kB/s weir move.*){3}`)
	o.expect("move cancel t-0 t-3", 1, `t-3 is not moving`)
	o.expect("move cancel t-0", 0, `Cancelled 1 move`)
	o.expect("move list", 0, `PROBLEM t-1 .* 1 kB/s weir move t-2 .* 1 kB/s weir move$`)
	o.expect("move cancel --all", 0, `Cancelled 2 moves`)
	o.expectNoThrottles()

	// An operator's own rate is replaced only with consent, and returns, although the move's command was killed.
	const own = " --entity-type brokers --entity-name 2"
	o.expect("configs --alter --add-config follower.replication.throttled.rate=500"+own, 0, ``)
	o.await("move partition t-0 --to 1,2 --replicas 2 --dry-run", `500 B/s is set already`)
	cmd = o.launch("move partition t-0 --to 2,1 --replicas 2" + slowly)
	cmd.Process.Kill()
	cmd.Wait()
	o.expect("move throttle 1GB/s", 1, `Broker 2 has .*=500.* add --yes`)
	o.expect("move throttle 1GB/s --yes", 0, `is 1 GB/s`)
	o.expectUnattendedEnd()
	o.expect("move wait -o json", 0, `^\[\]`)
	o.await("configs --describe"+own, `are: follower.replication.throttled.rate=500 `)
	o.expect("configs --alter --delete-config follower.replication.throttled.rate"+own, 0, ``)

	o.expect("move leader t-0 --to 2", 0, `Broker 2 leads t-0`)
	o.expect("move leader t-0 --to 1", 0, `t 0 2,1 1,2 .* Broker 1 leads t-0`)
	o.expect("move leader t-1 --to 2", 1, `has no replica`)
	o.expect("move partition t-0 --to 2 --replicas 1", 1, `factor falls.* add --yes`)
	o.expect("move partition t-0 --to 2 --replicas 1 --yes", 0, `Finished 1 move`)

	// Between disks
	dirs := strings.Split(c.Node(1).Prop("log.dirs"), ",")
	o.expect("move topic t --from 1 --to-dir "+dirs[0], 0, `Finished`)
	toSecond := "move topic t --from 1 --to-dir " + dirs[1]
	o.expect(toSecond+slowly+" --no-wait", 0, `Started 3 moves`)
	o.expect("move list", 0, `t-1 1:`+dirs[0]+` 1:`+dirs[1]+` .* 1 kB/s weir move`)
	const first = " --entity-type brokers --entity-name 1"
	o.expect("configs --alter --add-config cordoned.log.dirs="+dirs[0]+first, 0, ``)
	o.await("configs --describe"+first, `cordoned.log.dirs=`)
	o.expect("move cancel t-1", 1, `first take \S+ out of cordoned.log.dirs of broker 1`)
	o.expect("configs --alter --delete-config cordoned.log.dirs"+first, 0, ``)
	o.await("move cancel t-1", `Cancelled`)
	cmd = o.launch(toSecond)
	c.Node(1).Restart(t)
	o.await("move throttle 1GB/s", `is 1 GB/s`)
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
	o.expect(toSecond, 0, `Nothing to move`)
	o.expectNoThrottles()

	o.expect("move partition t-1 --from 1 --no-wait --to-dir "+dirs[0], 0, `Started`)
	o.expectUnattendedEnd()

	o.expect("move topic t --from 1", 0, `Finished 3 moves`)
	o.expectNoThrottles()
	o.expect("topic describe t -o json", 0, `("leader": ?2.*){4}`)
	o.expect("get-offsets --topic t", 0, `t:0:40 t:1:40 t:2:40 t:3:40`)
}
