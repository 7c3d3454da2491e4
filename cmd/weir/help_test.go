package main

import (
	"slices"
	"testing"
)

// A tool that is in no group is lost at the end of weir --help.
func TestCommandGroups(t *testing.T) {
	for _, c := range tools() {
		if !slices.ContainsFunc(commandGroups(), func(s commandGroup) bool { return slices.Contains(s.commands, c.Name) }) {
			t.Errorf("%s is in no group", c.Name)
		}
	}
}
