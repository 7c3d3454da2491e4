package main

import (
	"io"
	"strings"
	"testing"
)

// None of these lines gets as far as connecting.
func TestMirrorRefusesBadLines(t *testing.T) {
	for line, want := range map[string]string{
		"mirror":                                                "exactly one of these",
		"mirror --promote --failover":                           "exactly one of these",
		"mirror --create --name a":                              "--create needs --source-bootstrap-server",
		"mirror --failover --name a --topics=":                  "--topics is empty",
		"mirror --delete --name a --topics t":                   "--topics does not go with --delete",
		"mirror --alter --name a":                               "needs something to change",
		"mirror --alter --name a --source-bootstrap-server h:1": "never go to a new address",
	} {
		root := rootCommand()
		root.SetOut(io.Discard)
		root.SetArgs(strings.Fields(line))
		if err := root.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}
