package bench

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"os/exec"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

// The sizes of the values that the paired loads write.
const (
	largeValueBytes = 1 << 10
	smallValueBytes = 300
)

// endlessClient works until its context ends. It returns only then, or with an error.
type endlessClient func(context.Context) error

// connector prepares a client of a topic.
type connector func(*Bench, topic) endlessClient

func (b *Bench) newKcat(tp topic, args ...string) *exec.Cmd {
	return exec.Command("kcat", append([]string{"-b", b.System.Bootstrap()[0], "-t", tp.name}, args...)...)
}

// connectKcat has kcat write records of 1 KiB.
func connectKcat(bytesPerSecond float64, args ...string) connector {
	return func(b *Bench, tp topic) endlessClient {
		cmd := b.newKcat(tp, append([]string{"-P"}, args...)...)
		lines := append(bytes.Join(payloads(), []byte("\n")), '\n')
		cmd.Stdin = &lineFeed{lines: lines, bytesPerSecond: bytesPerSecond}
		return runEndlessly(cmd)
	}
}

func connectJava(b *Bench, tp topic) endlessClient {
	return runEndlessly(b.javaTool("kafka-producer-perf-test", "--payload-file", b.payloadFile(1000),
		"--topic", tp.name, "--num-records", fmt.Sprint(math.MaxInt32), "--throughput", "-1",
		"--producer-props", "bootstrap.servers="+b.System.Bootstrap()[0]))
}

// connectAwaiting has producers wait for the acknowledgement of each small record.
func connectAwaiting(b *Bench, tp topic) endlessClient {
	all := make(crowd, 16)
	for i := range all {
		all[i] = b.connectFranz(kgo.DefaultProduceTopic(tp.name))
	}
	return func(ctx context.Context) error {
		// Closing also ends a write whose response does not come.
		context.AfterFunc(ctx, all.close)
		var writers errgroup.Group
		for _, client := range all {
			writers.Go(func() error {
				for {
					err := client.ProduceSync(ctx, newSmallRecord()).FirstErr()
					if ctx.Err() != nil {
						return nil
					}
					if err != nil {
						return err
					}
				}
			})
		}
		return writers.Wait()
	}
}

// runEndlessly makes a client of a command that never ends by itself.
func runEndlessly(cmd *exec.Cmd) endlessClient {
	return func(ctx context.Context) error {
		err := runCommand(ctx, cmd)
		if ctx.Err() != nil {
			return nil
		}
		if err == nil {
			return fmt.Errorf("%v has ended early", cmd.Args)
		}
		return err
	}
}

// runCommand runs a command to its end, or kills it when the context ends.
func runCommand(ctx context.Context, cmd *exec.Cmd) error {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() }) // Wait reports it
	defer stop()
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("%v: %w\n%.4000s", cmd.Args, err, &stderr)
	}
	return nil
}

// unpaced is the rate of a lineFeed that never waits.
const unpaced = 0

// lineFeed repeats its lines without end.
type lineFeed struct {
	lines          []byte
	bytesPerSecond float64
	start          time.Time
	sent           int
}

func (f *lineFeed) Read(p []byte) (int, error) {
	if f.sent == 0 {
		f.start = time.Now()
	}
	if f.bytesPerSecond != unpaced {
		due := time.Duration(float64(f.sent) / f.bytesPerSecond * float64(time.Second))
		time.Sleep(time.Until(f.start.Add(due)))
	}
	n := copy(p, f.lines[f.sent%len(f.lines):])
	f.sent += n
	return n, nil
}
