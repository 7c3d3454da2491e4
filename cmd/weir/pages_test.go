package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/profile"
	"weir/internal/ops/cli"
)

func execute(args ...string) (string, error) {
	var out strings.Builder
	root := rootCommand()
	root.SetOut(&out)
	root.SetErr(io.Discard)
	root.SetArgs(args)
	err := root.Execute()
	return out.String(), err
}

func TestHelpHasOneLayout(t *testing.T) {
	neighbour := regexp.MustCompile(`^the same|such properties|(two|flags?) (above|below)`)
	var check func(page cli.Page)
	check = func(page cli.Page) {
		help, err := execute(append([]string{"help"}, strings.Fields(page.Name)[1:]...)...)
		if err != nil || !strings.HasPrefix(help, strings.Fields(page.About)[0]) || !strings.Contains(help, "\n\nUsage:\n  "+page.Usage[0]) {
			t.Errorf("%s: %v\n%s", page.Name, err, help)
		}
		for _, list := range page.Lists {
			for _, e := range list.Entries {
				if e.Text == "" || neighbour.MatchString(e.Text) {
					t.Errorf("%s %s: the help does not stand on its own: %q", page.Name, e.Term, e.Text)
				}
			}
		}
		for _, sub := range page.Commands {
			check(sub)
		}
	}
	for _, cmd := range visibleCommands(rootCommand()) {
		check(pageOf(cmd))
	}
}

func TestManPages(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "man1")
	if _, err := execute("man-pages", dir); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{
		"weir.1":              `weir\-topics(1)`,
		"weir-topics.1":       `\fB\-b, \-\-bootstrap\-server host:port,\[u2026]\fR`,
		"weir-transactions.1": `.SH WEIR TRANSACTIONS FIND\-HANGING`,
		"weir-profile.1":      `\(ti/.config/weir/profiles`,
		"weir-console.1":      `\-\-sign\-in \e` + "\n",
	} {
		if text, err := os.ReadFile(filepath.Join(dir, file)); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %s: %v\n%s", file, want, err, text)
		}
	}
}

func TestUnknownCommand(t *testing.T) {
	for line, want := range map[string]string{
		"docter":                 "did you mean weir doctor?",
		"kafka-topics.sh --list": "did you mean weir topics?",
		"rebalanse -b host:1":    "did you mean weir rebalance?",
		"producer orders":        "did you mean weir produce?",
		"consum orders -n 1":     "did you mean weir consume?",
		"health":                 "did you mean weir doctor?",
		"profile ls":             "did you mean weir profile list?",
		"profile xyzzy":          "weir profile --help lists the commands",
	} {
		var failure *cli.Failure
		if _, err := execute(strings.Fields(line)...); !errors.As(err, &failure) || failure.Hint != want {
			t.Errorf("%s: %v, %+v", line, err, failure)
		}
	}
}

func TestCompleteKeysAndProfiles(t *testing.T) {
	store := profile.Store{Dir: t.TempDir()}
	t.Setenv(profile.DirVariable, store.Dir)
	t.Setenv(client.BootstrapVariable, "")
	t.Setenv(client.ProfileVariable, "")
	if err := errors.Join(store.Write("prod", nil), store.Write("test", nil)); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"topics --profile ":                                        "prod test",
		"transactions --profile=p":                                 "prod",
		"doctor partition --profile t":                             "test",
		"profile use ":                                             "prod test",
		"profile set prod schema.":                                 "schema.registry.url=",
		"topics --create --config retention.":                      "retention.bytes= retention.ms=",
		"configs --topic t --delete-config flush.ms,segment.b":     "flush.ms,segment.bytes",
		"configs --entity-type brokers --add-config log.retention": "log.retention.bytes= log.retention.ms=",
		"configs --group g --add-config consumer.sess":             "consumer.session.timeout.ms=",
		"topic create orders -c retention.m":                       "retention.ms=",
		"storage format --config retention.":                       "",
		"topics --profile mistyped --topic ":                       "",
	} {
		out, err := execute(append([]string{"__complete"}, strings.Split(line, " ")...)...)
		words := strings.Fields(out)
		if got := strings.Join(words[:len(words)-1], " "); err != nil || got != want {
			t.Errorf("%q: got %q, %v", line, got, err)
		}
	}
}
