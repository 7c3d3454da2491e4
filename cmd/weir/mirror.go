package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/mirror"
)

// mirrorAction is an action of weir mirror with the flags that it needs, and the others that it takes.
type mirrorAction struct {
	action       mirror.Action
	needs, takes string
	help         string
}

const linkFlags = "source-bootstrap-server source-command-config topics exclude-topics groups exclude-groups acls throttle"

func mirrorActions() []mirrorAction {
	return []mirrorAction{
		{mirror.Create, "name source-bootstrap-server topics", linkFlags + " execute timeout", "create a link, and wait for its first contact with the source"},
		{mirror.List, "", "", "list the links with their lag"},
		{mirror.Describe, "name", "topics", "show a link and each partition's lag"},
		{mirror.Alter, "name", linkFlags + " execute timeout", "change a link; the source's address and settings are replaced together"},
		{mirror.Pause, "name", "topics execute timeout", "stop copying for now"},
		{mirror.Resume, "name", "topics accept-gaps execute timeout", "continue after a pause, and check stopped partitions again"},
		{mirror.Promote, "name", "topics quiet-period cancel execute timeout", "wait until the source's producers have stopped and all is copied, then take writes"},
		{mirror.Failover, "name", "topics cancel execute timeout", "take writes now, without the source; what is not copied is missing"},
		{mirror.Reverse, "name source-bootstrap-server", linkFlags + " quiet-period drop-without-copy execute timeout",
			"on the old source, once the clients have left it: drop what the other cluster lacks, and mirror from it"},
		{mirror.Rejoin, "name topics", "source-bootstrap-server source-command-config quiet-period drop-without-copy execute timeout",
			"undo a failover if the clients stayed on the source: drop what was written here, and mirror again"},
		{mirror.Delete, "name", "execute timeout", "delete a link whose mirrors have all ended"},
	}
}

func mirrorCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "mirror",
		Short: "Copy topics from another cluster at the same offsets, and take them over",
		Long: `Copy topics from another cluster at the same offsets, and take them over.

--bootstrap-server names the Weir cluster that has the copies. The source can be any Kafka from 0.11.
--promote, --failover, --reverse, --rejoin, --delete and --accept-gaps show a preview; --execute carries it out.
After an interruption, the same command continues. A pattern is a regular expression for whole names,
and commas separate several. An action needs no dashes: weir mirror list.`,
		Example: `  weir mirror -b standby:9092 --create --name dr --source-bootstrap-server main:9092 --topics '.*'
  weir mirror -b standby:9092 --describe --name dr
  weir mirror -b standby:9092 --failover --name dr --execute
  weir mirror -b main:9092 --reverse --name dr --source-bootstrap-server standby:9092`,
		Args: acceptActionWord,
	}
	var o mirror.Options
	var throttle amount.Bytes
	addMirrorFlags(cmd, &o, &throttle)
	cmd.RunE = func(*cobra.Command, []string) error {
		if err := completeMirrorOptions(cmd, &o, throttle); err != nil {
			return err
		}
		runOnCluster(cmd, func(ctx context.Context, e *cli.Env, cluster client.Options) error {
			return mirror.Run(ctx, e, cluster, o)
		})
		return nil
	}
	return cmd
}

// acceptActionWord reads "mirror list" as "mirror --list".
func acceptActionWord(cmd *cobra.Command, args []string) error {
	isNamed := func(a mirrorAction) bool { return string(a.action) == args[0] }
	if len(args) == 0 || !slices.ContainsFunc(mirrorActions(), isNamed) {
		return cobra.NoArgs(cmd, args)
	}
	if len(args) > 1 {
		return fmt.Errorf("unexpected argument %q: a link's name needs --name", cli.HideSecret(args[1]))
	}
	return cmd.Flags().Set(args[0], "true")
}

func addMirrorFlags(cmd *cobra.Command, o *mirror.Options, throttle *amount.Bytes) {
	f := cmd.Flags()
	for _, a := range mirrorActions() {
		f.Bool(string(a.action), false, a.help)
	}
	f.StringVar(&o.Name, "name", "", "the link's `name`")
	f.String("source-bootstrap-server", "", "the source's brokers, as this cluster's brokers reach them")
	f.String("source-command-config", "", "a `file` with client settings for the source, such as TLS and SASL; the cluster stores them and never shows them")
	f.String("topics", "", "a `pattern` of the topics to copy; with other actions, of the link's topics to act on (default: all; --rejoin needs it)")
	f.String("exclude-topics", "", "a `pattern` of topics not to copy")
	f.String("groups", "", "a `pattern` of the groups whose offsets are copied; '' for none (default: all)")
	f.String("exclude-groups", "", "a `pattern` of groups not to copy")
	f.String("acls", "", "a `pattern` of the principals whose ACLs are copied, such as 'User:app-.*' (default: none)")
	f.Var(rateOrZero{throttle}, "throttle", "what each broker may copy per second; 0 for no limit")
	addPlanFlags(cmd, &o.Execute, "carry out the preview, or continue an unfinished run")
	f.BoolVar(&o.Cancel, "cancel", false, "with --promote or --failover: go back to mirroring, unless the topics are already cut")
	f.BoolVar(&o.AcceptGaps, "accept-gaps", false, "with --resume: continue without the tombstones that the source has removed")
	f.BoolVar(&o.DropWithoutCopy, "drop-without-copy", false, "with --reverse or --rejoin: also drop records that cannot be kept aside, such as those only in remote storage")
	f.DurationVar(&o.Quiet, "quiet-period", 5*time.Second, "with --promote: how long the source must have no new records; with --reverse or --rejoin: how long this cluster must have none")
	f.DurationVar(&o.Timeout, "timeout", 0, "how long to wait; 0 for no limit (default: 1m, and no limit for --promote)")
	addClusterFlags(cmd)
	outputFlag(cmd, &o.Output)
}

// completeMirrorOptions checks the flags against the action, and fills in those that may be absent.
func completeMirrorOptions(cmd *cobra.Command, o *mirror.Options, throttle amount.Bytes) error {
	f := cmd.Flags()
	a, err := chooseMirrorAction(f)
	if err != nil {
		return err
	}
	immediate := []string{"create", "alter", "pause", "cancel"}
	if !o.AcceptGaps {
		immediate = append(immediate, "resume")
	}
	isReport := a.action == mirror.List || a.action == mirror.Describe
	if err := checkPlanFlags(cmd, immediate...); err != nil && !isReport {
		return err
	}
	text := func(flag string) *string { return optional(cmd, flag, f.Lookup(flag).Value.String()) }
	o.Action, o.Source, o.SourceConfig = a.action, text("source-bootstrap-server"), text("source-command-config")
	o.Topics, o.ExcludeTopics, o.Groups, o.ExcludeGroups, o.ACLs = text("topics"), text("exclude-topics"), text("groups"), text("exclude-groups"), text("acls")
	o.Yes = isOn(cmd, yesFlag)
	o.Throttle = optional(cmd, "throttle", int64(throttle))
	if !f.Changed("timeout") && o.Action != mirror.Promote {
		o.Timeout = time.Minute
	}
	for _, flag := range []string{"name", "source-bootstrap-server", "topics"} {
		if value := text(flag); value != nil && strings.TrimSpace(*value) == "" {
			return fmt.Errorf("--%s is empty", flag)
		}
	}
	switch {
	case o.Action == mirror.Alter && !slices.ContainsFunc(strings.Fields(linkFlags), f.Changed):
		return errors.New("--alter needs something to change, such as --topics, --throttle or --source-command-config")
	case o.Action == mirror.Alter && o.Source != nil && o.SourceConfig == nil:
		return errors.New("stored credentials never go to a new address: add --source-command-config FILE, or '' for none")
	case throttle != 0 && !throttle.IsThrottle():
		return errors.New("--throttle must be 0, or between 1B/s and 1PB/s")
	case o.Quiet < 0 || o.Timeout < 0:
		return errors.New("--quiet-period and --timeout cannot be negative")
	}
	return nil
}

func chooseMirrorAction(f *pflag.FlagSet) (mirrorAction, error) {
	var chosen []mirrorAction
	var names, restricted []string
	for _, a := range mirrorActions() {
		if on, _ := f.GetBool(string(a.action)); on {
			chosen = append(chosen, a)
		}
		names, restricted = append(names, "--"+string(a.action)), append(restricted, strings.Fields(a.needs+" "+a.takes)...)
	}
	if len(chosen) != 1 {
		return mirrorAction{}, fmt.Errorf("exactly one of these is needed: %s", strings.Join(names, ", "))
	}
	a := chosen[0]
	for _, flag := range restricted {
		needed := slices.Contains(strings.Fields(a.needs), flag)
		if needed && !f.Changed(flag) {
			return a, fmt.Errorf("--%s needs --%s", a.action, flag)
		}
		if !needed && f.Changed(flag) && !slices.Contains(strings.Fields(a.takes), flag) {
			return a, fmt.Errorf("--%s does not go with --%s", flag, a.action)
		}
	}
	return a, nil
}

// rateOrZero also accepts 0, which no other size does.
type rateOrZero struct{ *amount.Bytes }

func (r rateOrZero) Set(text string) error {
	if text == "0" {
		*r.Bytes = 0
		return nil
	}
	return r.Bytes.Set(text)
}
