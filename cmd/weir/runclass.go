package main

import (
	"cmp"
	"context"
	"os"
	"slices"
	"strings"
	"syscall"

	"weir/internal/ops/cli"
)

func runClassSyntax() *cli.Jopt {
	return &cli.Jopt{
		About: "Runs the tool that a Java class of Apache Kafka stands for: CLASS [ARGUMENT...]. No other class can be loaded.",
		Examples: []string{
			"org.apache.kafka.tools.GetOffsetShell --bootstrap-server 127.0.0.1:9092 --topic orders",
			"kafka.tools.DumpLogSegments --files 00000000000000000000.log",
		},
	}
}

func runClassCommand() cli.Command {
	return cli.Command{Name: "run-class", About: "Run a tool by the name of its Java class", Syntax: runClassSyntax(), Run: runClass}
}

func runClass(ctx context.Context, e *cli.Env, args []string) error {
	var daemon []string
	for len(args) > 0 && slices.Contains([]string{"-daemon", "-loggc", "-name"}, args[0]) {
		words := 1
		if args[0] == "-daemon" {
			daemon = []string{"-daemon"}
		} else {
			e.Hint("%s has no effect: there is no JVM", args[0])
		}
		if args[0] == "-name" {
			words = min(2, len(args))
		}
		args = args[words:]
	}
	if len(args) == 0 || strings.HasPrefix(args[0], "-") {
		_, err := runClassSyntax().Parse(e, args[:min(1, len(args))])
		return cmp.Or(err, cli.Failf("the name of a class is needed"))
	}
	name := toolOfClass(args[0])
	i := slices.IndexFunc(tools(), func(c cli.Command) bool { return c.Name == name })
	switch {
	case i < 0:
		return &cli.Failure{
			Text: "Error: Could not find or load main class " + args[0], Code: 1,
			Hint: "Weir runs no Java. It knows the classes of the tools that weir --help lists; run others with Apache Kafka's scripts",
		}
	case strings.HasSuffix(name, "server-start"): // the stop scripts find a node by its command line
		exe, err := os.Executable()
		if err != nil {
			return err
		}
		return syscall.Exec(exe, slices.Concat([]string{cli.ProgramName(name)}, daemon, args[1:]), os.Environ())
	case daemon != nil:
		return cli.Failf("-daemon is supported only for servers")
	}
	env := *e
	env.Name = cli.ProgramName(name)
	return withOldFlags(tools()[i]).Run(ctx, &env, args[1:])
}

// toolOfClass returns the tool of a class under its present or an earlier name, or "".
func toolOfClass(class string) string {
	switch class {
	case "kafka.Kafka":
		return "server-start"
	case "org.apache.zookeeper.server.quorum.QuorumPeerMain":
		return "zookeeper-server-start"
	case "org.apache.kafka.shell.MetadataShell":
		return "metadata-shell"
	}
	for _, home := range []string{"org.apache.kafka.tools.", "kafka.tools.", "kafka.admin."} {
		if strings.HasPrefix(class, home) {
			return toolClasses()[class[strings.LastIndexByte(class, '.')+1:]]
		}
	}
	return ""
}

// toolClasses has the simple names, because the classes have moved between packages.
func toolClasses() map[string]string {
	return map[string]string{
		"AclCommand":                            "acls",
		"BrokerApiVersionsCommand":              "broker-api-versions",
		"ClientMetricsCommand":                  "client-metrics",
		"ClusterTool":                           "cluster",
		"ConfigCommand":                         "configs",
		"ConsoleConsumer":                       "console-consumer",
		"ConsoleProducer":                       "console-producer",
		"ConsoleShareConsumer":                  "console-share-consumer",
		"ConsumerGroupCommand":                  "consumer-groups",
		"ConsumerPerformance":                   "consumer-perf-test",
		"DelegationTokenCommand":                "delegation-tokens",
		"DeleteRecordsCommand":                  "delete-records",
		"DumpLogSegments":                       "dump-log",
		"EndToEndLatency":                       "e2e-latency",
		"FeatureCommand":                        "features",
		"GetOffsetShell":                        "get-offsets",
		"GroupsCommand":                         "groups",
		"JmxTool":                               "jmx",
		"LeaderElectionCommand":                 "leader-election",
		"LogDirsCommand":                        "log-dirs",
		"MetadataQuorumCommand":                 "metadata-quorum",
		"PreferredReplicaLeaderElectionCommand": "preferred-replica-election",
		"ProducerPerformance":                   "producer-perf-test",
		"ReassignPartitionsCommand":             "reassign-partitions",
		"ReplicaVerificationTool":               "replica-verification",
		"ShareConsumerPerformance":              "share-consumer-perf-test",
		"ShareGroupCommand":                     "share-groups",
		"StorageTool":                           "storage",
		"StreamsGroupCommand":                   "streams-groups",
		"StreamsResetter":                       "streams-application-reset",
		"TopicCommand":                          "topics",
		"TransactionsCommand":                   "transactions",
		"VerifiableConsumer":                    "verifiable-consumer",
		"VerifiableProducer":                    "verifiable-producer",
	}
}
