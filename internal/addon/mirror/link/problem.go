package link

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/escape"
	"weir/internal/node/metadata/mirror"
)

// errAgain ends a step that the next round will complete, and is no failure.
var errAgain = errors.New("the state has changed")

// retryError is errAgain with a cause, which is reported if it lasts.
type retryError struct{ error }

func (retryError) Unwrap() error { return errAgain }

// sourceError is a failure of the source, or of the way to it.
type sourceError struct{ error }

func (e sourceError) Unwrap() error { return e.error }

// errorOf returns the error of a response, or nil.
func errorOf(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err == nil || message == nil || *message == "" {
		return err
	}
	return describedError{err, source.Text(*message)}
}

// describedError is an error code with the broker's own message.
type describedError struct {
	code    error
	message string
}

func (e describedError) Unwrap() error { return e.code }

func (e describedError) Error() string {
	var code *kerr.Error
	errors.As(e.code, &code)
	return code.Message + ": " + e.message
}

func isDenied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed) ||
		errors.Is(err, kerr.ClusterAuthorizationFailed)
}

const maxMessage = 1000

func problemOf(err error) mirror.Problem {
	if err == nil {
		return mirror.Problem{}
	}
	text := err.Error()
	return mirror.Problem{Cause: causeOf(err), Message: escape.Text(text[:min(len(text), maxMessage)])}
}

var errAbsent = errors.New("the source does not show it, or has created it again")

func causeOf(err error) mirror.Cause {
	var code *kerr.Error
	switch atSource := errors.As(err, new(sourceError)); {
	case source.Lasting(err):
		return source.Classify(err)
	case errors.Is(err, errAbsent):
		return mirror.Missing
	case atSource && isDenied(err):
		return mirror.Denied
	case atSource && !errors.As(err, &code):
		return mirror.Unreachable
	}
	return mirror.Failed
}

// failures lets a step continue after one topic or group has failed.
type failures struct {
	first error
	count int
	again error
}

func (f *failures) add(err error) {
	switch {
	case err == nil:
	case errors.Is(err, errAgain):
		f.again = cmp.Or(f.again, err)
	default:
		if f.count++; f.first == nil {
			f.first = err
		}
	}
}

// addFor adds the failure of one topic or group.
func (f *failures) addFor(what, name string, err error) {
	if err != nil {
		f.add(fmt.Errorf("%s %s: %w", what, source.Text(name), err))
	}
}

func (f *failures) err() error {
	switch {
	case f.count > 1:
		return fmt.Errorf("%w (and %d more failures)", f.first, f.count-1)
	case f.count == 0:
		return f.again
	}
	return f.first
}
