package platform

import (
	"testing"
	"testing/fstest"
)

const (
	mountV1   = "40 36 0:36 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n46 36 0:42 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n"
	mountV2   = "30 24 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"
	noLimitV1 = "9223372036854771712\n"
)

func TestCgroupMemoryLimit(t *testing.T) {
	const machine = 1000
	for name, c := range map[string]struct {
		cgroup, mounts string
		files          map[string]string
		want           int64
	}{
		"v2 container": {"0::/\n", mountV2, map[string]string{"sys/fs/cgroup/memory.max": "256\n"}, 256},
		"v2 slice": {"0::/a.slice/weir.service\n", mountV2, map[string]string{
			"sys/fs/cgroup/a.slice/memory.max": "300\n", "sys/fs/cgroup/a.slice/weir.service/memory.max": "max\n", "sys/fs/cgroup/b.slice/memory.max": "1\n",
		}, 300},
		"v2 high": {"0::/a\n", mountV2, map[string]string{"sys/fs/cgroup/a/memory.max": "300\n", "sys/fs/cgroup/a/memory.high": "200\n"}, 200},
		"v1 slice": {"5:cpu:/b\n4:memory:/a/weir\n0::/\n", mountV1, map[string]string{
			"sys/fs/cgroup/memory/a/memory.limit_in_bytes": "400\n", "sys/fs/cgroup/memory/a/weir/memory.limit_in_bytes": "500\n",
			"sys/fs/cgroup/memory/b/memory.limit_in_bytes": "1\n",
		}, 400},
		"v1 container, mounted elsewhere": {"4:memory:/docker/x/y\n", `40 36 0:36 /docker/x /c\040g rw - cgroup cgroup rw,memory`,
			map[string]string{"c g/y/memory.limit_in_bytes": "128\n"}, 128},
		"v1 hidden ancestor": {"4:memory:/\n", mountV1, map[string]string{
			"sys/fs/cgroup/memory/memory.limit_in_bytes": noLimitV1, "sys/fs/cgroup/memory/memory.stat": "cache 5\nhierarchical_memory_limit 64\n",
		}, 64},
		"v1 unlimited":          {"4:memory:/\n", mountV1, map[string]string{"sys/fs/cgroup/memory/memory.limit_in_bytes": noLimitV1}, machine},
		"outside the namespace": {"0::/../other\n", mountV2, map[string]string{"sys/fs/cgroup/memory.max": "1\n"}, machine},
		"no proc":               {"", "", map[string]string{"sys/fs/cgroup/memory/memory.limit_in_bytes": "256\n"}, 256},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.cgroup)}, "proc/self/mountinfo": {Data: []byte(c.mounts)}}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		m := MemoryLimit{machine, "machine"}
		if m.lowerToCgroups(root); m.Bytes != c.want {
			t.Errorf("%s: %+v, want %d", name, m, c.want)
		}
	}
}

func FuzzCgroupFiles(f *testing.F) {
	f.Add("4:memory:/a\n0::/\n", mountV1, "5\n")
	f.Fuzz(func(t *testing.T, cgroup, mounts, limit string) {
		m := MemoryLimit{Bytes: 1000}
		m.lowerToCgroups(fstest.MapFS{
			"proc/self/cgroup": {Data: []byte(cgroup)}, "proc/self/mountinfo": {Data: []byte(mounts)}, "sys/fs/cgroup/memory.max": {Data: []byte(limit)},
		})
		if m.Bytes <= 0 || m.Bytes > 1000 {
			t.Errorf("%+v", m)
		}
	})
}

func TestHeapLeavesRoomForWhatUlimitCounts(t *testing.T) {
	const mib = 1 << 20
	for limit, want := range map[MemoryLimit]int64{
		{256 * mib, "/sys/fs/cgroup/memory.max"}: 192 * mib,
		{128 * mib, "ulimit -d"}:                 32 * mib,
		{256 * mib, "ulimit -d"}:                 120 * mib,
		{512 * mib, "ulimit -d"}:                 312 * mib,
	} {
		if got := limit.Heap(); got != want {
			t.Errorf("%v leaves %d bytes, want %d", limit, got, want)
		}
	}
}
