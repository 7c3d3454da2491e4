package main

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/apply"
	"weir/internal/ops/tool/sandbox"
)

const sandboxGuardName = "sandbox-guard"

func sandboxCommand() *cobra.Command {
	o := sandbox.Options{GuardArgs: []string{sandboxGuardName}}
	var files []string
	cmd := &cobra.Command{
		Use:   "sandbox [flags] PROGRAM [ARGUMENT...]",
		Short: "Run a program, such as your tests, with a temporary cluster",
		Long: `Start a cluster on free ports of 127.0.0.1, run the program, and remove the cluster.
The program finds the address in KAFKA_BOOTSTRAP_SERVERS, and weir's own commands use
it by themselves. If the applied files have users, those log in at the address in
KAFKA_SASL_BOOTSTRAP_SERVERS. Flags after the program's name belong to the program.

The exit code is the program's. It is 125 if the cluster or a file fails, 126 if the
program cannot run, and 127 if it is not found.`,
		Example: "  weir sandbox pytest -x\n  weir sandbox --nodes 3 --apply topics.yaml npm test",
		// Without Args, checkArguments leaves the program's arguments alone.
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return cmd.FlagErrorFunc()(cmd, errors.New("name the program to run, as in: weir sandbox pytest"))
			}
			o.Program = args
			exitLike(runSandbox(systemEnv(cmd.CommandPath()), o, files))
			return nil
		},
	}
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		cmd.PrintErrln("weir:", hintAtFlag(cmd, err))
		os.Exit(sandbox.FailureCode)
		return nil
	})
	f := cmd.Flags()
	f.SetInterspersed(false)
	f.IntVar(&o.Nodes, "nodes", 1, "the `number` of nodes, up to 9")
	f.StringArrayVar(&files, "apply", nil, "first apply this `file` or folder, as weir apply does (repeatable)")
	f.BoolVar(&o.Registry, "registry", false, "serve the schema registry, at the address in SCHEMA_REGISTRY_URL")
	f.StringArrayVar(&o.Overrides, "override", nil, "set one key of server.properties: `key=value` (repeatable)")
	f.StringVar(&o.LogFile, "log", "", "append the nodes' log to this `file`")
	return cmd
}

// sandboxGuardCommand is hidden, because only weir sandbox runs it.
func sandboxGuardCommand() *cobra.Command {
	return &cobra.Command{
		Use:    sandboxGuardName,
		Short:  "Clean up after a sandbox that was killed",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE:   func(*cobra.Command, []string) error { return sandbox.Guard(os.Stdin) },
	}
}

func runSandbox(e *cli.Env, o sandbox.Options, files []string) sandbox.Outcome {
	e.Stdout = e.Stderr // standard output belongs to the program
	e.Terminal, e.Dialogue = e.Live, false
	outcome := sandbox.Outcome{Code: sandbox.FailureCode}
	run := func(_ context.Context, e *cli.Env, _ []string) (err error) {
		if err := addSandboxFiles(e, &o, files); err != nil {
			return err
		}
		outcome, err = sandbox.Run(e, o)
		return err
	}
	cli.Main(context.Background(), e, cli.Command{Run: run}, nil) // prints the error
	return outcome
}

// addSandboxFiles reads the files, and gives the cluster what it needs for them.
func addSandboxFiles(e *cli.Env, o *sandbox.Options, files []string) error {
	if len(files) == 0 {
		return nil
	}
	spec, err := apply.Sandbox{Nodes: o.Nodes, IsTiered: o.IsTiered()}.Load(files, e.Stdin)
	if err != nil {
		return err
	}
	o.Registry = o.Registry || len(spec.Subjects) > 0
	o.SCRAM = len(spec.Users) > 0
	o.Authorizer = len(spec.ACLs) > 0
	o.Prepare = func(ctx context.Context, bootstrap string) error {
		c, err := client.Connect(client.Options{Bootstrap: bootstrap, Name: e.ClientID(), Env: e})
		if err != nil {
			return err
		}
		defer c.Close()
		s := &session{Env: e, Client: c, Yes: true} // a new cluster has nothing to lose
		return apply.Run(ctx, s, spec, apply.Options{})
	}
	return nil
}

// exitLike ends this process as the program ended. At Ctrl-C, a shell script stops only if its command dies of the
// signal, so an exit code is not enough there.
func exitLike(outcome sandbox.Outcome) {
	if outcome.Signal == syscall.SIGINT && os.Getpid() != 1 {
		if err := syscall.Kill(os.Getpid(), syscall.SIGINT); err == nil {
			time.Sleep(time.Second) // another thread may receive the signal
		}
	}
	os.Exit(outcome.Code)
}
