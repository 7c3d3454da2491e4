// Package sasl defines the server side of a SASL mechanism. The mechanisms are in its subfolders, and package network
// carries their messages. The client side is franz-go's sasl.Mechanism.
package sasl

import (
	"context"
	"errors"
	"time"

	"weir/internal/common/security/principal"
)

// Mechanism authenticates the connections of one listener. It is safe for concurrent use.
type Mechanism interface {
	// Name is the name in SaslHandshake, such as SCRAM-SHA-256.
	Name() string
	// Begin starts one authentication.
	Begin() Exchange
}

// Poller is a Mechanism with credentials that it reloads. Its listener calls Poll every second or so.
type Poller interface {
	// Poll does not block. What it starts ends with ctx.
	Poll(ctx context.Context)
}

// Exchange is one authentication in progress.
type Exchange interface {
	// Step takes the client's next message, which is valid only during the call. Any error ends the exchange.
	Step(ctx context.Context, message []byte) (Result, error)
}

// Result is the outcome of a successful Step.
type Result struct {
	// Reply goes to the client.
	Reply []byte
	// Done is set when the client is authenticated as Principal.
	Done      bool
	Principal principal.Principal
	// Expires is when the credential ends; zero if it does not.
	Expires time.Time
	// Grant ends when the credential is revoked; nil if the node cannot learn of that.
	Grant context.Context
}

// IsRevoked reports whether the credential has been revoked since the login.
func (r Result) IsRevoked() bool { return r.Grant != nil && r.Grant.Err() != nil }

// Refusal is a failed authentication. Neither text may contain a secret.
type Refusal struct {
	// Message goes to the client; empty for Kafka's general text.
	Message string
	// Reason goes to the log only, and may say more, such as that the user does not exist.
	Reason string
}

func (r *Refusal) Error() string { return r.Reason }

// ErrUnavailable means that credentials cannot be checked now. The connection closes without a response, because
// clients retry after that, while many give up after a refusal.
var ErrUnavailable = errors.New("the credentials cannot be checked now")
