// Package scram is the server side of SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802), for users and for delegation tokens (KIP-48).
// As in Kafka, passwords are used as their UTF-8 bytes, without SASLprep, and there is no channel binding.
package scram

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"io"
	"math/big"
	"time"

	xdg "github.com/xdg-go/scram"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
)

// Names of the mechanisms.
const (
	SHA256 = "SCRAM-SHA-256"
	SHA512 = "SCRAM-SHA-512"
)

// Kafka's defaults, used for tokens and unknown users.
const (
	defaultIterations = 4096
	saltBits          = 130
)

// saltKeyIterations slows down guessing the token secret from the salts that any client can ask for.
const saltKeyIterations = 100_000

// NewSalt returns a random salt in the form that Kafka's tools use. Made-up salts have it too, so the form reveals no name.
func NewSalt(random io.Reader) ([]byte, error) {
	var seed [sha256.Size]byte
	if _, err := io.ReadFull(random, seed[:]); err != nil {
		return nil, fmt.Errorf("reading random bytes: %w", err)
	}
	return []byte(formatSalt(seed[:])), nil
}

func formatSalt(seed []byte) string {
	n := new(big.Int).SetBytes(seed)
	return n.Rsh(n, uint(8*len(seed)-saltBits)).Text(36)
}

// NewSaltKey returns the key from which a node derives the salts of tokens and unknown names. It is the same on all nodes and after
// a restart if there is a token secret; otherwise it is random.
func NewSaltKey(tokenSecret, clusterID string, random io.Reader) ([]byte, error) {
	if tokenSecret != "" {
		return pbkdf2.Key(sha256.New, tokenSecret, []byte("SCRAM salts of cluster "+clusterID), saltKeyIterations, sha256.Size)
	}
	key := make([]byte, sha256.Size)
	if _, err := io.ReadFull(random, key); err != nil {
		return nil, fmt.Errorf("reading random bytes: %w", err)
	}
	return key, nil
}

// Credential verifies one user's password.
type Credential struct {
	Salt       []byte
	StoredKey  []byte
	ServerKey  []byte
	Iterations int32
	// Grant ends when the user is deleted, or some time after this password was replaced.
	Grant context.Context
}

// Token is a delegation token.
type Token struct {
	Owner   principal.Principal
	Expires time.Time
	// Grant ends when the token has expired or is removed.
	Grant context.Context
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
	// SaltKey is from NewSaltKey; nil means a random one.
	SaltKey []byte
	Clock   clock.Clock
	// Rand is a secure source that is safe for concurrent use.
	Rand io.Reader
}

type server struct {
	Options
	name   string
	number int8
	hash   xdg.HashGeneratorFcn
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
	if s.SaltKey != nil {
		return s, nil
	}
	var err error
	s.SaltKey, err = NewSaltKey("", "", o.Rand)
	return s, err
}

func (s *server) Name() string { return s.name }

func (s *server) Begin() sasl.Exchange { return &exchange{server: s} }

// account is what a login is checked against.
type account struct {
	credential xdg.StoredCredentials
	principal  principal.Principal
	expires    time.Time
	grant      context.Context
	// unusable says why no password is accepted. The exchange goes on regardless, so the client cannot tell.
	unusable string
}

func (s *server) findUser(name string) account {
	c, ok := s.Store.Credential(name, s.number)
	if !ok {
		return decoy(s.deriveFactors("user", name), s.hash, "unknown user")
	}
	factors := xdg.KeyFactors{Salt: string(c.Salt), Iters: int(c.Iterations)}
	return account{
		credential: xdg.StoredCredentials{KeyFactors: factors, StoredKey: c.StoredKey, ServerKey: c.ServerKey},
		principal:  principal.User(name),
		grant:      c.Grant,
	}
}

func (s *server) findToken(id string) (account, error) {
	token, ok := s.Store.Token(id)
	factors := s.deriveFactors("token", id)
	switch {
	case s.TokenSecret == "":
		return decoy(factors, s.hash, "delegation tokens are disabled: delegation.token.secret.key is not set"), nil
	case !ok:
		return decoy(factors, s.hash, "unknown delegation token"), nil
	case !s.Clock.Now().Before(token.Expires):
		return decoy(factors, s.hash, fmt.Sprintf("delegation token %q has expired", id)), nil
	}
	client, err := s.hash.NewClientUnprepped(id, base64.StdEncoding.EncodeToString(sasl.TokenHMAC(s.TokenSecret, id)), "")
	if err != nil {
		return account{}, err
	}
	a := account{principal: token.Owner, expires: token.Expires, grant: token.Grant}
	a.principal.Token = true
	a.credential, err = client.GetStoredCredentialsWithError(factors)
	return a, err
}

func decoy(factors xdg.KeyFactors, hash xdg.HashGeneratorFcn, reason string) account {
	key := make([]byte, hash().Size())
	return account{credential: xdg.StoredCredentials{KeyFactors: factors, StoredKey: key, ServerKey: key}, unusable: reason}
}

// deriveFactors returns the same salt for the same name, as a stored credential would. It differs by mechanism and between users
// and tokens, since two equal salts would show that neither is stored.
func (s *server) deriveFactors(kind, name string) xdg.KeyFactors {
	mac := hmac.New(sha256.New, s.SaltKey)
	mac.Write([]byte(s.name + "," + kind + "," + name))
	return xdg.KeyFactors{Salt: formatSalt(mac.Sum(nil)), Iters: defaultIterations}
}
