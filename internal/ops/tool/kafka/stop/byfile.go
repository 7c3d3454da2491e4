package stop

import (
	"context"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/ops/cli"
)

// FindZooKeepers returns the process ids of the controllers that run in ZooKeeper's place with this configuration file.
func FindZooKeepers(file string) ([]int, error) {
	found, err := findByFile(file, systemProcesses)
	var pids []int
	for _, n := range found {
		pids = append(pids, n.pid)
	}
	return pids, err
}

// EndZooKeepers stops those controllers and waits until they have exited. It reports whether there were any.
func EndZooKeepers(ctx context.Context, e *cli.Env, file string) (bool, error) {
	found, err := findByFile(file, systemProcesses)
	if err != nil || len(found) == 0 {
		return false, err
	}
	if err := signalAll(e, found, syscall.Kill); err != nil {
		return true, err
	}
	for {
		running, err := findByFile(file, systemProcesses)
		if err != nil || !slices.ContainsFunc(running, func(n node) bool { return slices.Contains(found, n) }) {
			return true, err
		}
		if !clock.WaitAtMost(ctx, clock.System{}, nil, 50*time.Millisecond) {
			return true, ctx.Err()
		}
	}
}

// findByFile compares files, not names, because several members of a quorum may run on one machine with relative paths.
func findByFile(file string, processes func() ([]process, error)) ([]node, error) {
	want, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	return nodes(processes, func(p process) (node, bool) {
		n, ok := matchZooKeeperNode(p)
		return n, ok && slices.ContainsFunc(p.args[1:], func(arg string) bool {
			if strings.HasPrefix(arg, "-") {
				return false
			}
			path, err := resolvePath(p.cwd, arg)
			if err != nil {
				return false
			}
			got, err := os.Stat(path)
			return err == nil && os.SameFile(got, want)
		})
	})
}
