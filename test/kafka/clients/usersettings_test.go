package clients

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

var settingsPython = []string{
	"confluent-kafka[schemaregistry]==" + clientlib.LibrdkafkaVersion, "kafka-python==" + clientlib.KafkaPythonVersion,
}

// TestUserSettings gives each library what weir user settings writes for it, unedited.
func TestUserSettings(t *testing.T) {
	testnode.NeedsInterop(t)
	const user, password = "zoë", "a \"b\" 'c' \\n\\ #d=e:f;${g}%41`é密\u00a0🔑\\"
	n := testnode.New(t, testnode.Options{
		Security: &testnode.Security{Mechanisms: []string{"SCRAM-SHA-512"}},
		Props:    map[string]string{"group.initial.rebalance.delay.ms": "0"},
	})
	n.EnableRegistry(t)
	n.Start(t)
	profile := n.Secured.ClientProperties(testnode.AdminUser)
	// The clients run in another folder than the command, as on another machine.
	written, dir := t.TempDir(), t.TempDir()
	run := func(t *testing.T, dir, stdin string, args ...string) string {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Dir, cmd.Stdin, cmd.Stderr = dir, strings.NewReader(stdin), t.Output()
		cmd.Env = append(os.Environ(), "KAFKA_FAST=1", "PYTHONDONTWRITEBYTECODE=1")
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
		return string(out)
	}
	weir := func(t *testing.T, args ...string) string {
		t.Helper()
		args = append(args, "-b", n.Addr, "--command-config", profile)
		return run(t, written, password, append([]string{testnode.Binary(t)}, args...)...)
	}
	weir(t, "user", "create", user, "--password-file", "-")
	root, err := testnode.Root()
	failOn(t, err)
	usePython := func(library string) func(*testing.T, string, string) string {
		return func(t *testing.T, _, topic string) string {
			script := clientlib.SourcePath(t, "settings/use.py")
			return run(t, dir, "", python(t, settingsPython...), script, library, topic)
		}
	}
	for _, c := range []struct {
		name, library, file string
		registers           bool
		use                 func(t *testing.T, file, topic string) string
	}{
		{"java", "java", "settings.properties", true, func(t *testing.T, file, topic string) string {
			sources := []string{"testdata/settings/Register.java"}
			register := clientlib.JavaProgram(t, flinkAvroLibraries(t), "Register", sources)
			run(t, dir, "", append(register.Args, file, topic+"-value")...)
			common := []string{"--bootstrap-server", n.Addr, "--command-config", file, "--topic", topic}
			run(t, dir, "hello\n", append([]string{testnode.Oracle(t), "kafka-console-producer"}, common...)...)
			return run(t, dir, "", append([]string{
				testnode.Oracle(t), "kafka-console-consumer", "--group", topic,
				"--from-beginning", "--max-messages", "1",
			}, common...)...)
		}},
		{"kcat", "librdkafka", "settings.conf", false, func(t *testing.T, file, topic string) string {
			run(t, dir, "hello\n", "kcat", "-F", file, "-P", "-t", topic)
			return run(t, dir, "", "kcat", "-F", file, "-C", "-t", topic, "-c", "1")
		}},
		{"librdkafka", "librdkafka", "settings.conf", false, usePython("librdkafka")},
		{"confluent-kafka", "confluent-kafka", "settings.py", true, usePython("confluent-kafka")},
		{"kafka-python", "kafka-python", "settings.py", true, usePython("kafka-python")},
		{"franz-go", "franz-go", "settings.go", true, func(t *testing.T, file, topic string) string {
			program := filepath.Join(dir, "use.go")
			failOn(t, os.Symlink(clientlib.SourcePath(t, "settings/use.go"), program))
			return run(t, root, "", "go", "run", program, file, topic) // Weir's module has franz-go
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			topic := c.name
			weir(t, "topic", "create", topic)
			weir(t, "acl", "allow", user, "produce", "consume", "--topic", topic, "--group", topic)
			weir(t, "user", "settings", user, "--client", c.library, "--password-file", "-", "--file", c.file)
			files, err := os.ReadDir(written)
			failOn(t, err)
			for _, f := range files {
				failOn(t, os.Rename(filepath.Join(written, f.Name()), filepath.Join(dir, f.Name())))
			}
			if got := c.use(t, filepath.Join(dir, c.file), topic); got != "hello\n" {
				t.Errorf("read %q", got)
			}
			if subjects := weir(t, "schema", "list"); c.registers && !strings.Contains(subjects, topic+"-value") {
				t.Errorf("the registry has only:\n%s", subjects)
			}
		})
	}
}
