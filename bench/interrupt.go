package bench

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"
)

// releaseAtEnd runs release when the test ends. A signal skips the cleanups of a test, so on SIGINT, SIGTERM and SIGHUP
// it kills the child processes, runs release and exits.
func releaseAtEnd(t *testing.T, release func() error) {
	release = sync.OnceValue(release)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		s, interrupted := <-signals
		if !interrupted {
			return
		}
		logf("%v: removing the nodes, their cgroups and their data", s)
		// Otherwise the test would report the killed processes as failures, with their logs.
		muteErr := os.Stdout.Close()
		if err := errors.Join(muteErr, killChildren(), release()); err != nil {
			logf("cleaning up failed: %v", err)
		}
		os.Exit(128 + int(s.(syscall.Signal)))
	})
	t.Cleanup(func() {
		if err := release(); err != nil {
			t.Error(err)
		}
		signal.Stop(signals)
		close(signals)
		watcher.Wait() // after a signal, no other load may start
	})
}

// killChildren kills the processes that this one has started.
func killChildren() error {
	paths, err := filepath.Glob("/proc/[0-9]*/status")
	if err != nil {
		return err
	}
	for _, path := range paths {
		parent, err := sumFields(path, "PPid")
		if err != nil || parent != int64(os.Getpid()) { // a status that cannot be read is of a process that has ended
			continue
		}
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(path)))
		if err != nil {
			return err
		}
		err = syscall.Kill(pid, syscall.SIGKILL)
		if err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("kill process %d: %w", pid, err)
		}
	}
	return nil
}
