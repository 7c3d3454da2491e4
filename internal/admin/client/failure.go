package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"unicode"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/cli"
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

// Explain turns a request that got no answer into the message of Apache Kafka's admin client, with a hint at what is wrong.
// Other errors, and nil, it gives back as they are.
func (c *Client) Explain(call string, err error) error {
	var network net.Error
	var refused *kerr.Error
	var dial *net.OpError
	var silent *silentError
	var hint string
	address := c.bootstrap
	if errors.As(err, &dial) && dial.Addr != nil { // it may be another node than the one that was named
		address = dial.Addr.String()
	}
	switch {
	case err == nil:
		return nil
	case IsRejection(err):
		text := err.Error()
		if errors.As(err, &refused) {
			text = refused.Description
		}
		return &cli.Failure{Text: text, Hint: c.Props.handshakeHint(err), Code: 1, Cause: err}
	case errors.As(err, &refused): // the client library has asked for metadata on the way
		return &Error{refused.Code, refused.Description}
	case errors.As(err, &silent):
		hint = silent.Error() + ": the node may be starting, frozen or unreachable"
	case errors.Is(err, syscall.ECONNREFUSED) && c.waits.served.Load():
		hint = c.waits.formatHint("nothing listens on %s (connection refused), where the cluster sent this request: "+
			"that node is down or its advertised.listeners is wrong; weir doctor shows more", address)
	case errors.Is(err, syscall.ECONNREFUSED):
		hint = fmt.Sprintf("nothing listens on %s (connection refused): is the node running, and is this its address?", address)
	case errors.As(err, new(*kgo.ErrFirstReadEOF)):
		if hint = c.Props.protocolHint(); !c.controllers {
			hint += fmt.Sprintf(". Or is %s the port of a controller instead of a broker's?", address)
		}
		return &cli.Failure{Text: err.Error(), Hint: hint, Code: 1, Cause: err}
	case errors.As(err, &network), errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded):
		hint = fmt.Sprintf("%s: %v", address, err)
	case strings.Contains(err.Error(), "broker is too old"), strings.Contains(err.Error(), "request key is unknown"): // the client has no type for it
		return &Error{kerr.UnsupportedVersion.Code, "The node does not support " + constant(call)}
	default:
		return err
	}
	return &cli.Failure{Text: unassigned + call, Hint: hint, Code: 1, Cause: err}
}

const unassigned = "Timed out waiting for a node assignment. Call: "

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
