package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"unicode"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/network/dropout"
	"weir/internal/ops/cli"
)

// Error is an answer that refuses.
type Error struct {
	Code int16
	Text string // the broker's words, or what the code means
}

func (e *Error) Error() string { return e.Text }

// Is lets errors.Is compare with the errors of package kerr.
func (e *Error) Is(target error) bool { return errors.Is(kerr.ErrorForCode(e.Code), target) }

// Refused is the error in an answer, nil for code 0. Without a message of the broker it is that of the code.
func Refused(code int16, message *string) error {
	if code == 0 {
		return nil
	}
	if message != nil && *message != "" {
		return &Error{code, *message}
	}
	return &Error{code, Meaning(code)}
}

// IsUnauthorized says that whoever asked may not know.
func IsUnauthorized(err error) bool {
	return errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.TopicAuthorizationFailed)
}

// Meaning is what a code says, in the words of the protocol's documentation.
func Meaning(code int16) string {
	if e := kerr.TypedErrorForCode(code); e != nil {
		return e.Description
	}
	return fmt.Sprintf("error code %d", code)
}

// NoResponseError is the cause of the failure of a request that got no response.
type NoResponseError struct{ error }

func (e NoResponseError) Unwrap() error { return e.error }

// Explain turns an error of the library into an *Error, or a *cli.Failure with a hint. It returns unknown errors and nil unchanged.
func (c *Client) Explain(call string, err error) error {
	refused, isRefusal := errors.AsType[*kerr.Error](err)
	switch {
	case errors.As(err, new(*cli.Failure)):
		return err
	case IsRejection(err), errors.Is(err, kerr.IllegalSaslState):
		text := err.Error()
		if isRefusal {
			text = refused.Description
		}
		return &cli.Failure{Text: text, Hint: c.Props.handshakeHint(err), Code: 1, Cause: err}
	case errors.As(err, new(wrongNodeError)):
		const hint = "either the broker is down and a proxy has chosen a survivor, or its advertised.listeners is wrong"
		return &cli.Failure{Text: err.Error(), Hint: hint, Code: 1, Cause: NoResponseError{err}}
	case isRefusal: // of a lookup on the way
		return &Error{refused.Code, refused.Description}
	case errors.As(err, new(*kgo.ErrFirstReadEOF)) && !c.waits.served.Load():
		return &cli.Failure{Text: err.Error(), Hint: c.connectionHint(err), Code: 1, Cause: NoResponseError{err}}
	case errors.Is(err, io.EOF) && !c.waits.served.Load(): // after our probe, the library does not take it for a first request
		const text = "broker closed the connection immediately after a request was issued, " +
			"which often happens when SASL is required but not provided: is SASL missing?"
		return &cli.Failure{Text: text, Hint: c.connectionHint(err), Code: 1, Cause: NoResponseError{err}}
	case isConnectionError(err), errors.Is(err, errNoController):
		text := chooseWording(c.waits.env,
			"Timed out waiting for a node assignment. Call: "+call, "No response from the cluster")
		return &cli.Failure{Text: text, Hint: c.connectionHint(err), Code: 1, Cause: NoResponseError{err}}
	}
	return err
}

func (c *Client) connectionHint(err error) string {
	if dropped, ok := errors.AsType[*dropout.Error](err); ok {
		return dropped.Error()
	}
	address := c.bootstrap
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Addr != nil { // it may be another node than the one that was named
		address = dial.Addr.String()
	}
	silent, isSilent := errors.AsType[*silentError](err)
	closed := errors.Is(err, io.EOF) || errors.As(err, new(*kgo.ErrFirstReadEOF))
	switch served := c.waits.served.Load(); {
	case isSilent:
		return silent.Error() + ": the node may be starting, frozen or unreachable"
	case errors.Is(err, errNoController):
		return err.Error()
	case errors.Is(err, syscall.ECONNREFUSED) && served && !isBootstrapDown(err):
		return fmt.Sprintf("nothing listens on %s (connection refused), where the cluster sent this request: "+
			"that node is down or its advertised.listeners is wrong%s", address, c.waits.referToDoctor("shows more"))
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Sprintf("nothing listens on %s (connection refused): is the node running, and is this its address?", address)
	case closed && c.Props.usesTokens():
		return c.Props.explainClosedTokenLogin(served)
	case closed && served:
		return "the node has closed the connection"
	case closed && c.controllers:
		return c.Props.protocolHint()
	case closed:
		return fmt.Sprintf("%s. Or is %s the port of a controller instead of a broker's? "+
			"If it is forwarded, as by docker run -p, it must lead to a port in the node's listeners",
			c.Props.protocolHint(), address)
	}
	return fmt.Sprintf("%s: %v", address, err)
}

// explainAttempt is Explain for the last attempt of a request. changeSent says that a change may have reached the cluster.
func (c *Client) explainAttempt(ctx context.Context, call string, req kmsg.Request, err error, changeSent bool) error {
	err = c.Explain(call, err)
	switch f, explained := errors.AsType[*cli.Failure](err); {
	case explained && changeSent:
		f.Hint += "; the change may have been made, so check before you repeat it"
	case err != nil && !explained && !errors.As(err, new(*Error)) && c.anyServerLacks(ctx, req):
		return &Error{kerr.UnsupportedVersion.Code, "The node does not support " + constant(call)}
	}
	return err
}

// anyServerLacks asks for the servers' versions, because the library's error for an unsupported request has no type.
func (c *Client) anyServerLacks(ctx context.Context, req kmsg.Request) bool {
	ctx, cancel := context.WithTimeout(ctx, reconnectTimeout)
	defer cancel()
	_, _, err := FirstSuccess(ctx, c.servers(), headStart, func(ctx context.Context, server kmsg.Requestor) (bool, error) {
		if versions, err := readVersions(ctx, server); err != nil || supports(versions, req) {
			return false, errors.New("not this server")
		}
		return true, nil
	})
	return err == nil
}

// constant writes the name of a call as Apache Kafka writes that of its request: listGroups is LIST_GROUPS.
func constant(call string) string {
	var b strings.Builder
	for _, r := range call {
		if unicode.IsUpper(r) {
			b.WriteByte('_')
		}
		b.WriteRune(unicode.ToUpper(r))
	}
	return b.String()
}
