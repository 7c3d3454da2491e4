package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs/memfs"
)

func newDirectory(t *testing.T) (*memfs.FS, *Directory) {
	t.Helper()
	disk := memfs.New()
	if err := errors.Join(disk.MkdirAll("/b", 0o755), disk.SyncDir("/")); err != nil {
		t.Fatal(err)
	}
	return disk, NewDirectory(disk, "/b")
}

func list(t *testing.T, s Store, prefix string) string {
	t.Helper()
	var keys []string
	if err := s.List(t.Context(), prefix, func(o Object) error { keys = append(keys, fmt.Sprint(o.Key, ":", o.Size)); return nil }); err != nil {
		t.Fatal(err)
	}
	return strings.Join(keys, " ")
}

func TestPutSurvivesPowerCut(t *testing.T) {
	for seed := range uint64(20) {
		disk, d := newDirectory(t)
		if n, err := d.Put(t.Context(), "a/b/c", strings.NewReader("hello")); n != 5 || err != nil {
			t.Fatal(n, err)
		}
		got, err := NewDirectory(disk.Crash(rng.New(seed)), "/b").Get(t.Context(), "a/b/c", 1, 1<<40, nil)
		if string(got) != "ello" || err != nil {
			t.Fatalf("seed %d: %q, %v", seed, got, err)
		}
	}
}

func TestFailedPutLeavesNothing(t *testing.T) {
	disk, d := newDirectory(t)
	broken := errors.New("broken")
	if _, err := d.Put(t.Context(), "k", io.MultiReader(strings.NewReader("x"), iotest.ErrReader(broken))); !errors.Is(err, broken) {
		t.Error(err)
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(broken)
	if _, err := d.Put(ctx, "k", strings.NewReader("x")); !errors.Is(err, broken) {
		t.Error(err)
	}
	if entries, _ := disk.ReadDir("/b"); len(entries) > 0 {
		t.Error(entries)
	}
}

func TestListAndDelete(t *testing.T) {
	disk, d := newDirectory(t)
	keys := []string{"p/a/1", "p/a-b/1", "p/c", "q"}
	for _, key := range keys {
		d.Put(t.Context(), key, strings.NewReader(key))
	}
	for prefix, want := range map[string]string{"": "p/a-b/1:7 p/a/1:5 p/c:3 q:1", "p/a": "p/a-b/1:7 p/a/1:5", "p/a/": "p/a/1:5", "r/": ""} {
		if got := list(t, d, prefix); got != want {
			t.Errorf("prefix %q: %s", prefix, got)
		}
	}
	for _, key := range append(keys, keys...) {
		if err := d.Delete(t.Context(), key); err != nil {
			t.Error(err)
		}
	}
	if entries, err := disk.ReadDir("/b"); len(entries) > 0 || err != nil {
		t.Error(entries, err)
	}
	if _, err := d.Get(t.Context(), "q", 0, 1, nil); !errors.Is(err, ErrNotFound) {
		t.Error(err)
	}
}

func TestMissingRootIsNoEmptyStore(t *testing.T) {
	d, ctx := NewDirectory(memfs.New(), "/b"), t.Context()
	_, put := d.Put(ctx, "k", strings.NewReader(""))
	_, get := d.Get(ctx, "k", 0, 1, nil)
	for _, err := range []error{put, get, d.Delete(ctx, "k"), d.List(ctx, "", nil), d.Probe(ctx)} {
		if !errors.Is(err, ErrNoBucket) {
			t.Error(err)
		}
	}
}

func TestKeysStayInTheDirectory(t *testing.T) {
	_, d := newDirectory(t)
	for _, key := range []string{"../x", "/x", "a/../../x", "a//x", "a\x00/x", "./x"} {
		_, put := d.Put(t.Context(), key, strings.NewReader(""))
		if put == nil || d.Delete(t.Context(), key) == nil || d.List(t.Context(), key, nil) == nil {
			t.Errorf("%q was accepted", key)
		}
	}
}
