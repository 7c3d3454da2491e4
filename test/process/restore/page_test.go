package restore

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

const stepTimeout = 2 * time.Minute

// These steps bring the topic payments back from its mirror.
const (
	endMirror = `weir mirror -b "$STANDBY" --failover --name dr --topics payments --execute --yes
`
	copyBack = `weir mirror -b "$MAIN" --create --name back --source-bootstrap-server "$STANDBY" --topics payments
weir mirror -b "$MAIN" --promote --name back --execute
weir mirror -b "$MAIN" --delete --name back --execute
`
	mirrorAgain = `weir mirror -b "$STANDBY" --reverse --name dr --source-bootstrap-server "$MAIN" \
  --topics payments --execute
`
)

// rehearsals holds the manual's commands for rehearsing with a tier and a mirror.
type rehearsals struct {
	startSpare, removeSpare string
	failOver, rejoin        string
}

func readRehearsals(t *testing.T) (r rehearsals) {
	readBlocks(t, "tiering.md", "Rehearse a restore", &r.startSpare, &r.removeSpare)
	readBlocks(t, "mirroring.md", "Rehearse a failover", &r.failOver)
	readBlocks(t, "mirroring.md", "Rejoin", &r.rejoin)
	r.failOver += `echo trial | weir produce orders -b "$STANDBY"`
	return r
}

// readBlocks reads all command blocks of a section in docs/operate, or of the whole page if the heading is empty.
func readBlocks(t *testing.T, page, heading string, into ...*string) {
	content, err := os.ReadFile(filepath.Join("../../../docs/operate", page))
	check(t, err)
	text := string(content)
	if heading != "" {
		_, text, _ = strings.Cut(text, "\n## "+heading+"\n")
		text, _, _ = strings.Cut(text, "\n## ")
	}
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(text, -1)
	if len(blocks) != len(into) {
		t.Fatalf("%s %s has %d command blocks, and the tests run %d", page, heading, len(blocks), len(into))
	}
	for i, block := range blocks {
		*into[i] = block[1]
	}
}

var loopbackAddress = regexp.MustCompile(`127\.0\.0\.1:\d+`)

func reserveAddress(t *testing.T) string { return fmt.Sprint("127.0.0.1:", testnode.FreePort(t)) }

// shell is an operator's terminal: variables and background jobs last from one command to the next.
type shell struct {
	t     *testing.T
	dir   string
	input io.Writer
	done  *os.File // gets a byte after each script; a failed command ends the shell, which closes it
}

func startShell(t *testing.T) *shell {
	dir, bin := testnode.TempDir(t), testnode.TempDir(t)
	done, signal, err := os.Pipe()
	check(t, err, os.Symlink(testnode.Binary(t), filepath.Join(bin, "weir")))
	cmd := exec.Command("bash", "-euo", "pipefail")
	cmd.Dir, cmd.Env, cmd.Stdout = dir, []string{"HOME=" + dir, "PATH=" + bin + ":" + os.Getenv("PATH")}, signal
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	input, err := cmd.StdinPipe()
	check(t, err, cmd.Start(), signal.Close())
	t.Cleanup(func() { _, _, _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL), cmd.Wait(), done.Close() })
	return &shell{t: t, dir: dir, input: input, done: done}
}

// run returns a script's standard output. It fails the test if any command fails.
func (s *shell) run(script string) string {
	s.t.Helper()
	_, err := fmt.Fprintf(s.input, "{\n%s\n} </dev/null >stdout 2>stderr; echo\n", script)
	check(s.t, err, s.done.SetReadDeadline(time.Now().Add(stepTimeout)))
	if _, err := s.done.Read(make([]byte, 1)); err != nil {
		s.t.Fatalf("the script did not finish: %v\n%s\n%s%s", err, script, s.readFile("stdout"), s.readFile("stderr"))
	}
	return strings.TrimSpace(s.readFile("stdout"))
}

func (s *shell) readFile(name string) string {
	text, err := os.ReadFile(filepath.Join(s.dir, name))
	check(s.t, err)
	return string(text)
}

func (s *shell) expect(script, want string) {
	s.t.Helper()
	if got := s.run(script); got != want {
		s.t.Fatalf("%s printed %q, want %q", script, got, want)
	}
}

// await repeats a command until it prints want.
func (s *shell) await(command, want string) {
	s.t.Helper()
	testnode.Until(s.t, stepTimeout, command, func() error {
		if got := s.run(command + " || true"); got != want {
			return fmt.Errorf("got %q, want %q\n%s", got, want, s.readFile("stderr"))
		}
		return nil
	})
}

func TestPractiseOnOneMachine(t *testing.T) {
	page := readRehearsals(t)
	if !testnode.Full() {
		t.Skip("slow: WEIR_FULL=1")
	}
	sh := startShell(t)
	records := sh.run("seq 100")
	setUp, err := os.ReadFile("testdata/setup.sh")
	check(t, err)
	sh.run(loopbackAddress.ReplaceAllStringFunc(string(setUp), func(string) string { return reserveAddress(t) }))
	sh.run("cp -r bucket copy")

	sh.run(page.startSpare)
	sh.expect(`weir consume orders -b $SPARE`, records)
	sh.run(page.removeSpare)

	sh.run(page.failOver)
	sh.expect(`weir consume orders -b $STANDBY`, records+"\ntrial")
	sh.run(page.rejoin)
	sh.expect(`weir consume orders -b $STANDBY`, records)

	sh.run(`weir topic delete payments -y -b $MAIN`)
	sh.run(endMirror + copyBack + mirrorAgain)
	sh.expect(`weir consume payments -b $MAIN`, records)

	// The topic also returns from a copy of the bucket.
	sh.run(`weir topic delete payments -y -b $MAIN; echo weir.remote.storage.url=file://$PWD/copy >> spare.properties`)
	sh.run(page.startSpare + strings.ReplaceAll(copyBack, "$STANDBY", "$SPARE") + page.removeSpare)
	sh.expect(`weir consume payments -b $MAIN`, records)
	sh.run(`kill $(jobs -p); wait`)
}
