package bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"weir/test/harness/testnode"
)

const (
	sourceClusterID = "bWlycm9yLXNvdXJjZS0wMQ"
	// Each of twelve producers sends ten records of 1 KiB per interval, which makes 5 MB/s.
	mirrorInterval  = 24 * time.Millisecond
	mirrorBurst     = 0.3 * gb
	mirrorWarmLimit = 2 * time.Minute
)

// copying is a destination together with the process that copies to it, if that is another one.
type copying struct {
	System
	copier int
}

func (c copying) Pids() []int { return append(c.System.Pids(), c.copier) }

// mirroring compares a link with MirrorMaker 2. The source is a Weir node for both, and its CPU time does not count.
func mirroring(b *Bench) {
	source := oneNode{testnode.New(b.T, testnode.Options{Binary: b.binary(), ClusterID: sourceClusterID, Props: b.properties(nil)})}
	source.Launch(b.T)
	source.Ready(b.T)
	from := createTopic(b.T, source, "orders", partitions, 1)
	to := b.startCopy(source, from.name)

	fast := newProducers(b.T, from, defaultLoad, clients)
	defer fast.close()
	slow := newProducers(b.T, from, load{valueBytes: 1 << 10, batchBytes: pacedBatch, acks: -1}, partitions)
	defer slow.close()
	copyBurst := func() (w work) {
		w.took = time.Duration(float64(time.Second) * timed(func() {
			w = fast.run(b.T, amount[int64](b, mirrorBurst, 2<<20), inFlight, nil).work
			b.awaitCopy(from, to)
		}))
		return w
	}
	rounds, steady := b.warmUp(func() { copyBurst() }, warming{minRounds: warmBytes / mirrorBurst, flat: 2, limit: mirrorWarmLimit})
	b.paced(slow, to, mirrorInterval, amount(b, 15*time.Second, mirrorInterval)) // small requests and fetches run other code
	compilerPercent := b.watchCompilers()
	for range amount(b, 3, 1) {
		b.quiesce()
		var w work
		c := b.meter(func() { w = copyBurst() })
		b.put(figure{Name: "Rate at full speed", Unit: "MB/s", More: true}, float64(w.bytes)/w.took.Seconds()/1e6)
		b.put(figure{Name: "CPU at full speed", Unit: "s/GB", goal: 0.2}, c.seconds/(float64(w.bytes)/gb))
		b.put(figure{Name: memoryRow, Unit: "MB"}, c.peak/1e6)

		b.quiesce()
		var lags []time.Duration
		c = b.meter(func() { _, lags = b.paced(slow, to, mirrorInterval, amount(b, 5*time.Second, 4*mirrorInterval)) })
		b.put(figure{Name: "CPU at 5 MB/s, with consumers", Unit: "s/GB"}, c.seconds/(float64(int64(len(lags))*slow[0].bytes())/gb))
		b.put(figure{Name: "Lag at 5 MB/s, p50", Unit: "ms"}, quantile(lags, 0.50))
		b.put(figure{Name: "Lag at 5 MB/s, p99", Unit: "ms", limit: 100}, quantile(lags, 0.99))
	}
	if b.side == kafkaSide {
		b.result.WarmUpRounds, b.result.Steady, b.result.CompilerPercent = rounds, steady, compilerPercent()
	}
}

// startCopy starts the side's destination and its copy of a topic, and returns the topic there.
func (b *Bench) startCopy(source System, name string) (to topic) {
	if b.side == kafkaSide {
		b.output(exec.Command(testnode.Oracle(b.T), "mirror"))
	}
	b.startNode(nil, nil)
	if b.side == kafkaSide {
		b.System, name = copying{b.System, b.startMirrorMaker(source, name)}, "source."+name
	} else {
		b.output(exec.Command(b.binary(), "mirror", "--bootstrap-server", b.System.Bootstrap()[0], "--create", "--name", "bench",
			"--source-bootstrap-server", source.Bootstrap()[0], "--topics", name))
	}
	c := mustDial(b.T, b.System)
	defer c.close()
	pollEvery(b.T, askEvery, readyLimit, "the destination has "+name, func() (err error) {
		if to, err = c.leaders(name); err == nil {
			_, err = to.ends()
		}
		return err
	})
	return to
}

// startMirrorMaker returns the id of a process with the heap of its start script, and only the settings that single nodes need.
func (b *Bench) startMirrorMaker(source System, name string) int {
	settings := fmt.Sprintf("clusters=source,target\nsource.bootstrap.servers=%s\ntarget.bootstrap.servers=%s\n"+
		"source->target.enabled=true\nsource->target.topics=%s\nreplication.factor=1\n", source.Bootstrap()[0], b.System.Bootstrap()[0], name)
	for _, own := range []string{"checkpoints.topic", "heartbeats.topic", "offset-syncs.topic", "offset.storage", "status.storage", "config.storage"} {
		settings += own + ".replication.factor=1\n"
	}
	file := filepath.Join(b.TempDir(), "mm2.properties")
	b.check(os.WriteFile(file, []byte(settings), 0o644))
	cmd := b.javaTool("connect-mirror-maker", file)
	cmd.Env = append(cmd.Env, "KAFKA_HEAP=-Xms256M -Xmx2G", "KAFKA_LOG=ERROR")
	cmd.Stderr, cmd.SysProcAttr = os.Stderr, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	b.check(cmd.Start())
	b.Cleanup(func() {
		b.check(cmd.Process.Kill())
		if err := cmd.Wait(); cmd.ProcessState.Exited() {
			b.Errorf("MirrorMaker ended early: %v", err)
		}
	})
	return cmd.Process.Pid
}

// awaitCopy waits until the destination has as many records as the source.
func (b *Bench) awaitCopy(from, to topic) {
	want, err := from.ends()
	b.check(err)
	pollEvery(b.T, askEvery, readyLimit, "the copy of "+from.name, func() error {
		got, err := to.ends()
		if err == nil && sum(got) != sum(want) {
			err = fmt.Errorf("%d of %d records", sum(got), sum(want))
		}
		return err
	})
}
