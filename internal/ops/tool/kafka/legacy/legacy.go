// Package legacy lets the tools take the command lines of the ZooKeeper era. It finds the brokers at --zookeeper and rewrites the
// flags; the tools then work over Kafka's protocol as always.
//
//	legacy.go    rewriting a command line
//	flags.go     the old flags of each tool
//	brokers.go   from --zookeeper to --bootstrap-server
//	commands.go  what another tool does today: topics --alter --config, preferred-replica-election
package legacy

import (
	"context"
	"slices"
	"strings"

	"weir/internal/ops/cli"
)

// flag is one flag with its value, or a word that belongs to no flag.
type flag struct {
	name  string // without dashes; "" for a word
	value string
	words []string // as typed
}

type line []flag

func newFlag(name, value string) flag {
	return flag{name: name, value: value, words: []string{"--" + name, value}}
}

func newSwitch(name string) flag { return flag{name: name, words: []string{"--" + name}} }

func (l line) has(name string) bool {
	return slices.ContainsFunc(l, func(f flag) bool { return f.name == name })
}

func (l line) only(names ...string) line {
	return slices.DeleteFunc(slices.Clone(l), func(f flag) bool { return !slices.Contains(names, f.name) })
}

func (l line) without(names ...string) line {
	return slices.DeleteFunc(slices.Clone(l), func(f flag) bool { return slices.Contains(names, f.name) })
}

func (l line) values(names ...string) []string {
	var out []string
	for _, f := range l.only(names...) {
		out = append(out, f.value)
	}
	return out
}

func (l line) args() []string {
	var out []string
	for _, f := range l {
		out = append(out, f.words...)
	}
	return out
}

// split groups the words of a command line, so that a value is never taken for a flag.
func split(args []string, options []cli.Option) line {
	var out line
	for i := 0; i < len(args); i++ {
		if args[i] == "--" {
			return append(out, flag{words: args[i:]})
		}
		f := flag{words: args[i : i+1]}
		if strings.HasPrefix(args[i], "-") {
			var attached bool
			f.name, f.value, attached = strings.Cut(strings.TrimLeft(args[i], "-"), "=")
			at := slices.IndexFunc(options, func(o cli.Option) bool { return o.Name == f.name })
			if at >= 0 && options[at].Arg != "" && !attached && i+1 < len(args) && (!options[at].Optional || !strings.HasPrefix(args[i+1], "-")) {
				f.value, f.words = args[i+1], args[i:i+2]
				i++
			}
		}
		out = append(out, f)
	}
	return out
}

// Wrap returns the command so that it also takes its old flags.
// The old topics --alter --config runs configs, which is kafka-configs.
func Wrap(c, configs cli.Command) cli.Command {
	old, ok := oldFlags()[c.Name]
	syntax, isJopt := c.Syntax.(*cli.Jopt)
	if !ok || !isJopt {
		return c
	}
	options := slices.Clone(syntax.Options)
	for _, o := range old {
		options = append(options, cli.Option{Name: o.name, Arg: o.arg})
	}
	wrapped := c
	wrapped.Run = func(ctx context.Context, e *cli.Env, args []string) error {
		l := split(args, options)
		// Only kafka-reassign-partitions took both addresses. The others refuse that, with a hint.
		if l.has("help") || l.has("zookeeper") && l.has("bootstrap-server") && c.Name != "reassign-partitions" {
			return c.Run(ctx, e, args)
		}
		l, connect, err := rewrite(e, l, old)
		if err != nil {
			return err
		}
		if connect == nil {
			return c.Run(ctx, e, l.args())
		}
		if !l.has("bootstrap-server") {
			servers, err := findBrokers(ctx, *connect, l, cli.Modern(e.Name, args))
			if err != nil {
				return err
			}
			l = append(line{newFlag("bootstrap-server", servers)}, l...)
		}
		return runRewritten(ctx, e, c, configs, l)
	}
	return wrapped
}

// rewrite replaces the old flags. connect is ZooKeeper's address, or nil if the line has none.
func rewrite(e *cli.Env, l line, old []oldFlag) (out line, connect *string, err error) {
	for _, f := range l {
		at := slices.IndexFunc(old, func(o oldFlag) bool { return o.name == f.name })
		if at < 0 {
			out = append(out, f)
			continue
		}
		switch o := old[at]; {
		case o.arg != "" && len(f.words) == 1 && !strings.Contains(f.words[0], "="):
			return nil, nil, cli.Failf("Option %s requires an argument", f.name)
		case o.name == "zookeeper":
			connect = &f.value
		case o.name == "authorizer-properties":
			if address, ok := strings.CutPrefix(f.value, "zookeeper.connect="); ok {
				connect = &address
			} else {
				key, _, _ := strings.Cut(f.value, "=")
				e.Hint("--authorizer-properties %s has no effect: the brokers store the ACLs", key)
			}
		case o.refusal != "":
			return nil, nil, &cli.Failure{Text: "--" + f.name + " is not supported", Hint: o.refusal, Code: 1}
		case o.renamed != "":
			out = append(out, newFlag(o.renamed, f.value))
		case o.noEffect != "":
			e.Hint("--%s has no effect: %s", f.name, o.noEffect)
		}
	}
	if len(out) == 0 && connect == nil {
		return l, nil, nil
	}
	return out, connect, nil
}
