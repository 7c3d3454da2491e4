package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// operator runs commands on a secured node.
type operator struct {
	*testing.T
	node *testnode.Node
	user string
	dir  string
}

func (o operator) run(code int, command string, wants ...string) string {
	o.Helper()
	args := append(strings.Fields(command), "-b", o.node.Addr)
	if o.user != "" {
		args = append(args, "--command-config", o.node.Secured.ClientProperties(o.user))
	}
	out := testnode.Weir(o.T, "", args...)
	text := out.Stdout + out.Stderr
	if out.Code != code {
		o.Fatalf("weir %s: exit code %d, want %d\n%s", command, out.Code, code, text)
	}
	for _, want := range wants {
		if !strings.Contains(text, want) {
			o.Fatalf("weir %s does not print %q:\n%s", command, want, text)
		}
	}
	return text
}

func (o operator) backUp(code int, flags string, wants ...string) string {
	o.Helper()
	return o.run(code, "backup --to "+o.dir+" "+flags, wants...)
}

func (o operator) verify(point string) {
	o.Helper()
	place{from: []string{"--from", o.dir}}.runReader(o.T, "backup", "verify", "--point", point)
}

func TestMistakes(t *testing.T) {
	t.Parallel()
	node := testnode.New(t, testnode.Options{Security: &testnode.Security{Users: []string{"app"}}})
	node.Start(t)
	newOperator := func(t *testing.T) operator {
		return operator{T: t, node: node, user: testnode.AdminUser, dir: testnode.TempDir(t)}
	}
	o := newOperator(t)
	o.backUp(0, "", "Began a new backup", "0 topics")
	o.run(0, "topic create orders users")
	o.run(0, "produce orders tea")
	o.run(0, "produce users alice")
	for name, test := range map[string]func(operator){
		"patterns":       mistypePatterns,
		"credentials":    useWrongCredentials,
		"log directory":  writeIntoLogDirectory,
		"lost objects":   loseObjects,
		"failing writes": shortenKeepWhileWritesFail,
	} {
		t.Run(name, func(t *testing.T) { test(newOperator(t)) })
	}
}

func mistypePatterns(o operator) {
	o.backUp(1, "--topics order", "--topics selects none")
	o.backUp(0, "--topics orders,usres --recopy ordres", "--topics: `usres` matches no", "--recopy: `ordres`")
	o.backUp(1, "--topics=", "empty pattern")
	text := o.backUp(0, "--topics orders --topics u.{1,4}", "2 topics")
	if strings.Contains(text, "matches no") || strings.Contains(text, "Began") {
		o.Errorf("a correct run prints a warning:\n%s", text)
	}
}

func useWrongCredentials(o operator) {
	o.user = "app"
	o.backUp(1, "", "lacks rights")
	o.user = ""
	o.backUp(1, "", "--command-config")
}

func writeIntoLogDirectory(o operator) {
	check(o.T, os.WriteFile(filepath.Join(o.dir, "meta.properties"), nil, 0o600))
	o.backUp(1, "", "log directory")
	o.dir += "/backup"
	o.backUp(1, "", "log directory")
}

func loseObjects(o operator) {
	o.backUp(0, "")
	check(o.T, os.RemoveAll(filepath.Join(o.dir, "logs", "orders")))
	o.backUp(0, "", "have lost objects", ": orders-0.")
	o.verify("2")
	o.backUp(0, "", "Copied 0 B")
}

func shortenKeepWhileWritesFail(o operator) {
	for range 3 {
		o.backUp(0, "--topics orders --recopy orders")
	}
	check(o.T, os.WriteFile(filepath.Join(o.dir, "logs", "users"), nil, 0o600))
	o.backUp(1, "--keep 1d", "not a directory")
	o.verify("1")
	o.backUp(1, "--keep 0.001s", "not a directory", "Deleted 1 old point")
	o.backUp(1, "--keep 0.001s", "not a directory")
	o.verify("2")
	o.verify("3")
}
