package compat

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"weir/test/harness/testnode"
)

const transcriptFile = "commandlines.txt"

// Every line of commandLines exited with 0 in the release, whose standard output is in testdata. Starting from the same data,
// it still does both under each name, except for intendedDifferences.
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
		released := r.readTranscript(t)
		for _, name := range []program{asWeir, asKafka} {
			t.Run(r.commit+"/"+string(name), func(t *testing.T) {
				t.Parallel()
				r.newTerminal(t, testnode.Binary(t), name).compare(released)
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
		if got.code != 0 {
			t.Errorf("%s failed in the release, so it is no part of the promise: %+v", c.line, got)
		}
		if !c.onlyWeir {
			if other := kafka.run(c); other.code != got.code || sortWords(other.stdout) != sortWords(got.stdout) {
				t.Errorf("%s: the release's names disagree: %+v and %+v", c.line, got, other)
			}
		}
		lines = append(lines, "$ "+c.line, got.stdout)
	}
	r.writeLines(t, transcriptFile, lines)
}

func (r release) readTranscript(t *testing.T) map[string]string {
	outputs := map[string]string{}
	for _, block := range strings.Split("\n"+strings.Join(r.readLines(t, transcriptFile), "\n"), "\n$ ")[1:] {
		line, stdout, _ := strings.Cut(block, "\n")
		if _, repeated := outputs[line]; repeated {
			t.Fatalf("%s runs twice; reorder its flags", line)
		}
		outputs[line] = stdout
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

func (term *terminal) run(c commandLine) result {
	var args []string
	for _, word := range strings.Fields(c.line) {
		if words, ok := term.words[word]; ok {
			args = append(args, words...)
		} else {
			args = append(args, word)
		}
	}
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

func (term *terminal) compare(released map[string]string) {
	t := term.t
	for _, c := range commandLines {
		if c.onlyWeir && term.program == asKafka {
			continue
		}
		want, recorded := released[c.line]
		if !recorded {
			t.Fatalf("%s is not in %s; run the test with -generate", c.line, transcriptFile)
		}
		d, differs := intendedDifferences[c.line]
		differs = differs && (d.bothNames || term.program == asWeir)
		match := func() error {
			got, code, stdout := term.run(c), 0, want
			if differs {
				code, stdout, got.stdout = d.code, dropLines(want, d.omits), dropLines(got.stdout, "")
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
