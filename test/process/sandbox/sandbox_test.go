package sandbox

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/test/harness/testnode"
)

// process is one run of weir sandbox, in a session without a terminal.
type process struct {
	*exec.Cmd
	t      *testing.T
	tmp    string
	stdout *bufio.Reader
	stderr strings.Builder
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newProcess(t *testing.T, args ...string) *process {
	weir := testnode.Binary(t)
	ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
	t.Cleanup(cancel)
	p := &process{Cmd: exec.CommandContext(ctx, weir, append([]string{"sandbox"}, args...)...), t: t, tmp: t.TempDir()}
	p.Env = append(os.Environ(), "TMPDIR="+p.tmp, "WEIR="+weir, "PASSWORD=secret",
		"WEIR_PROFILE=other", "SCHEMA_REGISTRY_URL=other")
	p.Stderr = &p.stderr
	p.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return p
}

func (p *process) start() {
	stdout, err := p.StdoutPipe()
	must(p.t, err)
	p.stdout = bufio.NewReader(stdout)
	must(p.t, p.Start())
}

func (p *process) readLine() string {
	p.t.Helper()
	line, err := p.stdout.ReadString('\n')
	if err != nil {
		p.t.Fatalf("the output has ended: %v\n%s", p.Wait(), &p.stderr)
	}
	return strings.TrimSpace(line)
}

// checkEnd returns only when the program and the guard have ended too, because they hold the pipes.
func (p *process) checkEnd(state, output string) {
	p.t.Helper()
	got, err := io.ReadAll(p.stdout)
	must(p.t, err)
	err = p.Wait()
	if p.ProcessState.String() != state || string(got) != output {
		p.t.Errorf("%q: got %v with %q, want %s with %q\n%s", p.Args, err, got, state, output, &p.stderr)
	}
	left, err := os.ReadDir(p.tmp)
	if err != nil || len(left) > 0 {
		p.t.Errorf("%q has left %v: %v", p.Args, left, err)
	}
}

func writeFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "cluster.yaml")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestProgramGetsTheClusterAndTheStreams(t *testing.T) {
	t.Parallel()
	log := writeFile(t, "")
	p := newProcess(t, "--apply", writeFile(t, "topics: {orders: {}}"), "--log", log,
		"sh", "-c", `"$WEIR" produce orders >&2 && "$WEIR" get-offsets --topic orders`)
	p.Stdin = strings.NewReader("a\nb\n")
	p.start()
	p.checkEnd("exit status 0", "orders:0:2\n")
	text, err := os.ReadFile(log)
	if err != nil || !strings.HasPrefix(string(text), "[node 1] ") {
		t.Errorf("the log is %q: %v", text, err)
	}
}

func TestExitCodes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		args           []string
		state, message string
	}{
		{[]string{"sh", "-c", "exit 7"}, "exit status 7", ""},
		{[]string{"--", "sh", "-c", "kill -KILL $$"}, "exit status 137", ""},
		{[]string{"sh", "-c", "trap '' TERM; sleep 600 & exit 7"}, "exit status 7", ""},
		{[]string{"sh", "-c", `test -z "$SCHEMA_REGISTRY_URL"`, "–x"}, "exit status 0", ""},
		{nil, "exit status 125", "name the program"},
		{[]string{"--node=3", "echo"}, "exit status 125", "--nodes"},
		{[]string{"no-such-program"}, "exit status 127", "cannot run no-such-program"},
		{[]string{writeFile(t, "")}, "exit status 126", "permission denied"},
		{[]string{"--nodes=0", "echo"}, "exit status 125", "between 1 and 9"},
		{[]string{"--override=log.dirs=data", "echo"}, "exit status 125", "chooses log.dirs"},
		{[]string{"--override=num.partition=2", "echo"}, "exit status 125", "did you mean num.partitions"},
		{[]string{"--apply", writeFile(t, "topic: {}"), "echo"}, "exit status 125", "cluster.yaml:1"},
		{[]string{"--apply", writeFile(t, "topics: {a.b: {}, a_b: {}}"), "echo"}, "exit status 125", "collides"},
	} {
		p := newProcess(t, c.args...)
		p.start()
		p.checkEnd(c.state, "")
		if got := p.stderr.String(); !strings.Contains(got, c.message) || c.message == "" && got != "" {
			t.Errorf("%q: got the message %q, want %q", c.args, got, c.message)
		}
	}
}

func TestClusterServesTheCleanupAfterASignal(t *testing.T) {
	t.Parallel()
	p := newProcess(t, "sh", "-c", `trap '"$WEIR" topic create last >&2 && exit 3' TERM; sh -c 'echo; exec sleep 600'`)
	p.start()
	p.readLine()
	must(t, p.Process.Signal(syscall.SIGTERM))
	p.checkEnd("exit status 3", "")
}

func TestKilledSandboxLeavesNothing(t *testing.T) {
	t.Parallel()
	p := newProcess(t, "sh", "-c", `trap 'echo; sleep 600' USR1; sh -c 'echo; exec sleep 600'`)
	p.start()
	p.readLine()
	must(t, p.Process.Signal(syscall.SIGUSR1)) // it is passed on only after the guard knows the program
	p.readLine()
	must(t, syscall.Kill(-p.Process.Pid, syscall.SIGKILL))
	p.checkEnd("signal: killed", "")
}

func TestDeclaredUserHasOnlyItsRights(t *testing.T) {
	t.Parallel()
	file := writeFile(t, `
topics: {orders: {replicas: 3, config: {min.insync.replicas: 2}}, audit: {}}
users: {shop: {password: {env: PASSWORD}}}
acls: [{principal: "User:shop", topic: orders, allow: [write]}]`)
	for _, nodes := range []int{1, 3} {
		p := newProcess(t, fmt.Sprint("--nodes=", nodes), "--registry", "--apply", file,
			"sh", "-c", "echo $KAFKA_SASL_BOOTSTRAP_SERVERS; echo $SCHEMA_REGISTRY_URL; cat")
		stdin, err := p.StdinPipe()
		must(t, err)
		p.start()
		addrs := strings.Split(p.readLine(), ",")
		login := scram.Auth{User: "shop", Pass: "secret"}.AsSha512Mechanism()
		client, err := kgo.NewClient(kgo.SeedBrokers(addrs[nodes-1]), kgo.SASL(login))
		must(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
		for topic, want := range map[string]error{"orders": nil, "audit": kerr.TopicAuthorizationFailed} {
			if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr(); !errors.Is(err, want) {
				t.Errorf("writing to %s: got %v, want %v", topic, err, want)
			}
		}
		cancel()
		client.Close()
		schema := strings.NewReader(`{"schema":"\"int\""}`)
		resp, err := http.Post(p.readLine()+"/subjects/s/versions", "application/json", schema)
		must(t, err)
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Errorf("registering a schema: %s", resp.Status)
		}
		must(t, stdin.Close())
		p.checkEnd("exit status 0", "")
	}
}
