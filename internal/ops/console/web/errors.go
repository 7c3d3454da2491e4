package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	g "maragu.dev/gomponents"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

var errInternal = errors.New("an internal error occurred; the console's log has the cause")

// problem is an error as a page shows it.
type problem struct {
	status int
	title  string
	text   string
	hint   string
	right  string // the missing one, if known
}

func (p *problem) Error() string { return p.text }

func newError(status int, title, format string, args ...any) error {
	return &problem{status: status, title: title, text: fmt.Sprintf(format, args...)}
}

// Invalid returns an error about a viewer's input.
func Invalid(format string, args ...any) error {
	return newError(http.StatusBadRequest, "Check your input", format, args...)
}

// NotFound returns an error about something that does not exist.
func NotFound(format string, args ...any) error {
	return newError(http.StatusNotFound, "Not found", format, args...)
}

// Forbidden returns an error about a denial that does not come from a broker.
func Forbidden(format string, args ...any) error {
	return newError(http.StatusForbidden, "Not authorized", format, args...)
}

func formError(err error) error {
	if tooLarge := (*http.MaxBytesError)(nil); errors.As(err, &tooLarge) {
		return newError(http.StatusRequestEntityTooLarge, "The form is too large", "The console accepts forms of up to %d bytes.", tooLarge.Limit)
	}
	return Invalid("The request cannot be read: %v.", err)
}

type rightError struct {
	error
	right string
}

func (e *rightError) Unwrap() error { return e.error }

// Needs names the right that an operation takes, such as "READ on topic orders", for the case that err is a refusal
// by the authorizer. It returns other errors, and nil, unchanged.
func Needs(err error, format string, args ...any) error {
	if !IsDenied(err) {
		return err
	}
	return &rightError{err, fmt.Sprintf(format, args...)}
}

// IsDenied reports whether the authorizer refused a request.
func IsDenied(err error) bool {
	return client.IsUnauthorized(err) || errors.Is(err, kerr.GroupAuthorizationFailed) ||
		errors.Is(err, kerr.TransactionalIDAuthorizationFailed) || errors.Is(err, kerr.DelegationTokenAuthorizationFailed)
}

// inputErrors are the cluster's refusals of what a user has entered.
var inputErrors = []error{
	kerr.InvalidReplicationFactor, kerr.InvalidReplicaAssignment, kerr.InvalidPartitions, kerr.InvalidTopicException,
	kerr.TopicAlreadyExists, kerr.InvalidConfig, kerr.InvalidGroupID, kerr.MessageTooLarge, kerr.InvalidRecord,
	kerr.PolicyViolation, kerr.UnacceptableCredential, kerr.InvalidPrincipalType, kerr.RecordListTooLarge,
}

func isBadInput(err error) bool {
	return errors.As(err, new(cli.Misuse)) || errors.As(err, new(admin.Refusal)) ||
		slices.ContainsFunc(inputErrors, func(refusal error) bool { return errors.Is(err, refusal) })
}

// describeFailedChange is describeError with a warning if it is unknown whether the change was made.
func describeFailedChange(err error) problem {
	p := describeError(err)
	if p.status == http.StatusGatewayTimeout || errors.Is(err, kerr.RequestTimedOut) || errors.Is(err, io.EOF) || errors.Is(err, errInternal) {
		p.hint = "The change may have been made, or may still take effect. Check before you retry."
	}
	return p
}

// ErrorText returns what a page says about an error.
func ErrorText(err error) string { return describeError(err).text }

// ErrorNode renders an error in place of one part of a page.
func ErrorNode(err error) g.Node { return errorNode(describeError(err)) }

func describeError(err error) problem {
	if p := (*problem)(nil); errors.As(err, &p) {
		return *p
	}
	p := problem{status: http.StatusBadGateway, title: "The request failed", text: err.Error()}
	if f := (*cli.Failure)(nil); errors.As(err, &f) {
		p.text, p.hint = cmp.Or(f.Text, f.Said, p.text), f.Hint
	}
	var right *rightError
	switch {
	case errors.As(err, &right):
		p = problem{status: http.StatusForbidden, title: "Not authorized", text: "This needs the right " + right.right + ".", right: right.right}
	case IsDenied(err):
		p.status, p.title = http.StatusForbidden, "Not authorized"
	case errors.Is(err, ErrClosed):
		p.status, p.title = http.StatusUnauthorized, "Signed out"
	case errors.Is(err, kerr.SaslAuthenticationFailed): // the hint of the commands is about their file
		p.title, p.hint = "A broker refused the login", "Its log has the cause."
	case client.IsRejection(err):
		p.title = "The cluster refused the connection"
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.GroupIDNotFound), errors.Is(err, kerr.TransactionalIDNotFound):
		p.status, p.title = http.StatusNotFound, "Not found"
	case errors.Is(err, admin.ErrRecreated), errors.Is(err, admin.ErrStalePlan), errors.Is(err, admin.ErrNoACL):
		p.status, p.title = http.StatusConflict, "This is out of date"
	case isBadInput(err):
		p.status, p.title = http.StatusBadRequest, "Check your input"
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, new(net.Error)), errors.As(err, new(client.NoResponseError)):
		p.status, p.title = http.StatusGatewayTimeout, "The cluster does not respond"
		p.text, p.hint = cmp.Or(p.hint, p.text), ""
	}
	return p
}
