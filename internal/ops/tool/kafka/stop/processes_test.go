package stop

import (
	"encoding/binary"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestSystemProcessesIncludeThisOne(t *testing.T) {
	all, err := systemProcesses()
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(all, func(p process) bool { return p.pid == os.Getpid() })
	if i < 0 || !slices.Equal(all[i].args, os.Args) {
		t.Fatalf("process %d with %q is not among the %d listed", os.Getpid(), os.Args, len(all))
	}
	dir, err := all[i].cwd()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(dir + "/processes_test.go"); err != nil {
		t.Error(err)
	}
}

func procArgs(count uint32, text string) []byte {
	return append(binary.NativeEndian.AppendUint32(nil, count), strings.ReplaceAll(text, "|", "\x00")...)
}

func TestParseProcArgs(t *testing.T) {
	for text, want := range map[string][]string{
		"/my tools/weir|||weir|server|a b.properties|HOME=/|": {"weir", "server", "a b.properties"},
		"/weir|weir||last|":     {"weir", "", "last"},
		"/weir|weir|server|cut": nil,
		"":                      nil,
	} {
		if got := parseProcArgs(procArgs(3, text)); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func FuzzParseProcArgs(f *testing.F) {
	f.Add(procArgs(2, "/weir||weir|server|A=b|"))
	f.Add([]byte{1})
	f.Fuzz(func(t *testing.T, raw []byte) {
		if args := parseProcArgs(raw); args != nil && len(args) != int(binary.NativeEndian.Uint32(raw)) {
			t.Errorf("%q gives %q", raw, args)
		}
	})
}
