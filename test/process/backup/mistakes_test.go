package backup

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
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
	args := append(strings.Fields(command), "--bootstrap-server", o.node.Addr)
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
	node := testnode.New(t, testnode.Options{Security: &testnode.Security{Users: []string{"app", "shop"}}})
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
		"hidden topics":  hideTopics,
		"another name":   restoreUnderAnotherName,
		"log directory":  writeIntoLogDirectory,
		"lost objects":   loseObjects,
		"failing writes": shortenKeepWhileWritesFail,
		"failed run":     excludeTopicOfFailedRun,
		"details":        listDetails,
		"renewal":        renewWithoutSpace,
	} {
		t.Run(name, func(t *testing.T) { test(newOperator(t)) })
	}
}

func mistypePatterns(o operator) {
	o.backUp(1, "--topics order", "--topics selects none")
	o.backUp(0, "--topics orders,usres --recopy ordres", "--topics: `usres` matches no", "--recopy: `ordres`")
	o.backUp(1, "--topics=", "empty pattern")
	text := o.backUp(0, "--topics orders --topics u.{1,4}", "2 topics")
	if strings.Contains(text, "matches no") || strings.Contains(text, "Began") || strings.Contains(text, "Warning") {
		o.Errorf("a correct run prints a warning:\n%s", text)
	}
}

func useWrongCredentials(o operator) {
	o.user = "app"
	o.backUp(1, "", "lacks rights", "ACLs may hide topics")
	o.user = ""
	o.backUp(1, "", "--command-config")
}

func hideTopics(o operator) {
	const allow = "acls --add --allow-principal User:shop --operation Read --operation DescribeConfigs "
	const allowDescribe = "acls --add --allow-principal User:shop --operation Describe "
	o.run(0, allow+"--topic ord --resource-pattern-type prefixed")
	o.user = "shop"
	o.backUp(1, "--topics orders", "lacks the ACLs")
	if list := testnode.Weir(o.T, "", "backup", "list", "--from", o.dir); !strings.Contains(list.Stdout, "incomplete") {
		o.Errorf("the point is listed as %s", list.Stdout)
	}
	asAdmin := func(command string) {
		admin := o
		admin.user = testnode.AdminUser
		admin.run(0, command)
	}
	asAdmin(allowDescribe + "--cluster")
	asAdmin("consume orders -g billing")
	o.backUp(1, "--topics orders", "lacks the offsets of groups")
	asAdmin(allowDescribe + "--group *")
	const lacks = "lacks some topics"
	o.backUp(1, "", lacks, "1 topic")
	o.backUp(1, "--topics orders,users", lacks)
	o.backUp(1, "--topics orders,us.*", lacks)
	o.backUp(0, "--topics orders")
	o.backUp(0, "--topics ord.*")
	o.backUp(1, "--topics orders --topics pay-[0-9]+", lacks)
	o.backUp(1, "--topics orders --topics .*-events", lacks)
	o.backUp(1, "--exclude-topics [^o].*", lacks) // "other" would be hidden
	o.backUp(0, "--topics ord.*,us.* --exclude-topics u.*")
}

func restoreUnderAnotherName(o operator) {
	o.run(0, "acl allow analyst read --topic * --yes")
	o.run(0, "acl deny analyst read --topic users --yes")
	o.backUp(0, "--topics users")
	restore := "restore --from " + o.dir + " --point 1 --topic users --as old-users --no-groups --execute"
	o.run(1, restore, "A DENY for User:analyst applies to users")
	o.run(0, "acl deny analyst read --topic old-users --yes")
	o.run(0, restore, "Restored 1 topic")
	o.run(0, "topic delete old-users --yes")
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

func (o operator) startWithFault(rule, keep, topics string) *process {
	faults := filepath.Join(o.TempDir(), "faults")
	check(o.T, os.WriteFile(faults, []byte(rule+"\n"), 0o600))
	cmd := exec.Command(testnode.Binary(o.T), "backup", "-b", o.node.Addr, "--to", o.dir, "--keep", keep,
		"--topics", topics, "--command-config", o.node.Secured.ClientProperties(o.user))
	cmd.Env = append(os.Environ(), "WEIR_FAULTS="+faults)
	return startProcess(o.T, cmd)
}

func renewWithoutSpace(o operator) {
	o.run(0, "topics --create --topic prices --config cleanup.policy=compact")
	for range 2 {
		o.run(0, "produce prices --key tea 1")
		o.backUp(0, "--topics prices")
	}
	o.run(0, "produce prices --key tea 2")
	run := o.startWithFault("write "+o.dir+"/logs/prices/0.3.*/* ENOSPC", "0.001s", "prices")
	run.expectSuccess(o.T)
	if !strings.Contains(run.output.String(), "could not be renewed") {
		o.Errorf("the run does not report the renewal:\n%s", &run.output)
	}
	o.verify("3")
}

func excludeTopicOfFailedRun(o operator) {
	o.backUp(0, "--topics orders")
	for _, topics := range []string{"orders,users", "orders"} {
		o.startWithFault("write *.point.tmp ENOSPC", "7d", topics).expectRefusal(o.T, syscall.ENOSPC)
		info, err := os.Stat(filepath.Join(o.dir, "logs", "users"))
		if isKept := err == nil; isKept != (topics != "orders") || (isKept && info.Mode().Perm() != 0o700) {
			o.Errorf("with --topics %s, the folder of users is %+v (%v)", topics, info, err)
		}
	}
	o.verify("1")
}

func listDetails(o operator) {
	o.run(0, "consumer-groups --group billing --topic orders --reset-offsets --to-offset 1 --execute")
	o.run(0, "topic set orders --yes max.message.bytes=54321")
	o.run(0, "acls --add --allow-principal User:clerk --operation Read --topic orders")
	o.backUp(0, "")
	for details, want := range map[string]string{
		"offsets":  "billing consumer orders 0 1",
		"settings": "topics orders max.message.bytes 54321",
		"acls":     "User:clerk * ALLOW READ TOPIC LITERAL orders",
	} {
		out := testnode.Weir(o.T, "", "backup", "list", "--from", o.dir, "--point", "1", "--show", details)
		if !strings.Contains(strings.Join(strings.Fields(out.Stdout), " "), want) {
			o.Errorf("--show %s lacks %q: %+v", details, want, out)
		}
	}
}
