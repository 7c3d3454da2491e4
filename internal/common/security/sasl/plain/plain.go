// Package plain is the server side of SASL/PLAIN (RFC 4616), with a fixed set of users.
package plain

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"

	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
)

// Name is the name of the mechanism.
const Name = "PLAIN"

// server holds digests, so that the time of a comparison does not depend on the length of the password.
type server map[string][sha256.Size]byte

// New returns the mechanism for the given passwords, by user name.
func New(passwords map[string]string) sasl.Mechanism {
	s := make(server, len(passwords))
	for user, password := range passwords {
		s[user] = sha256.Sum256([]byte(password))
	}
	return s
}

func (server) Name() string { return Name }

func (s server) Begin() sasl.Exchange { return s }

func (s server) Step(_ context.Context, message []byte) (sasl.Result, error) {
	fields := bytes.SplitN(message, []byte{0}, 4)
	if len(fields) != 3 {
		return refuse(fmt.Sprintf("Invalid SASL/PLAIN response: expected 3 tokens, got %d", len(fields)))
	}
	authzid, user, password := string(fields[0]), string(fields[1]), fields[2]
	if user == "" {
		return refuse("Authentication failed: username not specified")
	}
	if len(password) == 0 {
		return refuse("Authentication failed: password not specified")
	}
	want, known := s[user]
	got := sha256.Sum256(password)
	if subtle.ConstantTimeCompare(got[:], want[:]) != 1 || !known {
		reason := "unknown user" // not logged by name: it may be a password typed into the wrong field
		if known {
			reason = fmt.Sprintf("wrong password for user %q", user)
		}
		return sasl.Result{}, &sasl.Refusal{Message: "Authentication failed: Invalid username or password", Reason: reason}
	}
	if authzid != "" && authzid != user {
		return refuse("Authentication failed: Client requested an authorization id that is different from username")
	}
	return sasl.Result{Done: true, Principal: principal.User(user)}, nil
}

func refuse(message string) (sasl.Result, error) {
	return sasl.Result{}, &sasl.Refusal{Message: message, Reason: message}
}
