package cli

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

func TestResultDependsOnTheName(t *testing.T) {
	for name, c := range map[string]struct {
		run         func(*Env) error
		kafka, weir string // exit code, standard output, standard error
	}{
		"failure with code 0": {
			func(*Env) error { return WrapStdout("Error: ", Failf("no"), 0) }, "0|Error: no\n|no\n", "1||no\n",
		},
		"partial failure": {func(e *Env) error { e.Problemf("\nError: %s\n", "a\nb"); return nil }, "0|\nError: a\\nb\n|", "1||Error: a\\nb\n"},
		"in a copy":       {func(e *Env) error { inner := *e; inner.MarkFailed(); return nil }, "0||", "1||"},
		"own code":        {func(e *Env) error { e.MarkFailed(); return Exit(2) }, "2||", "2||"},
		"help":            {func(*Env) error { return Exit(0) }, "0||", "0||"},
		"notice":          {func(e *Env) error { e.KafkaOnly().Println("old"); return nil }, "0|old\n|", "0||"},
		"wording": {
			func(e *Env) error { return Wrap(e.Wording("Failed to create new KafkaAdminClient\n", ""), Failf("no")) },
			"1||Failed to create new KafkaAdminClient\nno\n", "1||no\n",
		},
		"wrapped wording": {
			func(*Env) error { return Wrap("in ", NotANumber("x", "")) },
			"1||in For input string: \"x\"\n", "1||in \"x\" is not a valid number\n",
		},
		"unknown flag": {
			func(e *Env) error { _, err := new(Jopt).Parse(e, []string{"--xyzzy=secret"}); return err },
			"1||xyzzy is not a recognized option\nhint: --help lists the flags\n",
			"1||--xyzzy is not a recognized option\nhint: --help lists the flags\n",
		},
	} {
		for program, want := range map[string]string{"kafka-tool": c.kafka, "weir tool": c.weir} {
			var stdout, stderr strings.Builder
			tool := Command{Run: func(_ context.Context, e *Env, _ []string) error { return c.run(e) }}
			code := Main(t.Context(), &Env{Name: program, Stdout: &stdout, Stderr: &stderr}, tool, nil)
			if got := fmt.Sprintf("%d|%s|%s", code, &stdout, &stderr); got != want {
				t.Errorf("%s, %s: %q, want %q", name, program, got, want)
			}
		}
	}
}

func TestReword(t *testing.T) {
	for java, want := range map[string]string{
		"t-0: org.apache.kafka.common.errors.PolicyViolationException: no": "t-0: no",
		`For input string: "x"`:                      `"x" is not a valid number`,
		"requirement failed: Invalid topic config":   "Invalid topic config",
		"Group 'MyException: ERROR ' does not exist": "Group 'MyException: ERROR ' does not exist",
		"ERROR is the name of a topic":               "ERROR is the name of a topic",
	} {
		if got := (&Env{Name: "weir tool"}).Reword(java); got != want {
			t.Errorf("%q became %q", java, got)
		}
	}
}
