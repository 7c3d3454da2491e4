package bench

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFindCPUController(t *testing.T) {
	const (
		cpuset  = "cgroup /c/cpuset cgroup rw,cpuset 0 0\n"
		legacy  = "cgroup /c/cpu,cpuacct cgroup rw,cpu,cpuacct 0 0\n"
		unified = "cgroup2 /c/unified cgroup2 rw,nsdelegate 0 0\n"
	)
	for mounts, want := range map[string]cgroup{
		unified + cpuset + legacy: {dir: "/c/cpu,cpuacct"},
		cpuset + unified:          {dir: "/c/unified", v2: true},
		cpuset:                    {},
	} {
		got, err := findCPUController(mounts)
		if got != want || (err != nil) != (want.dir == "") {
			t.Errorf("got %+v and %v, want %+v, for:\n%s", got, err, want, mounts)
		}
	}
}

func TestCgroupLimit(t *testing.T) {
	for _, c := range []struct {
		v2         bool
		cores      float64
		file, want string
	}{
		{false, 0.4, "cpu.cfs_quota_us", "40000"},
		{false, uncapped, "cpu.cfs_quota_us", "-1"},
		{true, 1.5, "cpu.max", "150000"},
		{true, uncapped, "cpu.max", "max"},
	} {
		g := cgroup{dir: t.TempDir(), v2: c.v2}
		if err := writeFiles(g.dir, map[string]string{c.file: ""}); err != nil {
			t.Fatal(err)
		}
		if err := g.limit(c.cores); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(filepath.Join(g.dir, c.file))
		if string(got) != c.want {
			t.Errorf("%+v: got %q and %v", c, got, err)
		}
	}
}

func TestCgroupWithoutCPUControllerIsRefused(t *testing.T) {
	err := cgroup{dir: filepath.Join(t.TempDir(), "group"), v2: true}.create()
	if err == nil || !strings.Contains(err.Error(), "does not enable cpu") {
		t.Errorf("got %v", err)
	}
}
