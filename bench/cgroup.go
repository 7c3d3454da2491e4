package bench

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// capPeriodMicros is the period in which a cgroup gets its quota. It is the default of both versions.
const capPeriodMicros = 100_000

// cgroup limits the CPU time that its processes get together.
type cgroup struct {
	dir string
	v2  bool
}

// findCPUController returns the root of the hierarchy that controls CPU time, given the text of /proc/self/mounts.
func findCPUController(mounts string) (cgroup, error) {
	var unified cgroup
	for line := range strings.Lines(mounts) {
		fields := strings.Fields(line)
		if len(fields) < 4 {
			continue
		}
		dir, kind, flags := fields[1], fields[2], strings.Split(fields[3], ",")
		switch {
		case kind == "cgroup" && slices.Contains(flags, "cpu"):
			return cgroup{dir: dir}, nil // where both versions are mounted, version 2 then lacks this controller
		case kind == "cgroup2" && unified.dir == "":
			unified = cgroup{dir: dir, v2: true}
		}
	}
	if unified.dir == "" {
		return cgroup{}, errors.New("no cgroup file system with the cpu controller is mounted")
	}
	return unified, nil
}

// planCgroup returns a cgroup of this process that does not exist yet.
func planCgroup(name string) (cgroup, error) {
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return cgroup{}, err
	}
	root, err := findCPUController(string(mounts))
	if err != nil {
		return cgroup{}, err
	}
	return cgroup{dir: filepath.Join(root.dir, fmt.Sprintf("weir-bench-%d-%s", os.Getpid(), name)), v2: root.v2}, nil
}

// create makes the cgroup, and checks that it can be capped.
func (g cgroup) create() error {
	if err := os.Mkdir(g.dir, 0o755); err != nil {
		return err
	}
	err := g.limit(uncapped)
	if g.v2 && errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cgroup.subtree_control of %s does not enable cpu: %w", filepath.Dir(g.dir), err)
	}
	return err
}

// uncapped is the number of cores that removes a limit.
const uncapped = 0

func (g cgroup) limit(cores float64) error {
	file, unlimited := "cpu.cfs_quota_us", "-1"
	if g.v2 {
		file, unlimited = "cpu.max", "max"
	}
	if cores == uncapped {
		return g.write(file, unlimited)
	}
	return g.write(file, fmt.Sprintf("%.0f", cores*capPeriodMicros))
}

// add moves a process into the cgroup, with all its threads.
func (g cgroup) add(pid int) error { return g.write("cgroup.procs", strconv.Itoa(pid)) }

func (g cgroup) write(name, value string) error {
	// With O_CREATE, a missing controller would be reported as a missing permission.
	f, err := os.OpenFile(filepath.Join(g.dir, name), os.O_WRONLY|os.O_TRUNC, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(value)
	return errors.Join(err, f.Close())
}

// remove deletes the cgroup if it exists. It waits for processes that were killed and have not ended yet.
func (g cgroup) remove() error {
	for deadline := time.Now().Add(patience); ; time.Sleep(askEvery) {
		_, err := os.Stat(g.dir)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		err = os.Remove(g.dir)
		if !errors.Is(err, syscall.EBUSY) || time.Now().After(deadline) {
			return err
		}
	}
}
