// Package cli is what all command-line tools share: how they are called, read their flags, print and fail.
//
// A tool is a folder internal/ops/tool/NAME with a function Command() that returns a Command, and one line in
// cmd/weir/tools.go. It answers to three names: "weir topics", "kafka-topics" and "kafka-topics.sh".
//
//	command.go   Command and Env: what a tool is, and what it works with
//	failure.go   how a tool ends when something is wrong
//	names.go     what differs between the names weir and kafka-*; wording.go: messages without Java
//	ignored.go   stray words, and pasted characters that only look like ASCII
//	jopt.go      the flags of most of Apache Kafka's tools (they use jopt-simple)
//	cluster.go   how both kinds of tools get their cluster when no flag names it
//	rules.go     what is demanded of flags, and how lists are split
//	zookeeper.go today's form of a ZooKeeper-era command, for hints; package legacy runs such commands
//	quote.go     quoting words for a shell
//	argparse.go  the flags of those with sub-commands (argparse4j)
//	decimal.go   numbers as Java writes them; duration.go: durations as it reads them
//	help.go      a tool's page; page.go prints pages as --help, man.go as man pages
//	complete.go  what may stand for the word that is being typed
//	table.go     --output json|yaml|table, for everything that prints rows
//	progress.go  how far long work has come
//
// Under the kafka-* names, flags, output, messages and exit codes are those of Apache Kafka 4.4.0, so that scripts keep working.
// Additions go to standard error, on lines that begin with "hint: ". Env.Native describes what differs under the name weir.
package cli
