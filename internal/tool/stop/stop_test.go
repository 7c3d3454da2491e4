package stop

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weir/internal/tool/cli"
)

func TestStop(t *testing.T) {
	proc := t.TempDir()
	for pid, args := range map[string][]string{
		"10": {"java", "-Xmx1G", "-cp", "libs/*", "kafka.Kafka", "a.properties"},
		"11": {"/opt/weir", "server", "a.properties", "--override", "node.id=5", "--override=process.roles=controller"},
		"12": {"weir", "server"},
		"13": {"/usr/bin/kafka-server-start.sh", "missing.properties"},
		"14": {"weir", "topics", "--list"},
		"15": {"java", "-cp", "libs/*", "org.apache.kafka.tools.TopicCommand"},
		"16": {"vi", "kafka.Kafka"},
	} {
		if err := os.MkdirAll(filepath.Join(proc, pid, "cwd"), 0o755); err != nil {
			t.Fatal(err)
		}
		for name, text := range map[string]string{"cmdline": strings.Join(args, "\x00") + "\x00", "cwd/a.properties": "process.roles=broker\n node.id = 3\n"} {
			if err := os.WriteFile(filepath.Join(proc, pid, name), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, c := range []struct{ args, stopped, says string }{
		{"", "[10 11 12 13]", ""},
		{"--node-id=5", "[11]", ""},
		{"--node-id 3", "[10]", ""},
		{"--process-role=broker", "[10]", ""},
		{"--process-role=broker,controller", "[12]", ""},
		{"--process-role=controller --node-id=1", "[12]", ""},
		{"--node-id=9", "[]", "No kafka server to stop"},
		{"--node-id=x", "[]", "Cannot parse argument 'x' of option node-id"},
		{"5", "[]", "5: not a flag"},
	} {
		var stopped []int
		err := run(&cli.Env{Name: "kafka-server-stop", Stdout: new(bytes.Buffer), Stderr: new(bytes.Buffer)}, strings.Fields(c.args), proc,
			func(pid int, s syscall.Signal) error {
				if s != syscall.SIGTERM {
					t.Errorf("%s: %v", c.args, s)
				}
				stopped = append(stopped, pid)
				return nil
			})
		if fmt.Sprint(stopped) != c.stopped || (err != nil) != (c.says != "") || err != nil && !strings.HasPrefix(err.Error(), c.says) {
			t.Errorf("%q stopped %v, %v", c.args, stopped, err)
		}
	}
}

// A node of somebody else does not keep the others from being stopped.
func TestNotPermitted(t *testing.T) {
	proc := t.TempDir()
	for _, pid := range []string{"10", "11"} {
		if err := os.Mkdir(filepath.Join(proc, pid), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(proc, pid, "cmdline"), []byte("weir\x00server\x00"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	var says bytes.Buffer
	err := run(&cli.Env{Stderr: &says}, nil, proc, func(pid int, _ syscall.Signal) error {
		if pid == 10 {
			return syscall.EPERM
		}
		return nil
	})
	if err == nil || !strings.Contains(err.Error(), "process 10") || !strings.Contains(says.String(), "process 11") {
		t.Errorf("%v\n%s", err, says.String())
	}
}

func TestNodeID(t *testing.T) {
	for _, c := range []struct{ args, file, id string }{
		{"FILE", "node.id: 3", "3"},
		{"--log-level debug FILE", "broker.id=4", "4"},
		{"--override node.id=5 FILE", "node.id=3", "5"},
		{"FILE", "", ""},
		{"--log-level debug", "", "1"},
	} {
		path := filepath.Join(t.TempDir(), "node.conf")
		if err := os.WriteFile(path, []byte(c.file), 0o644); err != nil {
			t.Fatal(err)
		}
		var n node
		if n.read("", strings.Fields(strings.ReplaceAll(c.args, "FILE", path))); n.id != c.id {
			t.Errorf("%+v: id %q", c, n.id)
		}
	}
}
