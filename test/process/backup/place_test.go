package backup

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/addon/tier/store"
	"weir/internal/addon/tier/store/s3"
	"weir/internal/common/base/vfs"
	"weir/test/harness/seaweed"
	"weir/test/harness/testnode"
)

const timeout = 3 * time.Minute

func check(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// place is where a backup is kept.
type place struct {
	to, from   []string // the flags of a writer, and of a reader
	repository *backup.Repository
	// killRestoreAfter, unless it is 0, is when each restore is killed, before it is repeated.
	killRestoreAfter time.Duration
}

func newDirectory(t *testing.T) place {
	dir := testnode.TempDir(t)
	return place{
		to:         []string{"--to", dir},
		from:       []string{"--from", dir},
		repository: backup.New(backup.Options{Store: store.NewDirectory(vfs.OS(), dir)}),
	}
}

// newBucket returns a place whose readers cannot write.
func newBucket(t *testing.T) place {
	server := seaweed.Start(t)
	return openBucket(t, server.Endpoint, server.Settings("main/"), server.ReadOnlySettings("main/"))
}

// openBucket returns a place whose readers have an unreliable network.
func openBucket(t *testing.T, endpoint *url.URL, writer, reader map[string]string) place {
	keys := func() (s3.Keys, error) {
		return s3.Keys{AccessKey: seaweed.AccessKey, SecretKey: seaweed.SecretKey}, nil
	}
	objects, err := s3.New(s3.Options{
		Bucket: seaweed.Bucket, Endpoint: endpoint, Credentials: s3.Credentials{Keys: keys},
	})
	check(t, err)
	testnode.Until(t, timeout, "the bucket", func() error { return objects.Probe(t.Context()) })
	reader[urlKey] = strings.Replace(reader[urlKey], endpoint.Host, startBreakingProxy(t, endpoint), 1)
	return place{
		to:         writeStoreConfig(t, "--to", writer),
		from:       writeStoreConfig(t, "--from", reader),
		repository: backup.New(backup.Options{Store: objects, Prefix: "main/"}),
	}
}

// newMinIO starts MinIO on loopback, with the bucket and the keys that SeaweedFS has.
func newMinIO(t *testing.T) place {
	testnode.NeedsInterop(t)
	program, err := exec.LookPath(cmp.Or(os.Getenv("WEIR_MINIO"), "minio"))
	if err != nil {
		t.Fatalf("MinIO is missing, and go doc ./test/process/backup says how to get it: %v", err)
	}
	dir := testnode.TempDir(t)
	check(t, os.MkdirAll(filepath.Join(dir, "data", seaweed.Bucket), 0o700))
	server := seaweed.Server{Endpoint: &url.URL{Scheme: "http", Host: fmt.Sprint("127.0.0.1:", testnode.FreePort(t))}}
	cmd := exec.Command(program, "server", "--quiet", "--address", server.Endpoint.Host, filepath.Join(dir, "data"))
	cmd.Env = []string{
		"HOME=" + dir, "MINIO_UPDATE=off", "MINIO_BROWSER=off",
		"MINIO_ROOT_USER=" + seaweed.AccessKey, "MINIO_ROOT_PASSWORD=" + seaweed.SecretKey,
	}
	startProcess(t, cmd)
	return openBucket(t, server.Endpoint, server.Settings("main/"), server.Settings("main/"))
}

const urlKey = "weir.remote.storage.url"

// writeStoreConfig turns a node's settings for a store into flags.
func writeStoreConfig(t *testing.T, urlFlag string, settings map[string]string) []string {
	var text []byte
	for key, value := range settings {
		if key != urlKey {
			text = fmt.Appendf(text, "%s=%s\n", key, value)
		}
	}
	file := filepath.Join(t.TempDir(), "store.properties")
	check(t, os.WriteFile(file, text, 0o600))
	return []string{urlFlag, settings[urlKey], "--store-config", file}
}

func (p place) listPoints(t *testing.T) []backup.Listed {
	points, err := p.repository.List(t.Context())
	check(t, err)
	return points
}

func (p place) startBackup(t *testing.T, c *testnode.Cluster, flags ...string) *process {
	args := append([]string{"backup", "-b", joinAddresses(c)}, p.to...)
	return startProcess(t, exec.Command(testnode.Binary(t), append(args, flags...)...))
}

// runReader runs a command that takes --from, and must succeed.
func (p place) runReader(t *testing.T, args ...string) {
	t.Helper()
	startProcess(t, exec.Command(testnode.Binary(t), append(args, p.from...)...)).expectSuccess(t)
}

// restorer fills and starts a newly formatted cluster. It accepts the warning that a short --keep may delete the point.
type restorer func(p place, t *testing.T, c *testnode.Cluster, point int64)

var restorers = map[string]restorer{"offline": place.restoreOffline, "running": place.restoreRunning}

func (p place) restoreOffline(t *testing.T, c *testnode.Cluster, point int64) {
	var ids []string
	for _, n := range c.Nodes {
		ids = append(ids, fmt.Sprint(n.ID))
	}
	brokers := strings.Join(ids, ",")
	for _, n := range c.Nodes {
		p.runRestore(t, "--point", fmt.Sprint(point), "-c", n.Properties(), "--brokers", brokers,
			"--execute", "--yes")
	}
	c.Start(t)
}

func (p place) restoreRunning(t *testing.T, c *testnode.Cluster, point int64) {
	c.Start(t)
	p.runRestore(t, "--point", fmt.Sprint(point), "-b", joinAddresses(c), "--execute", "--yes")
}

// process is a command in the background. The end of the test kills it.
type process struct {
	cmd    *exec.Cmd
	output strings.Builder // may be read once gone is closed
	gone   chan struct{}
}

func startProcess(t *testing.T, cmd *exec.Cmd) *process {
	p := &process{cmd: cmd, gone: make(chan struct{})}
	cmd.Stderr = &p.output
	if cmd.Stdout == nil {
		cmd.Stdout = &p.output
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(t, cmd.Start())
	go func() {
		defer close(p.gone)
		_ = cmd.Wait() // callers read the exit code
	}()
	t.Cleanup(func() { p.killAfter(0) })
	return p
}

// killed is the exit code of a process that a signal has ended.
const killed = -1

// killAfter returns the exit code of the process, which it kills unless it ends in time.
func (p *process) killAfter(limit time.Duration) int {
	timer := time.AfterFunc(limit, func() {
		_ = p.cmd.Process.Kill() // fails if it has ended
	})
	defer timer.Stop()
	<-p.gone
	return p.cmd.ProcessState.ExitCode()
}

func (p *process) expectSuccess(t *testing.T) {
	t.Helper()
	code := p.killAfter(timeout)
	if code != 0 {
		t.Fatalf("%s: exit code %d\n%s", p.cmd, code, &p.output)
	}
}

func (p *process) expectRefusal(t *testing.T, cause error) {
	t.Helper()
	code := p.killAfter(timeout)
	if code <= 0 || !strings.Contains(p.output.String(), cause.Error()) {
		t.Fatalf("%s: exit code %d, want the error %q\n%s", p.cmd, code, cause, &p.output)
	}
}
