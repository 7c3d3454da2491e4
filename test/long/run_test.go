package long

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const makefile = `good:
	@echo good >>ran; echo '=== SKIP: test/x TestA (0.00s)'; echo '    --- SKIP: TestB/case (0.00s)'; echo '--- SKIP: TestA (0.00s)'
bad:
	@echo bad >>ran; echo $$WEIR_SEED >>test/seeds; test -e mended
stopped:
	@echo stopped >>ran; kill $$(cat pid); sleep 600
writes:
	@echo >test/pipe
reads:
	@cat test/pipe
`

// needsPrograms lets a plain go test pass on a machine that has only Go. Under make, a missing program fails the test.
func needsPrograms(t *testing.T) {
	t.Helper()
	for _, program := range []string{"bash", "flock", "git", "make"} {
		_, err := exec.LookPath(program)
		if err != nil && os.Getenv("WEIR_INTEROP") == "" {
			t.Skipf("needs %s: make test-process", program)
		}
	}
}

func TestKeepsOneTableAcrossCommits(t *testing.T) {
	needsPrograms(t)
	script, err := filepath.Abs("run")
	if err != nil {
		t.Fatal(err)
	}
	const (
		setUp  = `git init -q; echo "$MAKEFILE" >Makefile; printf 'test\nran\n' >.gitignore; `
		commit = "git add .; git -c user.name=t -c user.email=t@example.com commit -qm t --allow-empty; "
		whole  = `WHOLE_CHECK=1 "$0" 'bad good'`
	)
	dir := t.TempDir()
	for _, step := range []struct{ name, command, ran, output string }{
		{"one part", setUp + commit + `"$0" good`, "good", `bad +waiting .*\ngood +passed .*\nexit 0`},
		{"the rest", "WEIR_SEED=7 " + whole, "bad", `(?s)bad +FAILED .*exit 1`},
		{"a fix", "touch mended; " + commit + whole, "bad", `bad +passed .* 7 .*\n.*\n1 of these passed on another`},
		{"nothing left", commit + whole, "", `2 of these passed on another.*\nexit 0`},
		{"a named part", `"$0" good`, "good", `1 of these passed on another`},
		{"some of a part's tests", `ONLY=x "$0" good`, "good", `good +passed .*-partial`},
		{"all of them", whole, "good", `exit 0`},
		{"uncommitted changes", `touch new; "$0" good`, "good", `good +passed .*-dirty`},
		{"their commit", commit + whole, "good", `exit 0`},
		{"afresh", "FRESH=1 " + whole, "bad good", `good +passed .*\nexit 0`},
		{"the next release", "LAST_RELEASE=b " + whole, "bad good", `exit 0`},
	} {
		cmd := exec.Command("sh", "-c", ": >ran; "+step.command+`; echo "exit $?"; echo "ran: $(xargs <ran)"`, script)
		cmd.Dir = dir
		cmd.Env = []string{
			"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "MAKEFILE=" + makefile, "ALL_PARTS=bad good", "LAST_RELEASE=a",
		}
		out, err := cmd.CombinedOutput()
		ranAsWanted := strings.HasSuffix(string(out), "ran: "+step.ran+"\n")
		if err != nil || !ranAsWanted || !regexp.MustCompile(step.output).Match(out) {
			t.Fatalf("%s: want the parts %q and %#q; error %v, output:\n%s", step.name, step.ran, step.output, err, out)
		}
	}
}

func TestContinuesAfterAFailureAndResumes(t *testing.T) {
	needsPrograms(t)
	script, err := filepath.Abs("run")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	run := func(name string, args ...string) (string, error) {
		cmd := exec.Command(name, args...)
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "MAKEFLAGS=in"} // as after make -i -n
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(passes bool, table, ran string) {
		t.Helper()
		out, err := run(script, "bad good")
		got, _ := os.ReadFile(filepath.Join(dir, "ran"))
		if (err == nil) != passes || !regexp.MustCompile(table).MatchString(out) || string(got) != ran {
			t.Fatalf("error %v, ran %q, output:\n%s", err, got, out)
		}
		write("ran", "")
	}
	write("Makefile", makefile)
	write(".gitignore", "test\nran\nmended\npid\n")
	if out, err := run("sh", "-c", "git init -q && git add . && git -c user.name=t -c user.email=t@example.com commit -qm t"); err != nil {
		t.Fatal(err, out)
	}
	for _, typo := range []string{"goo", "full-good", "Makefile", "A=1"} {
		out, err := run(script, "good", typo)
		if _, statErr := os.Stat(filepath.Join(dir, "ran")); err == nil || statErr == nil || !strings.Contains(out, "there is no part "+typo) {
			t.Fatalf("%s: error %v, the file of parts that ran: %v, output:\n%s", typo, err, statErr, out)
		}
	}
	for line, want := range map[string]string{
		`WEIR_SEED=abc "$0" good`:                                      "must be a number",
		`mkdir -p test/out/long && flock test/out/long/lock "$0" good`: "another release check",
	} {
		if out, err := run("sh", "-c", line, script); err == nil || !strings.Contains(out, want) {
			t.Fatalf("%s: error %v, output:\n%s", line, err, out)
		}
	}
	out, err := run("sh", "-c", `echo $$ >pid; exec "$0" "stopped good"`, script)
	if ran, _ := os.ReadFile(filepath.Join(dir, "ran")); err == nil || string(ran) != "stopped\n" || !strings.Contains(out, "interrupted") {
		t.Fatalf("error %v, ran %q, output:\n%s", err, ran, out)
	}
	write("ran", "")
	if err := os.RemoveAll(filepath.Join(dir, "test")); err != nil {
		t.Fatal(err)
	}
	expect(false, `bad +FAILED +0:\d\d +0 +\d+ +\w{8}\ngood +passed +0:\d\d +2 `, "bad\ngood\n")
	write("mended", "")
	expect(true, `bad +passed .*\ngood +passed `, "bad\n")
	expect(true, `bad +passed .*\ngood +passed `, "bad\ngood\n")
	text, _ := os.ReadFile(filepath.Join(dir, "test/seeds"))
	if seeds := strings.Fields(string(text)); len(seeds) != 3 || seeds[0] != seeds[1] || seeds[1] == seeds[2] {
		t.Fatalf("the seeds were %q; want the same one until the run passes, and then a new one", seeds)
	}
	if out, err := run("sh", "-c", `mkfifo test/pipe && timeout 60 "$0" writes reads`, script); err != nil {
		t.Fatalf("two lanes that wait for each other: %v\n%s", err, out)
	}
	write("Makefile", makefile+"\n")
	expect(true, `commit \w+-dirty`, "bad\ngood\n")
	expect(true, `commit \w+-dirty`, "bad\ngood\n")
}
