package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// diskModel delays the syncs of one thread and of the processes that it starts, and limits their rate.
// A seccomp filter holds each call until the model lets it continue, so the program is the one that users run.
type diskModel struct {
	work  chan func()
	syncs atomic.Int64
}

// seccompRequest is struct seccomp_notif, and seccompResponse is struct seccomp_notif_resp.
type seccompRequest struct {
	id uint64
	_  [72]byte
}

type seccompResponse struct {
	id    uint64
	_     [12]byte
	flags uint32
}

type heldSync struct {
	id    uint64
	until time.Time
}

func startDiskModel(t *testing.T, delay time.Duration, perSecond int) *diskModel {
	t.Helper()
	d := &diskModel{work: make(chan func())}
	go func() {
		runtime.LockOSThread() // never unlocked, so that no other goroutine gets the filter
		for work := range d.work {
			work()
		}
	}()
	var listener uintptr
	var err error
	d.run(t, func() { listener, err = filterSyncs() })
	if err != nil {
		t.Fatalf("the model of a disk needs seccomp and Linux 5.19: %v", err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context())) // nodes still sync during the cleanup
	held := make(chan heldSync, 1<<14)                                    // more than a Go program has threads
	var running errgroup.Group
	running.Go(func() error { return d.hold(ctx, listener, held, delay, time.Second/time.Duration(perSecond)) })
	running.Go(func() error { return releaseSyncs(listener, held) })
	t.Cleanup(func() {
		cancel()
		if err := errors.Join(running.Wait(), unix.Close(int(listener))); err != nil {
			t.Errorf("the model of a disk: %v", err)
		}
		close(d.work)
	})
	return d
}

// run calls work on the thread that has the filter, and ends the test if it has failed.
func (d *diskModel) run(t *testing.T, work func()) {
	done := make(chan struct{})
	d.work <- func() {
		defer close(done)
		work()
	}
	<-done
	if t.Failed() {
		t.FailNow()
	}
}

// filterSyncs makes the calling thread's syncs wait for a response on the returned descriptor.
func filterSyncs() (listener uintptr, err error) {
	const ifEqual, result = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, unix.BPF_RET | unix.BPF_K
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the call's number
		{Code: ifEqual, K: unix.SYS_FSYNC, Jt: 3},
		{Code: ifEqual, K: unix.SYS_FDATASYNC, Jt: 2},
		{Code: ifEqual, K: unix.SYS_SYNCFS, Jt: 1},
		{Code: result, K: unix.SECCOMP_RET_ALLOW},
		{Code: result, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, err
	}
	// Without the second flag, a signal would restart a held call, which would then wait twice.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags,
		uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return 0, errno
	}
	return listener, nil
}

// hold gives each sync a time that is at least delay after its call, and at least gap after the previous one's.
func (d *diskModel) hold(ctx context.Context, listener uintptr, held chan<- heldSync, delay, gap time.Duration) error {
	defer close(held)
	var free time.Time
	for ctx.Err() == nil {
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}, 100)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return fmt.Errorf("wait for a sync: %w", err)
		}
		if ready <= 0 {
			continue
		}
		var request seccompRequest
		err = callListener(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&request))
		if errors.Is(err, unix.ENOENT) { // a signal has interrupted the caller
			continue
		}
		if err != nil {
			return fmt.Errorf("receive a sync: %w", err)
		}
		d.syncs.Add(1)
		until := time.Now().Add(delay)
		if until.Before(free) {
			until = free
		}
		free = until.Add(gap)
		held <- heldSync{request.id, until}
	}
	return nil
}

func releaseSyncs(listener uintptr, held <-chan heldSync) error {
	for call := range held {
		sleepUntil(call.until)
		response := seccompResponse{id: call.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
		err := callListener(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&response))
		if err != nil && !errors.Is(err, unix.ENOENT) { // the caller was killed
			return fmt.Errorf("release a sync: %w", err)
		}
	}
	return nil
}

func callListener(listener, request uintptr, argument unsafe.Pointer) error {
	for {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, listener, request, uintptr(argument))
		if errno == 0 {
			return nil
		}
		if errno != unix.EINTR {
			return errno
		}
	}
}

func TestDiskModelDelaysEachKindOfSync(t *testing.T) {
	const delay = 20 * time.Millisecond
	d := startDiskModel(t, delay, 1000)
	for _, call := range []func(int) error{unix.Fsync, unix.Fdatasync, unix.Syncfs} {
		var err error
		start := time.Now()
		d.run(t, func() { err = call(-1) }) // only the kernel can refuse the descriptor
		if took := time.Since(start); took < delay || !errors.Is(err, unix.EBADF) {
			t.Errorf("a sync returned %v after %v, want EBADF after %v", err, took, delay)
		}
	}
}

func TestDiskModelLimitsTheRateOfChildProcesses(t *testing.T) {
	const children, perSecond = 6, 20
	path := filepath.Join(t.TempDir(), "data")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	d := startDiskModel(t, 0, perSecond)
	start := time.Now()
	var running errgroup.Group
	for range children {
		cmd := exec.CommandContext(t.Context(), "sync", path)
		var err error
		d.run(t, func() { err = cmd.Start() })
		running.Go(func() error { return errors.Join(err, cmd.Wait()) })
	}
	if err := running.Wait(); err != nil {
		t.Fatal(err)
	}
	took, syncs := time.Since(start), d.syncs.Load()
	if syncs != children || took < (children-1)*time.Second/perSecond {
		t.Errorf("%d syncs took %v, want %d at %d a second", syncs, took, children, perSecond)
	}
}
