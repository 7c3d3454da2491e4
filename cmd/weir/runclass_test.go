package main

import (
	"slices"
	"strings"
	"testing"

	"weir/internal/ops/cli"
)

func TestClassesNameTools(t *testing.T) {
	for class, name := range toolClasses() {
		if toolOfClass("kafka.tools."+class) != name || !slices.ContainsFunc(tools(), func(c cli.Command) bool { return c.Name == name }) {
			t.Errorf("%s has no tool %s", class, name)
		}
	}
}

func TestRunClass(t *testing.T) {
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"-name x org.apache.kafka.tools.TopicCommand --version", 0, "test-version"},
		{"-loggc kafka.admin.TopicCommand --version", 0, "-loggc has no effect"},
		{"com.example.TopicCommand", 1, "Could not find or load main class com.example.TopicCommand"},
		{"-daemon kafka.admin.TopicCommand --version", 1, "only for servers"},
	} {
		var out strings.Builder
		e := &cli.Env{Name: "kafka-run-class", Version: "test-version", Stdout: &out, Stderr: &out}
		code := cli.Main(t.Context(), e, runClassCommand(), strings.Fields(c.line))
		if code != c.code || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: exit code %d and %q, want %d and %q", c.line, code, &out, c.code, c.want)
		}
	}
}
