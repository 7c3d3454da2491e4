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
edits:
	@echo edits >>ran; echo 1 >>code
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

const commit = "git add .; git -c user.name=t -c user.email=t@example.com commit -qm t --allow-empty; "

// A step is a shell command, in which $0 is the root of this repository, with the parts that it must run and a pattern
// for its output.
type step struct{ name, command, ran, output string }

func runSteps(t *testing.T, env []string, steps []step) {
	t.Helper()
	needsPrograms(t)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, step := range steps {
		cmd := exec.Command("sh", "-c", ": >ran; "+step.command+`; echo "exit $?"; echo "ran: $(xargs <ran)"`, root)
		cmd.Dir = dir
		cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir}, env...)
		out, err := cmd.CombinedOutput()
		ranAsWanted := strings.HasSuffix(string(out), "ran: "+step.ran+"\n")
		if err != nil || !ranAsWanted || !regexp.MustCompile(step.output).Match(out) {
			t.Fatalf("%s: want the parts %q and %#q; error %v, output:\n%s", step.name, step.ran, step.output, err, out)
		}
	}
}

func TestKeepsOneTableAcrossCommits(t *testing.T) {
	t.Parallel()
	const (
		setUp = `git init -q; echo "$MAKEFILE" >Makefile; printf 'test\nran\npid\n' >.gitignore; `
		run   = `"$0/test/long/run" `
		whole = `WHOLE_CHECK=1 ` + run + `'bad good'`
		// An interruption would end the step's own shell.
		stopped = `sh -c 'echo $$ >pid; exec "$0/test/long/run" "stopped bad"' "$0"; `
	)
	runSteps(t, []string{"MAKEFILE=" + makefile, "ALL_PARTS=bad good", "TABLE=a"}, []step{
		{"outside git", `echo "$MAKEFILE" >Makefile; ` + whole, "", `git checkout\nexit 2`},
		{"one part", setUp + commit + run + "good", "good", `bad +waiting .*\ngood +passed .*\nexit 0`},
		{"the rest", "WEIR_SEED=7 " + whole, "bad", `(?s)bad +FAILED .*exit 1`},
		{"an uncommitted fix", "touch mended; " + whole, "bad good", `bad +passed .* 7 .*\ngood +passed .*\nexit 0`},
		{"its commit", commit + whole, "", `bad +passed .*\ngood +passed .*\nexit 0`},
		{"a commit that breaks a part", "rm mended; " + commit + whole, "bad good", `(?s)bad +FAILED .*exit 1`},
		{"a named part", "touch mended; " + run + "bad", "bad", `good +stale .*\nstale parts: 1;.*\nexit 0`},
		{"some of a part's tests", "ONLY=x " + run + "good", "good", `good +partial .*\nexit 0`},
		{"some tests of a whole check", "ONLY=x " + whole, "", `cannot pass with ONLY.*\nexit 2`},
		{"all of them", whole, "good", `exit 0`},
		{"afresh", "FRESH=1 " + whole, "bad good", `good +passed .*\nexit 0`},
		{"the next release", "TABLE=b " + whole, "bad good", `exit 0`},
		{"an interruption", "touch new; " + stopped + run + "good", "stopped good", `bad +stale `},
		{"a change after a part", `WHOLE_CHECK=1 ` + run + `'good edits'`, "edits", `(?s)good +stale .*exit 1`},
		{"a change under a part", run + "edits", "edits", `(?s)edits +stale .*exit 1`},
	})
}

func TestOnlyProductCodeMakesAPassStale(t *testing.T) {
	t.Parallel()
	const (
		setUp   = `git init -q; printf 'ran\nold\n' >.gitignore; mkdir -p docs test cmd/testdata; touch cmd/a.go; `
		note    = `"$0/test/long/fingerprint" >old; `
		compare = `; "$0/test/long/fingerprint" | cmp -s - old`
	)
	runSteps(t, nil, []step{
		{"a commit", setUp + note + commit + ":" + compare, "", "exit 0"},
		{"documentation", note + "touch README.md cmd/README.md docs/a.png" + compare, "", "exit 0"},
		{"tests", note + "touch test/a.go cmd/a_test.go cmd/testdata/a" + compare, "", "exit 0"},
		{"an edit", note + "echo 1 >cmd/a.go" + compare, "", "exit 1"},
		{"staging it", note + "git add ." + compare, "", "exit 0"},
		{"a new file of any kind", note + "touch 'cmd/a b.css'" + compare, "", "exit 1"},
		{"a new mode", note + "chmod +x cmd/a.go" + compare, "", "exit 1"},
		{"a new name", note + "mv cmd/a.go cmd/b.go" + compare, "", "exit 1"},
		{"its commit", note + commit + ":" + compare, "", "exit 0"},
		{"a deletion", note + "rm cmd/b.go" + compare, "", "exit 1"},
	})
}

// The real target runs stand-ins for its parts, of which the one that the file "broken" names fails.
func TestGateNeedsEveryPartOnThePresentCode(t *testing.T) {
	t.Parallel()
	const (
		parts = "ci full-backup full-compat full-restore full-security full-wire newest-clients " +
			"release-cluster release-sim test-process"
		// The tests that the long check leaves to its timed parts must not be skipped here.
		standIns = parts + ":\n\t@echo $@ >>ran; test -z '$(TIMED_APART)' && ! grep -qsx $@ broken\n"
		setUp    = `git init -q; echo "$MAKEFILE" >Makefile; printf 'test\nran\n' >.gitignore; mkdir -p test/long; ` +
			`ln -s "$0/test/long/run" "$0/test/long/fingerprint" test/long; `
		gate = `make -s -f "$0/test/long/targets.mk" gate; status=$?; sort -o ran ran; (exit $status)`
	)
	runSteps(t, []string{"MAKEFILE=" + standIns}, []step{
		{"the first run", setUp + commit + gate, parts, `^ci is running(?s).*exit 0`},
		{"documentation", "touch README.md; " + commit + gate, "", `exit 0`},
		{"an uncommitted change", "echo full-wire >broken; " + gate, parts, `(?s)full-wire +FAILED .*exit 2`},
		{"another try", gate, "full-wire", `exit 2`},
	})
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
	expect(true, `good +passed .* \w{8}-dirty`, "bad\ngood\n")
}
