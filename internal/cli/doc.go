// Package cli is what all command-line tools share: how they are called, read their flags, print and fail.
//
// A tool is a folder internal/tool/NAME with a function Command() that returns a Command, and one line in
// cmd/weir/tools.go. It answers to three names: "weir topics", "kafka-topics" and "kafka-topics.sh".
//
//	command.go   Command and Env: what a tool is, and what it works with
//	failure.go   how a tool ends when something is wrong
//	jopt.go      the flags of most of Apache Kafka's tools (they use jopt-simple)
//	rules.go     what is demanded of flags, and how lists are split
//	zookeeper.go today's form of a ZooKeeper-era command, for hints; package legacy runs such commands
//	quote.go     quoting words for a shell
//	argparse.go  the flags of those with sub-commands (argparse4j)
//	decimal.go   numbers as Java writes them; duration.go: durations as it reads them
//	help.go      --help
//	table.go     --output json|yaml|table, for everything that prints rows
//	progress.go  how far long work has come
//
// Flags, defaults, output, messages and exit codes are those of the tools of Apache Kafka 4.3.1, so that scripts and hands
// go on working. What ours do besides goes to standard error, on lines that begin with "hint: ".
package cli
