package cli

import (
	"cmp"
	"errors"
	"fmt"

	"weir/internal/common/base/escape"
)

// Failure ends a tool.
type Failure struct {
	Text  string // for standard error; "" when all has been said
	Plain string // replaces Text in a Native tool, unless ""
	Hint  string // one more line that helps, ours
	Code  int
	// Said is for standard output, where some of Apache Kafka's tools tell their failures as well. A Native tool omits it.
	Said  string
	Cause error // nil when the failure begins here
}

func (f *Failure) Unwrap() error { return f.Cause }

func (f *Failure) Error() string {
	if f.Text == "" {
		return fmt.Sprintf("exit code %d", f.Code)
	}
	return f.Text
}

// report prints the failure and returns the exit code.
func (f *Failure) report(e *Env) int {
	if f.Text != "" {
		e.MarkFailed()
	}
	said := f.Said != "" && !e.structured && !e.Native()
	if said {
		e.Println(escape.Lines(f.Said))
	}
	if f.Text != "" && !(said && e.merged) {
		e.Errorf("%s", escape.Lines(e.Wording(f.Text, cmp.Or(f.Plain, f.Text))))
	}
	if f.Hint != "" {
		e.Hint("%s", escape.Lines(f.Hint))
	}
	if e.structured && f.Text != "" { // no script for Apache Kafka's tools has --output, so none counts on their 0
		return max(f.Code, 1)
	}
	return f.Code
}

// Exit ends a tool that has said everything already.
func Exit(code int) error { return &Failure{Code: code} }

// Failf ends a tool with exit code 1 and a message.
func Failf(format string, args ...any) error {
	return &Failure{Text: fmt.Sprintf(format, args...), Code: 1}
}

// Misuse is what is wrong with a command line and shows only at work. It is told like what shows before the work begins: Wrap
// and WrapStdout put nothing before it.
type Misuse string

func (m Misuse) Error() string { return string(m) }

// Misusef formats a Misuse.
func Misusef(format string, args ...any) error { return Misuse(fmt.Sprintf(format, args...)) }

// Wrap puts a prefix before an error's text and keeps its hint and its cause. Nil stays nil.
func Wrap(prefix string, err error) error {
	return wrap(prefix, err, &Failure{Code: 1})
}

// WrapStdout is Wrap for tools that tell a failure twice: behind the prefix on standard output, and bare on standard error.
func WrapStdout(prefix string, err error, code int) error {
	return wrap("", err, &Failure{Said: prefix + fmt.Sprint(err), Code: code})
}

func wrap(prefix string, err error, outer *Failure) error {
	var inner *Failure
	switch {
	case err == nil, errors.As(err, new(Misuse)):
		return err
	case errors.As(err, &inner):
		if inner.Text == "" { // all has been said
			return err
		}
		if outer.Hint = inner.Hint; inner.Plain != "" && err == error(inner) {
			outer.Plain = prefix + inner.Plain
		}
	}
	outer.Text, outer.Cause = prefix+err.Error(), err
	return outer
}
