package watchdog

import (
	"os"
	"path/filepath"
	"testing"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
)

func TestOnlyLongOperationsLinger(t *testing.T) {
	var a activity
	for range 4 {
		a.track(func() error {
			if a.pollLingering() {
				t.Error("an operation that began in this tick lingers")
			}
			return nil
		})
	}
	a.track(func() error {
		a.pollLingering()
		for range 3 {
			a.track(func() error { return nil })
			if !a.pollLingering() {
				t.Error("short operations hide a long one")
			}
		}
		return nil
	})
}

func TestFilesBelongToTheInnermostDirectory(t *testing.T) {
	f := Observe(vfs.OS(), clock.System{}, "/d/", "/d/meta", "/d2")
	for name, want := range map[string]string{"/d": "/d", "/d/metal-0/x": "/d", "/d/meta/x": "/d/meta", "/d2/x": "/d2", "/d3": ""} {
		if got := f.activityOf(name).path; got != want {
			t.Errorf("%s is in %q, want %q", name, got, want)
		}
	}
}

func TestWorkingAndRootDirectoriesAreObserved(t *testing.T) {
	f := Observe(vfs.OS(), clock.System{}, "./", "/", "m", "../d")
	for name, want := range map[string]string{"t-0/x": ".", ".": ".", "/t-0/x": "/", "m/x": "m", "../d/x": "../d"} {
		if got := f.activityOf(name).path; got != want {
			t.Errorf("%s is in %q, want %q", name, got, want)
		}
	}
}

func TestObservedFileKeepsSendfileAndDoesNotAllocate(t *testing.T) {
	dir := t.TempDir()
	f, err := Observe(vfs.OS(), clock.System{}, dir).Open(filepath.Join(dir, "f"), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, ok := f.(descriptor); !ok {
		t.Error("the file has no descriptor")
	}
	data := make([]byte, 100)
	if n := testing.AllocsPerRun(10, func() { _, err = f.WriteAt(data, 0) }); n > 0 || err != nil {
		t.Errorf("%v allocations per write, error %v", n, err)
	}
}
