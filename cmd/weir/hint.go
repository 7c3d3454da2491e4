package main

import "fmt"

// hintedError is an error with advice, which is printed on a line of its own.
type hintedError struct {
	cause error
	hint  string
}

func (e *hintedError) Error() string { return e.cause.Error() + "\nhint: " + e.hint }

func (e *hintedError) Unwrap() error { return e.cause }

func addHint(err error, format string, args ...any) error {
	return &hintedError{cause: err, hint: fmt.Sprintf(format, args...)}
}
