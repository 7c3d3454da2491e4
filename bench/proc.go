package bench

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// ticksPerSecond is the unit of /proc/stat: USER_HZ, which is 100 on every Linux that Go runs on.
const ticksPerSecond = 100

// cpuSeconds returns the user and system time of the processes so far, from the scheduler's nanosecond clocks.
func cpuSeconds(pids []int) (float64, error) {
	var sum int64
	for _, pid := range pids {
		var ts unix.Timespec
		if err := unix.ClockGettime(int32(^pid<<3|2), &ts); err != nil { // the id that clock_getcpuclockid(3) returns
			return 0, fmt.Errorf("CPU clock of process %d: %w", pid, err)
		}
		sum += ts.Nano()
	}
	return float64(sum) / 1e9, nil
}

// readCompilers returns the CPU seconds so far of the just-in-time compiler threads of JVMs, by thread id.
func readCompilers(pids []int) (map[int]float64, error) {
	seconds := map[int]float64{}
	for _, pid := range pids {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
		if err != nil {
			return nil, err
		}
		for _, path := range threads {
			stat, err := os.ReadFile(path)
			if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) {
				continue // the thread has ended
			}
			ticks, parseErr := compilerTicks(string(stat))
			id, idErr := strconv.Atoi(filepath.Base(filepath.Dir(path)))
			if err := errors.Join(err, parseErr, idErr); err != nil {
				return nil, fmt.Errorf("%s: %w", path, err)
			}
			if ticks > 0 {
				seconds[id] = float64(ticks) / ticksPerSecond
			}
		}
	}
	return seconds, nil
}

// compilerTicks returns the user and system time in a thread's stat file, or 0 if it is not a compiler thread.
func compilerTicks(stat string) (int64, error) {
	_, rest, found := strings.Cut(stat, " CompilerThre) ") // Linux cuts names to 15 bytes
	if !found {
		return 0, nil
	}
	const userTime = 11 // fields after the name
	fields := strings.Fields(rest)
	var user, system int64
	_, err := fmt.Sscan(strings.Join(fields[min(userTime, len(fields)):], " "), &user, &system)
	return user + system, err
}

// sumFields adds up the named numbers of a file with "name: number" lines.
func sumFields(path string, names ...string) (int64, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	var sum int64
	for _, name := range names {
		_, rest, _ := strings.Cut(string(text), "\n"+name+":")
		var n int64
		if _, err := fmt.Sscan(rest, &n); err != nil {
			return 0, fmt.Errorf("%s of %s: %w", name, path, err)
		}
		sum += n
	}
	return sum, nil
}

// sumStatus adds up a field of /proc/PID/status.
func sumStatus(pids []int, name string) (int64, error) {
	var sum int64
	for _, pid := range pids {
		n, err := sumFields(fmt.Sprintf("/proc/%d/status", pid), name)
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

// resetPeaks restarts the measurement of VmHWM.
func resetPeaks(pids []int) error {
	for _, pid := range pids {
		if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0); err != nil {
			return err
		}
	}
	return nil
}

// holdsOpen returns an error while a process has a file of the topic open, which keeps its pages in memory.
func holdsOpen(pids []int, topic string) error {
	for _, pid := range pids {
		fds, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
		if err != nil {
			return err
		}
		for _, fd := range fds {
			// A descriptor that cannot be read has been closed.
			if target, err := os.Readlink(fd); err == nil && strings.Contains(target, "/"+topic+"-") {
				return fmt.Errorf("process %d has %s open", pid, target)
			}
		}
	}
	return nil
}

// cpu is cpuSeconds of a system.
func cpu(t testing.TB, s System) float64 {
	t.Helper()
	c, err := cpuSeconds(s.Pids())
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// poll asks again and again, with hardly a pause, until ask returns nil.
func poll(t testing.TB, limit time.Duration, what string, ask func() error) {
	t.Helper()
	pollEvery(t, time.Millisecond, limit, what, ask)
}

// pollEvery is poll for what costs those who are asked something.
func pollEvery(t testing.TB, every, limit time.Duration, what string, ask func() error) {
	t.Helper()
	tick := time.NewTicker(every)
	defer tick.Stop()
	deadline := time.Now().Add(limit)
	for {
		err := ask()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: not within %v: %v", what, limit, err)
		}
		<-tick.C
	}
}

// watch finds the share of the machine's CPU time that went to processes outside the benchmark.
type watch struct {
	all  float64
	ours float64
}

func watchOthers(t testing.TB, sides []*Bench) watch {
	t.Helper()
	all, err := machineSeconds()
	if err != nil {
		t.Fatal(err)
	}
	w := watch{all, ownSeconds()}
	for _, b := range sides {
		w.ours += b.cpu()
	}
	return w
}

func (w watch) share(t testing.TB, sides []*Bench) float64 {
	t.Helper()
	now := watchOthers(t, sides)
	if now.all <= w.all {
		return 0
	}
	return max(0, 1-(now.ours-w.ours)/(now.all-w.all))
}

// ownSeconds is the CPU time of this process and of its children that have ended.
func ownSeconds() float64 {
	var sum float64
	for _, who := range []int{unix.RUSAGE_SELF, unix.RUSAGE_CHILDREN} {
		var u unix.Rusage
		if unix.Getrusage(who, &u) == nil { // fails for no value of who that stands here
			sum += float64(u.Utime.Nano()+u.Stime.Nano()) / 1e9
		}
	}
	return sum
}

// machineSeconds is the CPU time that the machine has spent on anything: the first line of /proc/stat without idling.
func machineSeconds() (float64, error) {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, err
	}
	line, _, _ := strings.Cut(string(text), "\n")
	var ticks int64
	for i, f := range strings.Fields(line) {
		// cpu user nice system idle iowait irq softirq steal guest guest_nice; guests are in user already
		if i == 0 || i == 4 || i == 5 || i > 8 {
			continue
		}
		n, err := strconv.ParseInt(f, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("/proc/stat: %w", err)
		}
		ticks += n
	}
	return float64(ticks) / ticksPerSecond, nil
}
