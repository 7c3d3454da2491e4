package main

import (
	"strings"
	"testing"

	"weir/internal/config"
)

func TestFormatAdviceFitsTheQuorum(t *testing.T) {
	for name, x := range map[string]struct {
		node              config.Node
		standalone, joins bool
	}{
		"broker":        {node: config.Node{QuorumBootstrap: make([]config.HostPort, 1)}},
		"static voter":  {node: config.Node{Controller: true, QuorumVoters: make([]config.Voter, 3)}},
		"dynamic voter": {node: config.Node{Controller: true}, standalone: true, joins: true},
	} {
		got := formatAdvice(&x.node, "my file")
		if strings.Contains(got, "--standalone") != x.standalone || strings.Contains(got, "--no-initial-controllers") != x.joins ||
			!strings.Contains(got, "-c 'my file' -t CLUSTER_ID") {
			t.Errorf("%s: %s", name, got)
		}
	}
}
