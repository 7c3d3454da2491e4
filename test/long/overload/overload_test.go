package overload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/test/harness/testnode"
)

const (
	memoryLimit    = 512 << 20
	openFiles      = 1024
	loadNetwork    = "127.0.77." // each load has an address of its own
	loadUser       = "careless"
	bystander      = "bystander"
	widePartitions = 100
)

// world is three nodes that share one listener with their clients. The loads go to node 1.
type world struct {
	*testnode.Cluster
	node             *testnode.Node
	metrics, console string
	browser          *http.Client
}

func TestAllLoadsAtOnce(t *testing.T) {
	if !testnode.Full() {
		t.Skip("takes 20 minutes: make full-overload")
	}
	minutes, err := strconv.ParseFloat(cmp.Or(os.Getenv("WEIR_OVERLOAD_MINUTES"), "20"), 64)
	check(t, err)
	w := start(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Duration(minutes*float64(time.Minute)))
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	for i, l := range w.loads() {
		running.Go(func() { w.run(ctx, t, l, fmt.Sprint(loadNetwork, i+1)) })
	}
	for name, probe := range w.probes(t) {
		running.Go(func() { watch(ctx, t, cancel, name, probe) })
	}
	// A follower that starts while the listener is full must get back in.
	clock.Sleep(ctx, clock.System{}, time.Duration(minutes*float64(time.Minute))*3/4)
	if ctx.Err() == nil {
		witness := w.Node(2).Client(t)
		w.Node(3).Restart(t)
		testnode.Until(t, time.Minute, "the restarted follower is in sync", func() error { return checkInSync(t.Context(), witness, 3) })
	}
	running.Wait()
	if !w.node.Running() {
		t.Fatalf("the node has ended with exit code %d", w.node.ExitCode())
	}
	w.checkMemory(t)
	w.checkVisible(t)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T) *world {
	w := &world{metrics: fmt.Sprint("127.0.0.1:", testnode.FreePort(t)), console: fmt.Sprint("127.0.0.1:", testnode.FreePort(t))}
	confined := confine(t) // before the cluster, so that its cgroup is removed after the node has gone
	w.Cluster = testnode.NewCluster(t, testnode.ClusterOptions{
		Members:  []testnode.Member{{Props: map[string]string{"weir.metrics.listener": w.metrics}}, {}, {}},
		Security: &testnode.Security{Protocol: "SASL_PLAINTEXT", Users: []string{loadUser, bystander}, NoAuthorizer: true},
		Props: map[string]string{
			"delegation.token.secret.key": "overload", "min.insync.replicas": "2",
			"offsets.topic.replication.factor": "3", "offsets.topic.num.partitions": "3",
			"transaction.state.log.replication.factor": "3", "transaction.state.log.num.partitions": "3",
		},
	})
	w.node = w.Node(1)
	w.node.SetBinary(confined)
	w.node.Launch(t, "--console", "--console-listen", w.console)
	w.Node(2).Launch(t)
	w.Node(3).Launch(t)
	for _, n := range w.Nodes {
		n.WaitReady(t)
	}
	w.createTopics(t)
	testnode.Until(t, testnode.Patience, "the console", func() (err error) {
		w.browser, err = signIn(w.console)
		return err
	})
	return w
}

// confine returns a program that runs weir within the limits.
func confine(t *testing.T) string {
	script := fmt.Sprintf("#!/bin/sh -e\nulimit -n %d\nunset GOMEMLIMIT\n", openFiles)
	if parent := os.Getenv("WEIR_CGROUP"); parent != "" {
		group, err := os.MkdirTemp(parent, "weir-overload-")
		check(t, err)
		t.Cleanup(func() { check(t, os.Remove(group)) })
		file := filepath.Join(group, "memory.max")
		if _, err := os.Stat(file); err != nil {
			file = filepath.Join(group, "memory.limit_in_bytes")
		}
		check(t, os.WriteFile(file, []byte(strconv.Itoa(memoryLimit)), 0))
		script += fmt.Sprintf("echo $$ > '%s/cgroup.procs'\nexec", group)
	} else {
		script += fmt.Sprintf(`exec unshare --map-root-user --mount sh -ec `+
			`'mount -t tmpfs none /sys/fs/cgroup; echo %d > /sys/fs/cgroup/memory.max; exec "$@"' -`, memoryLimit)
	}
	path := filepath.Join(t.TempDir(), "weir")
	check(t, os.WriteFile(path, fmt.Appendf(nil, "%s '%s' \"$@\"\n", script, testnode.Binary(t)), 0o755))
	return path
}

func (w *world) createTopics(t *testing.T) {
	client := w.Client(t)
	partitions := map[string]int32{"wide": widePartitions, "bombs": 1, bystander: 1}
	for i := range 10 { // what slow patterns are matched with
		partitions[fmt.Sprint(strings.Repeat("t", 240), i)] = 1
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	for name, n := range partitions {
		topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
		for p := range n {
			topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: []int32{1, 2, 3}})
		}
		req.Topics = append(req.Topics, topic)
	}
	res, err := req.RequestWith(t.Context(), client)
	check(t, err)
	for _, topic := range res.Topics {
		check(t, kerr.ErrorForCode(topic.ErrorCode))
	}
	admin := kadm.NewClient(client)
	testnode.Until(t, testnode.Patience, "the coordinators", func() error {
		return errors.Join(admin.FindGroupCoordinators(t.Context(), "a").Error(), admin.FindTxnCoordinators(t.Context(), "a").Error())
	})
	w.node.WaitLeaders(t)
}

// run applies a load until ctx ends, and logs its results.
func (w *world) run(ctx context.Context, t *testing.T, l load, from string) {
	var steps atomic.Int64
	var mu sync.Mutex
	results := map[string]int{}
	var workers sync.WaitGroup
	for range l.workers {
		workers.Go(func() {
			c := &conn{ctx: ctx, from: from, address: w.node.Addr}
			for ctx.Err() == nil {
				next := time.Now().Add(l.interval)
				result := describe(l.step(c, int(steps.Add(1))))
				mu.Lock()
				results[result]++
				mu.Unlock()
				clock.Sleep(ctx, clock.System{}, time.Until(next))
			}
		})
	}
	workers.Wait()
	t.Logf("%s: %v", l.name, results)
	for _, want := range l.want {
		if results[describe(want)] == 0 {
			t.Errorf("%s: the result was never %s", l.name, describe(want))
		}
	}
}

func describe(err error) string {
	switch code, ok := errors.AsType[*kerr.Error](err); {
	case ok:
		return code.Message
	case err == nil:
		return "ok"
	case errors.Is(err, errRefused):
		return "refused"
	}
	return "disconnected"
}

// watch repeats a probe every second, and ends the run at its first failure.
func watch(ctx context.Context, t *testing.T, stop func(), name string, probe func(context.Context, int) error) {
	var slowest time.Duration
	i := 0
	for ; ctx.Err() == nil; i++ {
		attempt, cancel := context.WithTimeout(t.Context(), testnode.Patience)
		began := time.Now()
		err := probe(attempt, i)
		cancel()
		if err != nil {
			t.Errorf("%s, attempt %d: %v", name, i, err)
			stop()
		}
		slowest = max(slowest, time.Since(began))
		clock.Sleep(ctx, clock.System{}, time.Second)
	}
	t.Logf("%s: %d attempts, the slowest took %v", name, i, slowest.Round(time.Millisecond))
}

// probes are what must work throughout.
func (w *world) probes(t *testing.T) map[string]func(context.Context, int) error {
	options := append(w.Secured.ClientOptions(bystander), kgo.SeedBrokers(w.node.Addr), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	steady, witness := w.node.ClientAs(t, bystander), w.Node(2).Client(t)
	prober := &http.Client{Timeout: testnode.Patience, Transport: &http.Transport{DisableKeepAlives: true}}
	write := func(ctx context.Context, c *kgo.Client) error {
		return c.ProduceSync(ctx, &kgo.Record{Topic: bystander, Value: make([]byte, 1000)}).FirstErr()
	}
	return map[string]func(context.Context, int) error{
		"node 1 is in every ISR": func(ctx context.Context, _ int) error { return checkInSync(ctx, witness, 1) },
		"the liveness probe": func(context.Context, int) error {
			_, err := get(prober, "http://"+w.metrics+"/livez")
			return err
		},
		"the bystander's writes": func(ctx context.Context, _ int) error { return write(ctx, steady) },
		"a new client's write": func(ctx context.Context, _ int) error {
			c, err := kgo.NewClient(options...)
			if err != nil {
				return err
			}
			defer c.Close()
			return write(ctx, c)
		},
		"the bystander's admin requests": func(ctx context.Context, i int) error { return administer(ctx, steady.Broker(1), i) },
	}
}

// administer creates and deletes a topic. A request that ran twice would fail.
func administer(ctx context.Context, node *kgo.Broker, i int) error {
	name := fmt.Sprint("created-", i)
	create, remove := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewPtrDeleteTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}}
	remove.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}
	created, err := create.RequestWith(ctx, node)
	if err != nil {
		return err
	}
	removed, err := remove.RequestWith(ctx, node)
	if err != nil {
		return err
	}
	return errors.Join(kerr.ErrorForCode(created.Topics[0].ErrorCode), kerr.ErrorForCode(removed.Topics[0].ErrorCode))
}

func checkInSync(ctx context.Context, witness *kgo.Client, id int32) error {
	res, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, witness.Broker(2))
	if err != nil {
		return err
	}
	for _, topic := range res.Topics {
		for _, p := range topic.Partitions {
			if slices.Contains(p.Replicas, id) && !slices.Contains(p.ISR, id) {
				return fmt.Errorf("the ISR of %.40s-%d is %v", *topic.Topic, p.Partition, p.ISR)
			}
		}
	}
	return nil
}

func (w *world) checkMemory(t *testing.T) {
	p, err := procfs.NewProc(w.node.PID())
	check(t, err)
	status, err := p.NewStatus()
	check(t, err)
	stat, err := p.Stat()
	check(t, err)
	t.Logf("node 1: peak memory %d MiB, now %d MiB, %.0f s of CPU", status.VmHWM>>20, status.VmRSS>>20, stat.CPUTime())
	if status.VmHWM > memoryLimit {
		t.Error("that is above the limit")
	}
}

// checkVisible checks that the loads have reached their limits, and that the log, the metrics and weir doctor say so.
func (w *world) checkVisible(t *testing.T) {
	log := w.node.LogText(t)
	if !strings.Contains(log, "limit_mib=512") || strings.Contains(log, "too many open files") || strings.Contains(log, "out of file descriptors") {
		t.Error("the node has not found its memory limit, or has run out of files")
	}
	metrics, err := get(&http.Client{Timeout: testnode.Patience, Transport: new(http.Transport)}, "http://"+w.metrics+"/metrics")
	check(t, err)
	t.Log(strings.Join(regexp.MustCompile(`(?m)^weir_limit_.*`).FindAllString(metrics, -1), "\n"))
	doctor := testnode.Weir(t, "", "doctor", "--quick", "--bootstrap-server", w.node.Addr, "--command-config", w.Secured.ClientProperties(testnode.AdminUser))
	for _, name := range []string{
		"client_connections", "metrics_connections", "decompression_large_bytes", "producer_ids", "transactional_id_bytes", "group_bytes",
	} {
		if !regexp.MustCompile(`limit=` + name + ` .*` + regexp.QuoteMeta(loadNetwork)).MatchString(log) {
			t.Errorf("no warning names %s and the client", name)
		}
		if !regexp.MustCompile(`weir_limit_reached_total\{limit="` + name + `"\} [1-9]`).MatchString(metrics) {
			t.Errorf("the metrics do not show that %s was reached", name)
		}
		if !strings.Contains(doctor.Stdout, name) {
			t.Errorf("weir doctor does not mention %s:\n%s%s", name, doctor.Stdout, doctor.Stderr)
		}
	}
}
