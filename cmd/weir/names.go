package main

import (
	"context"
	"io"
	"os"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"weir/internal/common/config"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/profile"
	"weir/internal/ops/cli"
)

// completionTimeout is how long the Tab key may wait for a cluster.
const completionTimeout = 2 * time.Second

// nameKind is what a flag or an argument names. The values are the placeholders in commands' usage lines.
type nameKind string

const (
	topicNames     nameKind = "TOPIC"
	partitionNames nameKind = "TOPIC-N"
	groupNames     nameKind = "GROUP"
	profileNames   nameKind = "PROFILE"
	keyNames       nameKind = "KEY"
	settingNames   nameKind = "KEY=VALUE"
)

// flagKinds are the flags, of commands that connect, whose values completion knows.
var flagKinds = map[string]nameKind{
	"topic": topicNames, "topics": topicNames, "topic-list": topicNames, "input-topic": topicNames, "input-topics": topicNames,
	"intermediate-topics": topicNames, "group": groupNames, "group-id": groupNames, "application-id": groupNames,
	"config": settingNames, "add-config": settingNames, "delete-config": keyNames, "unset": keyNames, cli.ProfileFlag: profileNames,
}

// nameSource completes the names on one command line.
type nameSource struct {
	connect func() (client.Options, error) // nil if the line's cluster is not known
	keys    []string
}

// plainName reports whether a name needs no quotes. Others are not offered: bash inserts the common beginning of several names as it is, and anyone
// who may create a group chooses its name.
func plainName(name string) bool {
	other := func(r rune) bool {
		return !unicode.In(r, unicode.L, unicode.M, unicode.N) && !strings.ContainsRune("_.@+/:-", r)
	}
	return name != "" && name[0] != '-' && name[0] != ':' && !strings.ContainsFunc(name, other)
}

// complete returns the names that begin with the word's last item. It is silent about failures, which the command itself explains.
func (s nameSource) complete(kind nameKind, word string) ([]string, cobra.ShellCompDirective) {
	var names []string
	directive, suffix := cobra.ShellCompDirectiveNoFileComp, ""
	switch kind {
	case topicNames, groupNames:
		names = s.askCluster(kind)
	case partitionNames:
		names, suffix, directive = s.askCluster(topicNames), "-", directive|cobra.ShellCompDirectiveNoSpace
	case profileNames:
		names, _ = profile.DefaultStore().Names()
	case keyNames:
		names = s.keys
	case settingNames:
		names, suffix, directive = s.keys, "=", directive|cobra.ShellCompDirectiveNoSpace
	default:
		return nil, cobra.ShellCompDirectiveDefault
	}
	comma := strings.LastIndexByte(word, ',') + 1
	var out []string
	for _, name := range names {
		if strings.HasPrefix(name, word[comma:]) && plainName(name) {
			out = append(out, word[:comma]+name+suffix)
		}
	}
	slices.Sort(out)
	return out, directive
}

// askCluster does not wait for its goroutine, because reading a pipe or logging in cannot be canceled. The process ends next.
func (s nameSource) askCluster(kind nameKind) []string {
	if s.connect == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), completionTimeout)
	defer cancel()
	result := make(chan []string, 1)
	go func() { result <- s.listNames(ctx, kind) }()
	select {
	case names := <-result:
		return names
	case <-ctx.Done():
		return nil
	}
}

func (s nameSource) listNames(ctx context.Context, kind nameKind) (names []string) {
	o, err := s.connect()
	if err != nil || o.Controllers {
		return nil
	}
	o.Name, o.Env = "weir-completion", nil
	o.Properties = append(o.Properties, "default.api.timeout.ms=100") // hardly any retries where nothing listens
	c, err := client.Connect(o)
	if err != nil {
		return nil
	}
	defer c.Close()
	if kind == groupNames {
		groups, _ := group.ListAvailable(ctx, c)
		for _, g := range groups {
			names = append(names, g.ID)
		}
		return names
	}
	topics, _ := c.AllTopics(ctx, true)
	for _, t := range topics {
		if t.Topic != nil {
			names = append(names, *t.Topic)
		}
	}
	return names
}

func silentEnv(name string) *cli.Env {
	return &cli.Env{Name: name, Stdout: io.Discard, Stderr: io.Discard, Finder: findWithClient}
}

// changeableKeys returns the keys that commands can set on a kind of resource, which is named in the singular or the plural.
func changeableKeys(resource string) []string {
	scopes := map[string]config.Scope{
		"topic": config.ScopeTopic, "group": config.ScopeGroup, "client-metric": config.ScopeClientMetrics,
		"broker": config.ScopeBroker, "broker-default": config.ScopeBroker, "cluster": config.ScopeBroker,
	}
	scope, ok := scopes[strings.TrimSuffix(resource, "s")]
	if !ok {
		return nil
	}
	var names []string
	for _, key := range config.Keys(scope) {
		if key.Dynamic && !key.Internal {
			names = append(names, key.Name)
		}
	}
	return names
}

// completeTool completes the command line of one of Apache Kafka's tools.
func completeTool(tool cli.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
	name := "weir " + tool.Name
	if _, ok := cli.ToolName(os.Args[0]); ok {
		name = cli.ProgramName(tool.Name)
	}
	line := tool.Syntax.Complete(name, args, word)
	if line.Flag == "" || line.Words != nil || !line.Connects {
		return line.Words, cobra.ShellCompDirectiveDefault
	}
	resource, kind := line.Value("entity-type"), flagKinds[line.Flag]
	for _, flag := range []string{"topic", "group", "broker", "broker-defaults", "client-metrics"} {
		if line.Has(flag) {
			resource = flag
		}
	}
	switch {
	case tool.Name == "topics":
		resource = tool.Name
	case line.Flag == "config": // elsewhere it is a file
		kind = ""
	case line.Flag == "entity-name":
		kind = flagKinds[strings.TrimSuffix(resource, "s")]
	}
	source := nameSource{keys: changeableKeys(resource), connect: func() (client.Options, error) {
		c, err := line.Cluster(silentEnv(name))
		return client.Options{Bootstrap: c.Bootstrap, Controllers: c.Controllers, Config: c.Config, Properties: line.Properties()}, err
	}}
	return source.complete(kind, line.Prefix)
}

// addNameCompletion completes names for the cobra commands below parent, by their flags and the placeholders of their usage lines.
func addNameCompletion(parent *cobra.Command) {
	for _, cmd := range parent.Commands() {
		addNameCompletion(cmd)
		if cmd.DisableFlagParsing {
			continue
		}
		if cmd.ValidArgsFunction == nil && cmd.ValidArgs == nil && len(strings.Fields(cmd.Use)) > 1 {
			cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
				return namesOf(cmd).complete(argumentKind(cmd.Use, len(args)), word)
			}
		}
		for flag, kind := range flagKinds {
			if _, done := cmd.GetFlagCompletionFunc(flag); done || cmd.Flag(flag) == nil || cmd.Flag(cli.BootstrapFlag) == nil {
				continue
			}
			cobra.CheckErr(cmd.RegisterFlagCompletionFunc(flag, func(cmd *cobra.Command, _ []string, word string) ([]string, cobra.ShellCompDirective) {
				return namesOf(cmd).complete(kind, word)
			}))
		}
	}
}

// argumentKind returns the placeholder of the argument at an index.
func argumentKind(use string, index int) nameKind {
	words := slices.DeleteFunc(strings.Fields(use)[1:], func(word string) bool { return word == "[flags]" })
	if len(words) == 0 || index >= len(words) && !strings.Contains(words[len(words)-1], "...") {
		return ""
	}
	return nameKind(strings.Trim(words[min(index, len(words)-1)], "[]."))
}

func namesOf(cmd *cobra.Command) nameSource {
	resource := strings.Fields(cmd.CommandPath())[1]
	if resource == "profile" {
		return nameSource{keys: client.Keys()}
	}
	source := nameSource{keys: changeableKeys(resource)}
	if cmd.Flag(cli.ProfileFlag) != nil {
		source.connect = func() (client.Options, error) { return findCluster(cmd, silentEnv(cmd.CommandPath())) }
	}
	return source
}
