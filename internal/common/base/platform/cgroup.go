package platform

import (
	"cmp"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// MemoryLimit is the memory that a process may use, and what says so.
type MemoryLimit struct {
	Bytes  int64 // 0 if unknown
	Source string
}

// Memory returns the bytes of FindMemoryLimit at the first call, or 1 GiB if they are unknown.
func Memory() int64 { return firstLimit().Bytes }

// Heap returns the heap that Memory allows.
func Heap() int64 { return firstLimit().Heap() }

var firstLimit = sync.OnceValue(func() MemoryLimit { return cmp.Or(FindMemoryLimit(), MemoryLimit{Bytes: 1 << 30}) })

// idleMappedBytes is what an idle node has mapped. Little of it is resident, so only ulimit counts it.
const idleMappedBytes = 96 << 20

// Heap returns the bytes that are left for the heap. The last quarter is for the program's code, socket buffers and
// dirty pages.
func (m MemoryLimit) Heap() int64 {
	if strings.HasPrefix(m.Source, "ulimit") {
		return max((m.Bytes-idleMappedBytes)/4*3, m.Bytes/4)
	}
	return m.Bytes / 4 * 3
}

func (m *MemoryLimit) lower(bytes int64, source string) {
	if bytes > 0 && (m.Bytes == 0 || bytes < m.Bytes) {
		*m = MemoryLimit{bytes, source}
	}
}

// cgroupMount is a mount that shows the cgroup root, and those below it, at point.
type cgroupMount struct {
	root, point string
	v2          bool
}

// lowerToCgroups applies the limits of the process's memory cgroup and of its ancestors. fsys is the root directory.
func (m *MemoryLimit) lowerToCgroups(fsys fs.FS) {
	own := map[bool]string{false: "/", true: "/"} // by cgroupMount.v2
	for _, line := range readLines(fsys, "/proc/self/cgroup") {
		if f := strings.SplitN(line, ":", 3); len(f) == 3 && (f[1] == "" || listsMemory(f[1])) {
			own[f[1] == ""] = f[2]
		}
	}
	for _, mount := range findCgroupMounts(fsys) {
		below, ok := strings.CutPrefix(own[mount.v2]+"/", strings.TrimSuffix(mount.root, "/")+"/")
		if !ok || strings.HasPrefix(below, "../") {
			continue // the mount shows other cgroups
		}
		for dir := path.Clean("/" + below); ; dir = path.Dir(dir) {
			m.lowerToCgroup(fsys, path.Join(mount.point, dir))
			if dir == "/" {
				break
			}
		}
	}
}

func (m *MemoryLimit) lowerToCgroup(fsys fs.FS, dir string) {
	// Above memory.high the kernel throttles a process until it all but stops. The hierarchical limit of v1 includes
	// ancestors that a container cannot see.
	for _, f := range []struct{ name, prefix string }{
		{"memory.max", ""}, {"memory.high", ""}, {"memory.limit_in_bytes", ""}, {"memory.stat", "hierarchical_memory_limit "},
	} {
		file := path.Join(dir, f.name)
		for _, line := range readLines(fsys, file) {
			text, ok := strings.CutPrefix(line, f.prefix)
			if bytes, err := strconv.ParseInt(text, 10, 64); ok && err == nil { // "max" is no limit
				m.lower(bytes, file)
			}
		}
	}
}

// findCgroupMounts includes the usual places, for sandboxes whose mount table does not list them.
func findCgroupMounts(fsys fs.FS) []cgroupMount {
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	var mounts []cgroupMount
	for _, line := range readLines(fsys, "/proc/self/mountinfo") {
		before, after, _ := strings.Cut(line, " - ")
		mount, source := strings.Fields(before), strings.Fields(after)
		if len(mount) >= 5 && len(source) >= 3 && (source[0] == "cgroup2" || source[0] == "cgroup" && listsMemory(source[2])) {
			mounts = append(mounts, cgroupMount{unescape.Replace(mount[3]), unescape.Replace(mount[4]), source[0] == "cgroup2"})
		}
	}
	for _, usual := range []cgroupMount{{"/", "/sys/fs/cgroup", true}, {"/", "/sys/fs/cgroup/memory", false}} {
		if !slices.ContainsFunc(mounts, func(m cgroupMount) bool { return m.point == usual.point }) {
			mounts = append(mounts, usual)
		}
	}
	return mounts
}

func listsMemory(controllers string) bool {
	return slices.Contains(strings.Split(controllers, ","), "memory")
}

// readLines returns nothing for a file that cannot be read: most of these files exist only in one version of cgroups.
func readLines(fsys fs.FS, file string) []string {
	text, err := fs.ReadFile(fsys, strings.TrimPrefix(file, "/"))
	if err != nil {
		return nil
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}
