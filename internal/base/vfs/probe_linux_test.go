//go:build linux && !portable

package vfs

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

const actionVariable = "WEIR_TEST_SECCOMP_ACTION"

func TestNewCallsAreMadeOnlyIfTheFilterLetsTheProcessLive(t *testing.T) {
	if action := os.Getenv(actionVariable); action != "" {
		askUnderFilter(t, action)
		return
	}
	for action, want := range map[uint32]bool{
		unix.SECCOMP_RET_ALLOW:                      true,
		unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM): true,
		unix.SECCOMP_RET_KILL_PROCESS:               false,
		unix.SECCOMP_RET_KILL_THREAD:                false,
		unix.SECCOMP_RET_TRAP:                       false,
	} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), fmt.Sprint(actionVariable, "=", action))
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), fmt.Sprintln("calls:", want, want, want)) || strings.Contains(string(out), "SIGSYS") {
			t.Errorf("action %#x: %v, want calls: %t\n%s", action, err, want, out)
		}
	}
}

// askUnderFilter gives this thread a filter with an action for cachestat, splice and fadvise64, and uses
// the first and the last on a file.
func askUnderFilter(t *testing.T, action string) {
	t.Helper()
	result, err := strconv.ParseUint(action, 10, 32)
	if err != nil {
		t.Fatal(err)
	}
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_CACHESTAT, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_SPLICE, Jt: 1},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FADVISE64, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: uint32(result)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	runtime.LockOSThread()
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if _, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program))); errno != 0 {
		t.Fatal(errno)
	}
	f, err := os.Open(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	t.Log("cached:", OSFile{f: f}.Cached(0, 1))
	OSFile{f: f}.AdviseSequential()
	if _, err := fmt.Fprintln(os.Stdout, "calls:", mayCallCachestat(), mayCallFadvise(), MaySplice()); err != nil {
		t.Fatal(err)
	}
}
