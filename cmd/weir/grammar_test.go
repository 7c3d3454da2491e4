package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// listOwnCommands returns the commands below parent that do work, without Apache Kafka's tools.
func listOwnCommands(parent *cobra.Command) (all []*cobra.Command) {
	for _, cmd := range visibleCommands(parent) {
		if !cmd.DisableFlagParsing && cmd.Annotations[onlyCommands] == "" {
			all = append(all, cmd)
		}
		all = append(all, listOwnCommands(cmd)...)
	}
	return all
}

func TestOwnCommandsShareOneGrammar(t *testing.T) {
	for _, cmd := range listOwnCommands(rootCommand()) {
		name := cmd.CommandPath()
		cmd.Flags().AddFlagSet(cmd.InheritedFlags())
		for letter, flag := range map[string]string{"o": "output", "y": yesFlag} {
			if cmd.Flags().ShorthandLookup(letter) != cmd.Flag(flag) {
				t.Errorf("%s: -%s is not --%s", name, letter, flag)
			}
		}
		hasPreview := cmd.Flag(dryRunFlag) != nil
		for _, flag := range []string{dryRunFlag, yesFlag, executeFlag} {
			err := cmd.ParseFlags([]string{"--" + flag})
			if hasPreview != (err == nil) {
				t.Errorf("%s takes only some of --dry-run, --yes and --execute", name)
			}
			if err != nil && !strings.Contains(hintAtFlag(cmd, err).Error(), "hint: "+name) {
				t.Errorf("%s does not say why it lacks --%s", name, flag)
			}
		}
	}
}

// A new command on a cluster must have the flags, or be named here.
func TestExceptionsToTheGrammarAreKnown(t *testing.T) {
	const readers = "list describe config show check explain protections info brokers health haproxy " +
		"consume doctor top partition safe-to-stop export wait plan settings"
	exceptions := map[string]string{
		dryRunFlag: readers + " produce backup console",
		"output":   "backup restore console haproxy export settings",
	}
	for _, cmd := range listOwnCommands(rootCommand()) {
		for flag, names := range exceptions {
			isExempt := cmd.Flag("profile") == nil || slices.Contains(strings.Fields(names), cmd.Name())
			if cmd.Flag(flag) == nil && !isExempt {
				t.Errorf("%s lacks --%s", cmd.CommandPath(), flag)
			}
		}
	}
}

func TestExecuteIsNoConsent(t *testing.T) {
	for _, cmd := range listOwnCommands(rootCommand()) {
		if cmd.Flag(dryRunFlag) == nil {
			continue
		}
		if err := cmd.ParseFlags([]string{"--execute"}); err != nil {
			t.Fatal(err)
		}
		if err := cmd.ValidateArgs(nil); isOn(cmd, yesFlag) {
			t.Errorf("%s takes --execute for --yes: %v", cmd.CommandPath(), err)
		}
	}
}

func TestOnlyExecuteRunsAPlan(t *testing.T) {
	for flags, want := range map[string]string{
		"": "plan", "--dry-run": "plan", "--yes --dry-run": "plan", "--yes=false": "plan", "--undo --yes": "plan",
		"--execute": "run", "--yes --execute": "run", "--execute --dry-run=false": "run",
		"--execute --dry-run": "refused", "--yes": "refused", "--yes --execute=false": "refused",
	} {
		cmd, executes := new(cobra.Command), false
		addPlanFlags(cmd, &executes, "")
		cmd.Flags().Bool("undo", false, "")
		if err := cmd.ParseFlags(strings.Fields(flags)); err != nil {
			t.Fatal(err)
		}
		got := map[bool]string{false: "plan", true: "run"}[executes]
		if checkPlanFlags(cmd, "undo") != nil {
			got = "refused"
		}
		if got != want {
			t.Errorf("%q: %s, want %s", flags, got, want)
		}
	}
}

func TestLinesThatAreRefusedBeforeConnecting(t *testing.T) {
	t.Setenv("WEIR_CONFIG_DIR", t.TempDir())
	t.Setenv("WEIR_BOOTSTRAP_SERVER", "")
	t.Setenv("WEIR_PROFILE", "missing") // a line that gets through finds no cluster
	for _, c := range [][2]string{
		{"rebalance --cancel --dry-run", "--cancel has no preview"},
		{"decommission 1 --cancel --dry-run", "--cancel has no preview"},
		{"recover-quorum --undo --dry-run", "--undo has no preview"},
		{"mirror create --name a --topics t --source-bootstrap-server h:1 --dry-run", "--create has no preview"},
		{"mirror --alter --name a --topics t --dry-run", "--alter has no preview"},
		{"mirror pause --name a --dry-run", "--pause has no preview"},
		{"mirror --resume --name a --dry-run", "--resume has no preview"},
		{"mirror --promote --cancel --name a --dry-run", "--cancel has no preview"},
		{"rebalance --yes", "add --execute"},
		{"decommission 1 --yes", "add --execute"},
		{"recover-quorum --yes", "add --execute"},
		{"restore --from /b --yes", "add --execute"},
		{"mirror failover --name a --yes", "add --execute"},
		{"mirror list --delete", "exactly one"},
		{"mirror delete a", "needs --name"},
		{"topic create t --execute=false", "use --dry-run"},
		{"move partition orders --to 1", "such as orders-0"},
		{"move partition orders-0", "say where"},
		{"move topic t --to-dir /d", "needs --from"},
		{"move topic t --from 1 --to 2 --to-dir /d", "exclude each other"},
		{"move topic t --to 1 --throttle 1MB --no-throttle", "exclude each other"},
		{"move topic t --to 1 --throttle 0B", "throttle"},
		{"move topic t --from= --to 1", "from"},
		{"move topic t --to 1 --replicas 0", "at least 1"},
		{"move leader t-0", "needs --to"},
		{"move throttle fast", "a number with"},
		{"move cancel", "exactly one"},
		{"move cancel t-0 --all", "exactly one"},
		{"export topic", "choose from"},
		{"topic list --broker 1", "needs --size"},
		{"acl delete alice --topic=", "it is empty"},
		{"acl delete alice --host=", "is empty"},
		{"acl --add", "weir acls takes"},
		{"user create a --password-file f --password-env V", "exclude each other"},
		{"user create a --mechanism plain", "SCRAM-SHA-256 or"},
		{"user create a --iterations 0", "from 4096"},
		{"quota set --user= --client-id c a=1", "not empty"},
		{"quota set --user a --user b a=1", "one value"},
		{"quota set --user a --default-user a=1", "exclude each other"},
	} {
		if _, err := execute(strings.Fields(c[0])...); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%s: %v, want %q", c[0], err, c[1])
		}
	}
}
