package cli

import (
	"io"
	"strings"

	"weir/internal/common/base/escape"
	"weir/internal/ops/cli/amount"
)

// Native reports whether the tool was called as a command of weir. Under its kafka-* name a tool has the output and the exit
// codes of Apache Kafka's, which scripts rely on. As a command of weir it exits with an error after every failure, and leaves
// out what concerns only Java.
func (e *Env) Native() bool { return isNative(e.Name) }

func isNative(name string) bool { return strings.HasPrefix(name, "weir ") }

// MarkFailed records a failure that does not end the tool and that Apache Kafka's exit code hides. It is safe for concurrent use.
func (e *Env) MarkFailed() {
	if e.failed != nil {
		e.failed.Store(true)
	}
}

// Problemf prints such a failure and records it. Apache Kafka's tools print it like a notice; weir uses standard error.
func (e *Env) Problemf(format string, args ...any) {
	e.MarkFailed()
	if !e.Native() {
		e.Noticef(format, args...)
		return
	}
	e.Errorf("%s", escape.Lines(strings.Trim(escape.Sprintf(format, args...), "\n")))
}

// KafkaOnly returns an Env for lines that only the kafka-* names print, such as Apache Kafka's plans to remove a flag.
func (e *Env) KafkaOnly() *Env {
	if !e.Native() {
		return e
	}
	return &Env{Stdout: io.Discard, Stderr: io.Discard}
}

// ExpandUnits turns the value of a setting, such as 7d or 10GiB, into the number that brokers expect. Apache Kafka's tools
// take no units.
func (e *Env) ExpandUnits(key, value string) (string, error) {
	if !e.Native() {
		return value, nil
	}
	return amount.Setting(key, value)
}

// exitCode returns the exit code of a tool that has ended with code.
func (e *Env) exitCode(code int) int {
	if code == 0 && e.Native() && e.failed.Load() {
		return 1
	}
	return code
}
