package main

import (
	"context"
	"errors"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"weir/internal/node/broker"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/helmhook"
)

func helmHookCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "helm-hook",
		Short:   "The steps of an upgrade, which the Helm chart runs",
		Long:    "The Helm chart runs these commands in Jobs, before and after an upgrade or a rollback.",
		Example: "  weir helm-hook roll weir",
	}
	cmd.AddCommand(helmCheckCommand(), helmRollCommand())
	return cmd
}

func helmCheckCommand() *cobra.Command {
	change := helmhook.Change{Getenv: os.Getenv, CheckSettings: checkPodSettings}
	cmd := &cobra.Command{
		Use:   "check STATEFULSET",
		Short: "Refuse a change that would take the cluster down",
		Long: `Check the new settings, which are in the environment, and compare them with the running pods.
If the change is safe, stop Kubernetes from replacing pods until weir helm-hook roll has finished.`,
		Example: "  weir helm-hook check weir --replicas 3 --fixed controllers=3",
		Args:    oneArg,
		Run: func(cmd *cobra.Command, args []string) {
			runAndExit(cmd, func(ctx context.Context, e *cli.Env) error { return helmhook.Check(ctx, e, args[0], change) })
		},
	}
	cmd.Flags().Int32Var(&change.Replicas, "replicas", 0, "the new number of pods")
	cmd.Flags().StringArrayVar(&change.Fixed, "fixed", nil, "an entry of the release's ConfigMap that must not change: `key=value` (repeatable)")
	cmd.Flags().StringVar(&change.Patch, "patch", "", "a `JSON` patch of the StatefulSet that Kubernetes must accept")
	return cmd
}

func helmRollCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "roll STATEFULSET",
		Short:   "Replace the outdated pods, each when it is safe to stop",
		Example: "  weir helm-hook roll weir",
		Args:    oneArg,
		Run: func(cmd *cobra.Command, args []string) {
			runAndExit(cmd, func(ctx context.Context, e *cli.Env) error { return helmhook.Roll(ctx, e, args[0]) })
		},
	}
}

// checkPodSettings is weir server --check=keys, as the named pod would run it.
func checkPodSettings(pod string) error {
	if err := os.Setenv("POD_NAME", pod); err != nil {
		return err
	}
	v := checkServer(serverFlags{fromEnv: true, check: "keys", logLevel: "warn", logFormat: "text"}, nil, broker.CheckKeys)
	return errors.Join(slices.Concat(v.Errors, v.Risks)...)
}
