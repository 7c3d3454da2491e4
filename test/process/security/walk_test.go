package security

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

// readSteps returns the shell blocks of docs/operate/cluster.md.
func readSteps(t *testing.T) (steps []string) {
	root, err := testnode.Root()
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(root, "docs", "operate", "cluster.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile("(?s)( *)```sh(\n.*?)```").FindAllStringSubmatch(string(page), -1) {
		steps = append(steps, strings.ReplaceAll(m[2], "\n"+m[1], "\n"))
	}
	return steps
}

// freePorts returns the value of --port for a cluster of weir cluster init.
func freePorts(t *testing.T) string {
	var ports []string
	for _, name := range []string{"client", "controller", "broker", "registry", "metrics"} {
		ports = append(ports, name+"="+strconv.Itoa(testnode.FreePort(t)))
	}
	return strings.Join(ports, ",")
}

// TestSecuredClusterPage runs the page as written for one machine, except that it uses free ports.
func TestSecuredClusterPage(t *testing.T) {
	testnode.NeedsInterop(t) // openssl
	t.Parallel()
	steps := readSteps(t)
	check, connect, start := steps[0], steps[1], steps[2]
	script := strings.Replace(start, "cluster init", "cluster init --port "+freePorts(t), 1) + check + connect + `
		weir topic delete orders --yes --command-config alice.properties || echo refused
		weir schema list
		kill -9 $(jobs -p)`
	bin, dir := t.TempDir(), testnode.TempDir(t)
	if err := os.Symlink(testnode.Binary(t), filepath.Join(bin, "weir")); err != nil {
		t.Fatal(err)
	}
	transcript, err := os.Create(filepath.Join(bin, "transcript"))
	if err != nil {
		t.Fatal(err)
	}
	defer transcript.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
	shell.Dir, shell.Stdout, shell.Stderr = dir, transcript, transcript
	shell.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "WEIR_CONFIG_DIR="+filepath.Join(dir, "config"))
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := shell.Start(); err != nil {
		t.Fatal(err)
	}
	if err = shell.Wait(); err != nil {
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) // the nodes that the steps did not stop
	}
	output, logs := readFiles(t, transcript.Name()), readFiles(t, filepath.Join(dir, "127.*", "log"))
	if err != nil {
		t.Fatalf("%v\n%s\n%s", err, output, logs)
	}
	for _, want := range []string{"\nhello\n", "\nrefused\n", "Nothing is wrong"} {
		if !strings.Contains(output, want) {
			t.Errorf("the output lacks %q:\n%s", want, output)
		}
	}
	if !regexp.MustCompile(`request denied.*principal=User:alice.*operation=DELETE.*resource=orders`).MatchString(logs) {
		t.Errorf("no audit line:\n%s", logs)
	}
	alice := strings.TrimSpace(readFiles(t, filepath.Join(dir, "alice.password")))
	for _, password := range []string{readAdminPassword(t, dir), alice} {
		if strings.Contains(logs+output, password) {
			t.Errorf("a password was printed:\n%s\n%s", output, logs)
		}
	}
}

func readAdminPassword(t *testing.T, dir string) string {
	settings := readFiles(t, filepath.Join(dir, "weir-cluster/admin.properties"))
	return regexp.MustCompile(`password="(.+)"`).FindStringSubmatch(settings)[1]
}

func readFiles(t *testing.T, pattern string) (text string) {
	paths, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		text += string(content)
	}
	return text
}
