package testnode

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Machine says where a result was measured.
type Machine struct {
	CPU      string `json:"cpu,omitempty"`
	CPUs     int    `json:"cpus"`
	MemoryGB int    `json:"memory_gb"`
	Kernel   string `json:"kernel"`
	Go       string `json:"go"`
}

// Source says which Weir was measured.
type Source struct {
	Release string `json:"release"`
	Commit  string `json:"commit"`
}

// Describe returns a text such as "Weir 0.9.0 (commit 0123456789ab)".
func (s Source) Describe() string { return fmt.Sprintf("Weir %s (commit %s)", s.Release, s.Commit) }

// Result is what a long run leaves in test/out.
type Result struct {
	Source
	Date    string         `json:"date"`
	Machine Machine        `json:"machine"`
	Seconds float64        `json:"seconds"`
	Figures map[string]any `json:"figures"`
}

// WriteResult writes test/out/NAME.json, which git ignores.
func WriteResult(t testing.TB, name string, took time.Duration, figures map[string]any) {
	t.Helper()
	if err := SaveResult(name, took, figures); err != nil {
		t.Fatal(err)
	}
}

// SaveResult is WriteResult for a TestMain.
func SaveResult(name string, took time.Duration, figures map[string]any) error {
	root, err := Root()
	if err != nil {
		return err
	}
	r := Result{Date: time.Now().UTC().Format(time.RFC3339), Seconds: took.Round(100 * time.Millisecond).Seconds(), Figures: figures}
	r.Source, err = ReadSource(root)
	if err != nil {
		return err
	}
	if r.Machine, err = ReadMachine(); err != nil {
		return err
	}
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	path := filepath.Join(root, "test", "out", name+".json")
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, append(text, '\n'), 0o644)
}

// ReadResult reads bench/results/NAME.json; fs.ErrNotExist when there is none.
func ReadResult(name string, into any) error {
	root, err := Root()
	if err != nil {
		return err
	}
	text, err := os.ReadFile(filepath.Join(root, "bench", "results", name+".json"))
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// ReadSource names the sources. The figures that an earlier timed part has written do not count as a change.
func ReadSource(root string) (Source, error) {
	version, err := exec.Command("sh", filepath.Join(root, "packaging", "version")).Output()
	if err != nil {
		return Source{}, fmt.Errorf("packaging/version: %w", err)
	}
	head, err := exec.Command("git", "-C", root, "rev-parse", "--short=12", "HEAD").Output()
	if err != nil {
		return Source{}, fmt.Errorf("git rev-parse: %w", err)
	}
	changes, err := exec.Command("git", "-C", root, "status", "--porcelain", "-uno", ":(attr:!measured)").Output()
	if err != nil {
		return Source{}, fmt.Errorf("git status: %w", err)
	}
	s := Source{Release: releasePattern.FindString(string(version)), Commit: strings.TrimSpace(string(head))}
	if len(changes) > 0 {
		s.Commit += "-dirty"
	}
	return s, nil
}

var releasePattern = regexp.MustCompile(`^\d+\.\d+\.\d+`)

// ReadMachine describes this machine.
func ReadMachine() (Machine, error) {
	var info unix.Sysinfo_t
	if err := unix.Sysinfo(&info); err != nil {
		return Machine{}, err
	}
	var uts unix.Utsname
	if err := unix.Uname(&uts); err != nil {
		return Machine{}, err
	}
	model, err := cpuModel()
	if err != nil {
		return Machine{}, err
	}
	return Machine{
		CPU:      model,
		CPUs:     runtime.NumCPU(),
		MemoryGB: int(info.Totalram * uint64(info.Unit) >> 30),
		Kernel:   unix.ByteSliceToString(uts.Release[:]),
		Go:       runtime.Version(),
	}, nil
}

// cpuModel is the processor's name; "" where the kernel does not tell.
func cpuModel() (string, error) {
	text, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(text)) {
		if key, value, _ := strings.Cut(line, ":"); strings.TrimSpace(key) == "model name" {
			return strings.TrimSpace(value), nil
		}
	}
	return "", nil
}
