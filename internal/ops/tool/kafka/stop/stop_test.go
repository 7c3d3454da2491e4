package stop

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weir/internal/ops/cli"
)

// fakeProcesses numbers the command lines from 10.
func fakeProcesses(dir string, lines ...[]string) func() ([]process, error) {
	var all []process
	for i, args := range lines {
		all = append(all, process{pid: 10 + i, args: args, cwd: func() (string, error) { return dir, nil }})
	}
	return func() ([]process, error) { return all, nil }
}

func TestStop(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.properties"), []byte("process.roles=broker\n node.id = 3\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	proc := fakeProcesses(dir,
		[]string{"java", "-Xmx1G", "-cp", "libs/*", "kafka.Kafka", "a.properties"},
		[]string{"/opt/weir", "server", "a.properties", "--override", "node.id=5", "--override=process.roles=controller"},
		[]string{"weir", "server"},
		[]string{"/usr/bin/kafka-server-start.sh", "missing.properties"},
		[]string{"weir", "topics", "--list"},
		[]string{"java", "-cp", "libs/*", "org.apache.kafka.tools.TopicCommand"},
		[]string{"vi", "kafka.Kafka"},
	)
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
	proc := fakeProcesses("", []string{"weir", "server"}, []string{"weir", "server"})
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
		{"--from-env FILE", "node.id=3", ""},
		{"--log-level debug", "", "1"},
	} {
		path := filepath.Join(t.TempDir(), "node.conf")
		if err := os.WriteFile(path, []byte(c.file), 0o644); err != nil {
			t.Fatal(err)
		}
		var n node
		if n.read(os.Getwd, strings.Fields(strings.ReplaceAll(c.args, "FILE", path))); n.id != c.id {
			t.Errorf("%+v: id %q", c, n.id)
		}
	}
}
