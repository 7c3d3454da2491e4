package bench

import (
	"errors"
	"math"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"weir/test/testnode"
)

// startScenario: from the start of the process to the first answer, of a node with a little data that was stopped cleanly.
func startScenario(b *Bench) {
	b.New()
	cold := b.start()
	l := load{valueBytes: 1 << 10, batchBytes: javaBatch, acks: -1}
	ps := newProducers(b.T, createTopic(b.T, b.System, "start", 12, 1), l, 1)
	ps.run(b.T, 10<<20, inFlight, nil)
	ps.close()
	var took []float64
	for range amount(b, 5, 1) {
		b.System.Stop(b.T)
		took = append(took, b.start())
	}
	b.put(Figure{Name: "start to first answer", Unit: "s", Goal: 1.0 / 15}, Value{Cold: cold, Warm: median(took)})
}

// toolsScenario: how long commands take that do little, and what they need: one that only prints something, and one that
// asks a live node for its topics.
func toolsScenario(b *Bench) {
	b.put(Figure{Name: "storage random-uuid", Unit: "s"}, b.toolTime(amount(b, 7, 1), "storage", "random-uuid"))
	b.Start()
	createTopic(b.T, b.System, "listed", 1, 1)
	list := []string{"--bootstrap-server", b.System.Bootstrap()[0], "--list"}
	b.put(Figure{Name: "topics --list", Unit: "s", Goal: 1.0 / 40}, b.toolTime(amount(b, 20, 1), "topics", list...))
	b.put(Figure{Name: "topics --list: resident", Unit: "MB"}, single(b.peakResident(b.tool("topics", list...))/1e6))
}

// tool is a command of the system under test.
func (b *Bench) tool(name string, args ...string) *exec.Cmd {
	if b.Kind == testnode.Ours {
		return exec.Command(testnode.Binary(b.T), append([]string{name}, args...)...)
	}
	cmd := exec.Command(testnode.Oracle(b.T), append([]string{"kafka-" + name}, args...)...)
	cmd.Env = append(os.Environ(), "KAFKA_FAST=")
	return cmd
}

// toolTime runs a tool so many times, and returns the seconds of the first run and the median.
func (b *Bench) toolTime(times int, name string, args ...string) Value {
	var took []float64
	for range times {
		cmd := b.tool(name, args...)
		took = append(took, b.timed(func() {
			if out, err := cmd.CombinedOutput(); err != nil {
				b.Fatalf("%v: %v\n%s", cmd.Args, err, out)
			}
		}))
	}
	return Value{Cold: took[0], Warm: median(took)}
}

// peakResident runs a command and returns the most bytes that it had resident. Linux begins a child's count at its parent's,
// which is gigabytes here: so a shell starts the command, and leaves it to us to wait for.
func (b *Bench) peakResident(cmd *exec.Cmd) float64 {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		b.Fatal(err)
	}
	// The command waits for the shell's end, or the shell might be the one to learn of the command's.
	const script = `(while kill -0 $$; do :; done; exec "$@") >/dev/null 2>&1 & echo $!`
	shell := exec.Command("sh", append([]string{"-c", script, "sh"}, cmd.Args...)...)
	shell.Env = cmd.Env
	out, err := shell.Output()
	pid, notNumber := strconv.Atoi(strings.TrimSpace(string(out)))
	if err := errors.Join(err, notNumber); err != nil {
		b.Fatal(err)
	}
	var status unix.WaitStatus
	var usage unix.Rusage
	if _, err := unix.Wait4(pid, &status, 0, &usage); err != nil || status.ExitStatus() != 0 {
		b.Fatalf("%v: exit code %d, %v", cmd.Args, status.ExitStatus(), err)
	}
	return float64(usage.Maxrss << 10)
}

// median of values that are not sorted; NaN of none.
func median(v []float64) float64 {
	if len(v) == 0 {
		return math.NaN()
	}
	s := slices.Sorted(slices.Values(v))
	return (s[(len(s)-1)/2] + s[len(s)/2]) / 2
}
