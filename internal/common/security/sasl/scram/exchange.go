package scram

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"

	xdg "github.com/xdg-go/scram"

	"weir/internal/common/security/sasl"
)

const (
	maxMessageBytes = 16 << 10
	nonceBytes      = 16
)

// exchange never reports the library's errors, because they quote the client's messages.
type exchange struct {
	*server
	conversation *xdg.ServerConversation
	account      account
	clientFirst  string // without the GS2 header
	serverFirst  string
	header       string
	clientNonce  string
	serverNonce  string
}

func (e *exchange) Step(_ context.Context, message []byte) (sasl.Result, error) {
	if len(message) > maxMessageBytes {
		return refuse(fmt.Sprintf("the SCRAM message has %d bytes, more than the limit of %d", len(message), maxMessageBytes))
	}
	if e.conversation == nil {
		return e.challenge(string(message))
	}
	return e.verify(string(message))
}

func (e *exchange) challenge(message string) (sasl.Result, error) {
	const malformed = "malformed first SCRAM message"
	fields := strings.Split(message, ",")
	if len(fields) < 4 || fields[0] != "n" || fields[3] == "r=" {
		return refuse(malformed)
	}
	var nonce [nonceBytes]byte
	if _, err := io.ReadFull(e.Rand, nonce[:]); err != nil {
		return sasl.Result{}, fmt.Errorf("reading random bytes: %w", err)
	}
	e.header, e.clientFirst = "n,"+fields[1]+",", strings.Join(fields[2:], ",")
	e.clientNonce, e.serverNonce = strings.TrimPrefix(fields[3], "r="), hex.EncodeToString(nonce[:])
	isToken := slices.ContainsFunc(fields[4:], func(extension string) bool {
		value, ok := strings.CutPrefix(extension, "tokenauth=")
		return ok && strings.EqualFold(value, "true")
	})
	var lookupErr error
	library, err := e.hash.NewServer(func(name string) (xdg.StoredCredentials, error) {
		if isToken {
			e.account, lookupErr = e.findToken(name)
		} else {
			e.account = e.findUser(name)
		}
		return e.account.credential, lookupErr
	})
	if err != nil {
		return sasl.Result{}, err
	}
	e.conversation = library.WithNonceGenerator(func() string { return e.serverNonce }).NewConversation()
	e.serverFirst, err = e.conversation.Step(message)
	if lookupErr != nil {
		return sasl.Result{}, lookupErr
	}
	if err != nil {
		return refuse(malformed)
	}
	if id := e.conversation.AuthzID(); id != "" && id != e.conversation.Username() {
		const text = "Authentication failed: Client requested an authorization id that is different from username"
		return sasl.Result{}, &sasl.Refusal{Message: text, Reason: text}
	}
	return sasl.Result{Reply: []byte(e.serverFirst)}, nil
}

func (e *exchange) verify(message string) (sasl.Result, error) {
	reply, valid := e.verifyRepeatedNonce(message)
	if !valid {
		var err error
		reply, err = e.conversation.Step(message)
		valid = err == nil && e.conversation.Valid()
	}
	switch {
	case e.account.unusable != "":
		return refuse(e.account.unusable)
	case !valid:
		return refuse(fmt.Sprintf("wrong password or malformed final SCRAM message for %q", e.conversation.Username()))
	}
	a := e.account
	result := sasl.Result{Reply: []byte(reply), Done: true, Principal: a.principal, Expires: a.expires, Grant: a.grant}
	if result.IsRevoked() {
		return refuse(fmt.Sprintf("%q was revoked during the login", e.conversation.Username()))
	}
	return result, nil
}

func refuse(reason string) (sasl.Result, error) { return sasl.Result{}, &sasl.Refusal{Reason: reason} }
