package compat

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"weir/test/harness/testnode"
)

const (
	transcriptFile = "commandlines.txt"
	kafkaPrefix    = "kafka-" // marks a second entry for a line whose result differs under that name
	failedSuffix   = " # exit code "
)

// testdata holds the standard output and exit code that each line of commandLines had in the release. Starting from the same data,
// it still has both under each name, except for intendedDifferences.
func TestReleasedCommandLinesDoTheSame(t *testing.T) {
	t.Parallel() // after any fixtures are generated
	for line := range intendedDifferences {
		if !slices.ContainsFunc(commandLines, func(c commandLine) bool { return c.line == line }) {
			t.Errorf("a difference is listed for a line that does not run: %s", line)
		}
	}
	for _, r := range releases {
		if !r.extended() {
			continue // its tools are a subset of the next release's
		}
		if r.generating() {
			r.recordCommandLines(t)
		}
		released, differences := r.readTranscript(t), intendedDifferences
		if r.hasFormat3() {
			differences = format3Differences
		}
		for _, name := range []program{asWeir, asKafka} {
			t.Run(r.commit+"/"+string(name), func(t *testing.T) {
				r.skipVariantOfOldRelease(t)
				t.Parallel()
				r.newTerminal(t, testnode.Binary(t), name).compare(released, differences)
			})
		}
	}
}

func (r release) recordCommandLines(t *testing.T) {
	binary := r.binary(t)
	weir, kafka := r.newTerminal(t, binary, asWeir), r.newTerminal(t, binary, asKafka)
	var lines []string
	for _, c := range commandLines {
		got := weir.run(c)
		if got.code != 0 && !r.hasFormat3() {
			t.Errorf("%s failed in the release, so it is no part of the promise: %+v", c.line, got)
		}
		lines = append(lines, got.transcribe(c.line))
		if c.onlyWeir {
			continue
		}
		switch other := kafka.run(c); {
		case r.hasFormat3() && (other.code != got.code || other.stdout != got.stdout):
			lines = append(lines, other.transcribe(kafkaPrefix+c.line))
		case other.code != got.code || sortWords(other.stdout) != sortWords(got.stdout):
			t.Errorf("%s: the release's names disagree: %+v and %+v", c.line, got, other)
		}
	}
	r.writeLines(t, transcriptFile, lines)
}

func (r result) transcribe(line string) string {
	if r.code != 0 {
		line += failedSuffix + strconv.Itoa(r.code)
	}
	return "$ " + line + "\n" + r.stdout
}

func (r release) readTranscript(t *testing.T) map[string]result {
	outputs := map[string]result{}
	for _, block := range strings.Split("\n"+strings.Join(r.readLines(t, transcriptFile), "\n"), "\n$ ")[1:] {
		line, stdout, _ := strings.Cut(block, "\n")
		released := result{stdout: stdout}
		line, code, failed := strings.Cut(line, failedSuffix)
		if failed {
			_, err := fmt.Sscan(code, &released.code)
			check(t, err)
		}
		if _, repeated := outputs[line]; repeated {
			t.Fatalf("%s runs twice; reorder its flags", line)
		}
		outputs[line] = released
	}
	return outputs
}

type program string

const (
	asWeir  program = "weir"
	asKafka program = "kafka"
)

// A terminal runs commands against a node with the release's data, in a directory with inputFiles and another copy of that data.
type terminal struct {
	t       *testing.T
	binary  string
	program program
	dir     string
	words   map[string][]string // by placeholder
	masks   *strings.Replacer
}

func (r release) newTerminal(t *testing.T, binary string, name program) *terminal {
	f := fixture{release: r, layout: staticVoter}
	s := f.restore(t, binary).start(t)
	s.state() // waits for the coordinators to load
	dir := t.TempDir()
	archive, err := zip.OpenReader(f.testdata(f.name() + ".zip"))
	check(t, err)
	check(t, os.CopyFS(dir, archive), archive.Close())
	for file, text := range inputFiles {
		check(t, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600))
	}
	n := s.node
	return &terminal{
		t: t, binary: binary, program: name, dir: dir,
		words: map[string][]string{
			"NODE": {"--bootstrap-server", n.Addr}, "CONTROLLER": {"--bootstrap-controller", n.Controller},
			"ADDRESS": {n.Addr}, "LOGIN": s.loginFlags(users[0]),
		},
		masks: strings.NewReplacer(n.Addr, "BROKER", n.Controller, "CONTROLLER", n.Dir, "NODEDIR", dir, "DIR"),
	}
}

type result struct {
	code           int
	stdout, stderr string
}

var numbers = regexp.MustCompile(`\s*-?\d[\d.]*\s*`)

var storedPath = regexp.MustCompile(`\bdata-[*\d]/[^ ,]+`)

// locate resolves a pattern, because releases differ in where they place a partition and when they take a snapshot.
func (term *terminal) locate(pattern string) string {
	paths, err := fs.Glob(os.DirFS(term.dir), pattern)
	check(term.t, err)
	if len(paths) == 0 {
		term.t.Fatalf("the fixture has no %s", pattern)
	}
	return paths[len(paths)-1]
}

func (term *terminal) run(c commandLine) result {
	args := expand(storedPath.ReplaceAllStringFunc(c.line, term.locate), term.words)
	cmd := exec.CommandContext(term.t.Context(), term.binary, args...)
	if term.program == asKafka {
		cmd.Args = slices.Concat([]string{"kafka-" + args[0] + ".sh"}, args[1:])
	}
	var stdout, stderr bytes.Buffer
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = term.dir, strings.NewReader(c.stdin), &stdout, &stderr
	cmd.Env = append(os.Environ(), "TZ=UTC")
	if err := cmd.Run(); !errors.As(err, new(*exec.ExitError)) {
		check(term.t, err)
	}
	text := term.masks.Replace(stdout.String())
	switch c.compared {
	case withoutNumbers:
		lines := strings.Split(text, "\n")
		for i, line := range lines {
			lines[i] = numbers.ReplaceAllString(line, " N ")
		}
		text = strings.Join(lines, "\n")
	case firstLine:
		text, _, _ = strings.Cut(text, "\n")
	case exitCodeOnly:
		text = ""
	}
	return result{cmd.ProcessState.ExitCode(), text, stderr.String()}
}

func (term *terminal) compare(released map[string]result, differences map[string]difference) {
	t := term.t
	for _, c := range commandLines {
		if c.onlyWeir && term.program == asKafka {
			continue
		}
		want, recorded := released[c.line]
		if !recorded {
			t.Fatalf("%s is not in %s; run the test with -generate", c.line, transcriptFile)
		}
		if own, ok := released[kafkaPrefix+c.line]; ok && term.program == asKafka {
			want = own
		}
		d, differs := differences[c.line]
		differs = differs && (d.bothNames || term.program == asWeir)
		match := func() error {
			got, code, stdout := term.run(c), want.code, want.stdout
			if differs {
				code, stdout, got.stdout = d.code, dropLines(want.stdout, d.omits), dropLines(got.stdout, "")
			}
			if differs && d.reordered {
				stdout, got.stdout = sortWords(stdout), sortWords(got.stdout)
			}
			if got.code != code || got.stdout != stdout {
				return fmt.Errorf("exit code %d, want %d; output (-want +got):\n%s\n%s", got.code, code, cmp.Diff(stdout, got.stdout), got.stderr)
			}
			return nil
		}
		if c.waits {
			testnode.Until(t, testnode.Patience, c.line, match)
		} else if err := match(); err != nil {
			t.Errorf("%s: %v", c.line, err)
		}
	}
}

func sortWords(text string) string {
	words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" \t\n,[]{}", r) })
	slices.Sort(words)
	return strings.Join(words, "\n")
}

// dropLines removes empty lines, and those in which the pattern is found.
func dropLines(text, pattern string) string {
	omitted := regexp.MustCompile(pattern)
	return strings.Join(slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool {
		return line == "" || pattern != "" && omitted.MatchString(line)
	}), "\n")
}
