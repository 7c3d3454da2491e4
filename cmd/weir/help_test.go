package main

import (
	"slices"
	"testing"

	"weir/internal/tool/cli"
)

// A tool that is in no group is lost at the end of weir --help.
func TestCommandGroups(t *testing.T) {
	for _, c := range tools() {
		if !slices.ContainsFunc(commandGroups(), func(s commandGroup) bool { return slices.Contains(s.commands, c.Name) }) {
			t.Errorf("%s is in no group", c.Name)
		}
	}
}

func TestClassesNameTools(t *testing.T) {
	for class, name := range toolClasses() {
		if toolOfClass("kafka.tools."+class) != name || !slices.ContainsFunc(tools(), func(c cli.Command) bool { return c.Name == name }) {
			t.Errorf("%s has no tool %s", class, name)
		}
	}
	if name := toolOfClass("com.example.TopicCommand"); name != "" {
		t.Errorf("a foreign class runs %s", name)
	}
}
