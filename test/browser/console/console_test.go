package console

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/internal/common/base/platform"
	"weir/test/harness/testnode"
)

// markup runs a script if a page lets it through as HTML, in text or in an attribute.
const markup = `"'><img src=x onerror=alert(1)><script>alert(2)</script>`

// fixture is three nodes, a console for them, and a browser.
type fixture struct {
	*browser
	cluster *testnode.Cluster
	admin   *kadm.Client // of a super user
	console *process
}

// start starts a fixture whose browser has no page open yet. Members defaults to three nodes. On a secured cluster
// the console asks users to sign in; the flags are added to its command line.
func start(t *testing.T, o testnode.ClusterOptions, flags ...string) *fixture {
	t.Helper()
	cluster := startCluster(t, o)
	args := []string{"console", "--listen", "127.0.0.1:0", "--bootstrap-server", bootstrap(cluster)}
	if cluster.Secured != nil {
		args = append(args, "--sign-in", "--command-config", cluster.Secured.ClientProperties(testnode.AdminUser))
	}
	console := startProcess(t, append(args, flags...)...)
	return &fixture{browser: newBrowser(t, console.url), cluster: cluster, admin: kadm.NewClient(cluster.Client(t)), console: console}
}

func startCluster(t *testing.T, o testnode.ClusterOptions) *testnode.Cluster {
	t.Helper()
	chromium(t)
	if o.Members == nil {
		o.Members = testnode.Nodes(3, testnode.Member{})
	}
	cluster := testnode.NewCluster(t, o)
	cluster.Start(t)
	return cluster
}

func bootstrap(c *testnode.Cluster) string {
	var addresses []string
	for _, n := range c.Nodes {
		if n.Addr != "" {
			addresses = append(addresses, n.Addr)
		}
	}
	return strings.Join(addresses, ",")
}

// createTopic creates a topic with three replicas.
func (f *fixture) createTopic(name string, partitions int32) {
	f.t.Helper()
	if _, err := f.admin.CreateTopic(f.t.Context(), partitions, 3, nil, name); err != nil {
		f.t.Fatal(err)
	}
}

// process is a weir command that serves a console.
type process struct {
	url     string // as printed, with its token if there is one
	pid     int
	logFile string // its standard error
	stop    func()
}

// startProcess runs weir until the test ends, and waits for it to print a console's address.
func startProcess(t *testing.T, args ...string) *process {
	t.Helper()
	cmd := exec.Command(testnode.Binary(t), args...)
	log, err := os.Create(filepath.Join(t.TempDir(), "console.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	output, stdout, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer stdout.Close()
	cmd.Stdout, cmd.Stderr = stdout, log
	wait, err := platform.StartChild(cmd)
	if err != nil {
		t.Fatal(err)
	}
	p := &process{pid: cmd.Process.Pid, logFile: log.Name()}
	p.stop = sync.OnceFunc(func() { p.terminate(t, cmd, wait) })
	t.Cleanup(p.stop)
	printed := make(chan string, 1)
	go func() {
		defer output.Close()
		found := false
		for lines := bufio.NewScanner(output); lines.Scan(); {
			if url, ok := strings.CutPrefix(lines.Text(), "Console: "); ok && !found {
				found = true
				printed <- url
			}
		}
	}()
	select {
	case p.url = <-printed:
	case <-time.After(testnode.Patience):
		t.Fatal("weir printed no console address")
	}
	return p
}

func (p *process) terminate(t *testing.T, cmd *exec.Cmd, wait func() error) {
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Errorf("stopping the console: %v", err)
	}
	kill := time.AfterFunc(testnode.Patience, func() { _ = cmd.Process.Kill() }) // wait reports it
	defer kill.Stop()
	if err := wait(); err != nil {
		t.Errorf("the console ended with %v", err)
	}
	if log := p.log(t); strings.Contains(log, "panic") {
		t.Errorf("the console has panicked:\n%s", log)
	} else if t.Failed() && log != "" {
		t.Logf("the console's log:\n%s", log)
	}
}

func (p *process) log(t *testing.T) string {
	t.Helper()
	data, err := os.ReadFile(p.logFile)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
