// Package scram is the server side of SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802), for users and for delegation tokens (KIP-48).
// As in Kafka, passwords are used as their UTF-8 bytes, without SASLprep, and there is no channel binding.
package scram

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"io"
	"time"

	xdg "github.com/xdg-go/scram"

	"weir/internal/base/clock"
	"weir/internal/security/principal"
	"weir/internal/security/sasl"
)

// Names of the mechanisms.
const (
	SHA256 = "SCRAM-SHA-256"
	SHA512 = "SCRAM-SHA-512"
)

// Kafka's defaults, used for tokens and unknown users.
const (
	defaultIterations = 4096
	saltBytes         = 26
)

// Credential verifies one user's password.
type Credential struct {
	Salt       []byte
	StoredKey  []byte
	ServerKey  []byte
	Iterations int32
}

// Token is a delegation token.
type Token struct {
	Owner   principal.Principal
	Expires time.Time
}

// Store holds the current credentials. It is safe for concurrent use.
type Store interface {
	// Credential takes the mechanism's number in the metadata log: 1 for SHA-256, 2 for SHA-512.
	Credential(user string, mechanism int8) (Credential, bool)
	Token(id string) (Token, bool)
}

// Options configures a mechanism.
type Options struct {
	Store Store
	// TokenSecret is delegation.token.secret.key. Without it no token is accepted.
	TokenSecret string
	Clock       clock.Clock
	// Rand is a secure source that is safe for concurrent use.
	Rand io.Reader
}

type server struct {
	Options
	name    string
	number  int8
	hash    xdg.HashGeneratorFcn
	saltKey [32]byte
}

// New returns the mechanism of the given name.
func New(name string, o Options) (sasl.Mechanism, error) {
	s := &server{Options: o, name: name}
	switch name {
	case SHA256:
		s.number, s.hash = 1, sha256.New
	case SHA512:
		s.number, s.hash = 2, sha512.New
	default:
		return nil, fmt.Errorf("%q is not a SCRAM mechanism", name)
	}
	if _, err := io.ReadFull(o.Rand, s.saltKey[:]); err != nil {
		return nil, fmt.Errorf("reading random bytes: %w", err)
	}
	return s, nil
}

func (s *server) Name() string { return s.name }

func (s *server) Begin() sasl.Exchange { return &exchange{server: s} }

// account is what a login is checked against.
type account struct {
	credential xdg.StoredCredentials
	principal  principal.Principal
	expires    time.Time
	// unusable says why no password is accepted. The exchange goes on regardless, so the client cannot tell.
	unusable string
}

func (s *server) findUser(name string) account {
	c, ok := s.Store.Credential(name, s.number)
	if !ok {
		return s.decoy(name, "unknown user")
	}
	factors := xdg.KeyFactors{Salt: string(c.Salt), Iters: int(c.Iterations)}
	return account{
		credential: xdg.StoredCredentials{KeyFactors: factors, StoredKey: c.StoredKey, ServerKey: c.ServerKey},
		principal:  principal.User(name),
	}
}

func (s *server) findToken(id string) (account, error) {
	token, ok := s.Store.Token(id)
	switch {
	case s.TokenSecret == "":
		return s.decoy(id, "delegation tokens are disabled: delegation.token.secret.key is not set"), nil
	case !ok:
		return s.decoy(id, "unknown delegation token"), nil
	case !s.Clock.Now().Before(token.Expires):
		return s.decoy(id, fmt.Sprintf("delegation token %q has expired", id)), nil
	}
	mac := hmac.New(sha512.New, []byte(s.TokenSecret))
	mac.Write([]byte(id))
	client, err := s.hash.NewClientUnprepped(id, base64.StdEncoding.EncodeToString(mac.Sum(nil)), "")
	if err != nil {
		return account{}, err
	}
	a := account{principal: token.Owner, expires: token.Expires}
	a.principal.Token = true
	a.credential, err = client.GetStoredCredentialsWithError(s.deriveFactors(id))
	return a, err
}

func (s *server) decoy(name, reason string) account {
	key := make([]byte, s.hash().Size())
	return account{credential: xdg.StoredCredentials{KeyFactors: s.deriveFactors(name), StoredKey: key, ServerKey: key}, unusable: reason}
}

// deriveFactors returns the same salt for the same name, as a stored credential would.
func (s *server) deriveFactors(name string) xdg.KeyFactors {
	mac := hmac.New(sha256.New, s.saltKey[:])
	mac.Write([]byte(name))
	return xdg.KeyFactors{Salt: string(mac.Sum(nil)[:saltBytes]), Iters: defaultIterations}
}
