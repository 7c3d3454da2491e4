package group

import (
	"weir/internal/tool/cli"
)

// Told ends a tool in the way of Apache Kafka's tools for groups: what fails at work is told on standard output, too, and the
// exit code is the one that scripts are used to. kind is the kind of groups.
func Told(err error, kind string, code int) error {
	return cli.WrapStdout("\nError: Executing "+kind+" group command failed due to ", err, code)
}
