package zkshell

import (
	"strings"
	"testing"
)

func TestZkCliCommandLines(t *testing.T) {
	for line, want := range map[string]string{
		"":        "localhost:2181",
		"ls -R /": "localhost:2181 ls -R /",
		"-timeout 5000 -r -server a:1,b:2/k get /": "a:1,b:2/k get /",
		"-server":            "Error: no argument found for option -server",
		"-server -timeout 1": "Error: no argument found for option -server",
		"-timeout soon":      "-timeout soon is not a number of milliseconds",
		"--server a:1":       "Unknown option --server; the address follows -server",
	} {
		args, err := toShellArgs(strings.Fields(line))
		got := strings.Join(args, " ")
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}
