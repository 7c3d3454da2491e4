package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weir/internal/ops/cli"
)

// The flags for preview and consent: --execute runs a plan, and --yes answers every question.
const (
	dryRunFlag  = "dry-run"
	yesFlag     = "yes"
	executeFlag = "execute"
)

const (
	dryRunHelp = "show what would change, and change nothing"
	yesHelp    = "accept the warnings and do not ask; needed where there is no terminal to ask on"
)

// addAskingFlags is for a command that acts at once, but asks before a dangerous change.
// It has no plan to run, so --execute does nothing there.
func addAskingFlags(cmd *cobra.Command, s *session) {
	f := cmd.Flags()
	f.BoolVarP(&s.Yes, yesFlag, "y", false, yesHelp)
	f.BoolVar(&s.DryRun, dryRunFlag, false, dryRunHelp)
	f.BoolFunc(executeFlag, "", func(value string) error {
		if value != "true" {
			return errors.New("it does not prevent this change; use --dry-run")
		}
		return nil
	})
	f.Lookup(executeFlag).Hidden = true
}

// addPlanFlags is for a command that only shows a plan unless execute is set. It must call checkPlanFlags.
func addPlanFlags(cmd *cobra.Command, execute *bool, help string) {
	f := cmd.Flags()
	f.BoolVar(execute, executeFlag, false, help)
	f.BoolP(yesFlag, "y", false, "with --execute: "+yesHelp)
	f.Bool(dryRunFlag, false, dryRunHelp)
}

// checkPlanFlags refuses a line that would not do what it says. With one of the immediate flags, the command acts
// without a plan.
func checkPlanFlags(cmd *cobra.Command, immediate ...string) error {
	yes, execute, dryRun := isOn(cmd, yesFlag), isOn(cmd, executeFlag), isOn(cmd, dryRunFlag)
	given := slices.IndexFunc(immediate, func(flag string) bool { return isOn(cmd, flag) })
	switch {
	case dryRun && execute:
		return errors.New("--dry-run and --execute contradict each other")
	case dryRun && given >= 0:
		const format = "--%s has no preview, so it cannot be used with --dry-run; nothing was changed"
		return fmt.Errorf(format, immediate[given])
	case yes && !execute && !dryRun && given < 0:
		return errors.New("nothing was changed, because --yes only accepts warnings; add --execute to run the plan")
	}
	return nil
}

func isOn(cmd *cobra.Command, flag string) bool {
	f := cmd.Flags().Lookup(flag)
	return f != nil && f.Value.String() == "true"
}

// explainMissingFlag says why a command lacks a flag that others have, given by its name or letter, or returns "".
func explainMissingFlag(cmd *cobra.Command, name string) string {
	if cmd.Annotations[onlyCommands] != "" {
		return ""
	}
	switch name {
	case dryRunFlag:
		return cmd.CommandPath() + " has no preview; nothing was done"
	case yesFlag, "y", executeFlag:
		return cmd.CommandPath() + " needs no confirmation"
	case "output", "o":
		return cmd.CommandPath() + " has only one form of output"
	}
	return ""
}

func declareOutput(cmd *cobra.Command, flags *pflag.FlagSet, format *string, help string, choices ...string) {
	flags.StringVarP(format, "output", "o", "", help)
	complete := cobra.FixedCompletions(choices, cobra.ShellCompDirectiveNoFileComp)
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("output", complete))
}

// addOutputFlag adds --output to a command, and refuses empty values of all its flags.
func addOutputFlag(cmd *cobra.Command, format *string, help string, choices ...string) {
	declareOutput(cmd, cmd.Flags(), format, help, choices...)
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if *format != "" && !slices.Contains(choices, *format) {
			return fmt.Errorf("--output %.40q: it can be %s", *format, strings.Join(choices, ", "))
		}
		return rejectEmptyFlags(cmd, args)
	}
}

// outputFlag adds --output to a command that prints a report, and to its sub-commands.
func outputFlag(cmd *cobra.Command, format *cli.Format) {
	const help = "json, yaml or table instead of text"
	declareOutput(cmd, cmd.PersistentFlags(), (*string)(format), help, "json", "yaml", "table")
	cmd.PersistentPreRunE = func(*cobra.Command, []string) error { return format.Valid() }
}
