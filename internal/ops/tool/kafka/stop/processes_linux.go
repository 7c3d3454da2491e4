package stop

import (
	"os"
	"strconv"
	"strings"
)

func systemProcesses() ([]process, error) {
	dirs, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	var out []process
	for _, d := range dirs {
		pid, err := strconv.Atoi(d.Name())
		if err != nil {
			continue
		}
		dir := "/proc/" + d.Name()
		line, err := os.ReadFile(dir + "/cmdline")
		if err != nil || len(line) == 0 { // it has ended since, or is the kernel's
			continue
		}
		args := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
		out = append(out, process{pid: pid, args: args, cwd: func() (string, error) { return dir + "/cwd", nil }})
	}
	return out, nil
}
