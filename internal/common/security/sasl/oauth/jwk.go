package oauth

import (
	"bytes"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-jose/go-jose/v4"
)

const (
	maxKeys    = 256
	minRSABits = 2048
)

// signatureAlgorithms use public keys only: with HMAC, anyone could sign with a published key.
func signatureAlgorithms() []jose.SignatureAlgorithm {
	return []jose.SignatureAlgorithm{
		jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
	}
}

// publicMembers are the members of a key that verification needs. Providers get others wrong, such as x5t and x5c.
type publicMembers struct {
	Type       string   `json:"kty"`
	ID         string   `json:"kid,omitempty"`
	Use        string   `json:"use,omitempty"`
	Operations []string `json:"key_ops,omitempty"`
	Algorithm  string   `json:"alg,omitempty"`
	Curve      string   `json:"crv,omitempty"`
	N          string   `json:"n,omitempty"`
	E          string   `json:"e,omitempty"`
	X          string   `json:"x,omitempty"`
	Y          string   `json:"y,omitempty"`
}

// skippedKey is a key that cannot verify signatures.
type skippedKey struct {
	position int // from 1
	id       string
	cause    string
}

// notForSignatures is the cause for a key that a provider publishes for another purpose, as many do.
const notForSignatures = "it is not meant for signatures"

// parseKeys skips keys that cannot verify signatures, as RFC 7517 section 5 asks.
func parseKeys(document []byte) (keys []jose.JSONWebKey, skipped []skippedKey, err error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.Unmarshal(document, &set); err != nil || set.Keys == nil {
		const want = `not a JSON object with an array "keys"`
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok { // its text would quote the file, which may be another one
			return nil, nil, fmt.Errorf("%s: invalid JSON in line %d", want, 1+bytes.Count(document[:syntax.Offset], []byte("\n")))
		}
		return nil, nil, errors.New(want)
	}
	if len(set.Keys) > maxKeys {
		return nil, nil, fmt.Errorf("%d keys are more than the limit of %d", len(set.Keys), maxKeys)
	}
	for i, raw := range set.Keys {
		var members publicMembers
		var key jose.JSONWebKey
		err := json.Unmarshal(raw, &members)
		if err == nil {
			key, err = members.key()
		}
		if err != nil {
			skipped = append(skipped, skippedKey{position: i + 1, id: members.ID, cause: err.Error()})
			continue
		}
		keys = append(keys, key)
	}
	return keys, skipped, nil
}

func (m publicMembers) forSignatures() bool {
	encrypts := m.Algorithm == "RSA1_5" || strings.HasPrefix(m.Algorithm, "RSA-OAEP") || strings.HasPrefix(m.Algorithm, "ECDH-")
	verifies := len(m.Operations) == 0 || slices.Contains(m.Operations, "verify") || slices.Contains(m.Operations, "sign")
	return !encrypts && verifies && (m.Use == "" || m.Use == "sig")
}

// key rewrites the members as RFC 7518 has them, which the library insists on.
func (m publicMembers) key() (key jose.JSONWebKey, err error) {
	if !m.forSignatures() {
		return key, errors.New(notForSignatures)
	}
	if !slices.Contains([]string{"RSA", "EC", "OKP"}, m.Type) {
		return key, errors.New("its type is not RSA, EC or OKP")
	}
	if !slices.Contains(signatureAlgorithms(), jose.SignatureAlgorithm(m.Algorithm)) {
		m.Algorithm = "" // a name such as RSA restricts nothing
	}
	coordinateSize := map[string]int{"P-256": 32, "P-384": 48, "P-521": 66}[m.Curve]
	for _, number := range []*string{&m.N, &m.E, &m.X, &m.Y} {
		if *number, err = normalizeNumber(*number, coordinateSize); err != nil {
			return key, err
		}
	}
	document, err := json.Marshal(m)
	if err == nil {
		err = key.UnmarshalJSON(document)
	}
	if err != nil {
		return key, err
	}
	if public, isRSA := key.Key.(*rsa.PublicKey); isRSA && public.N.BitLen() < minRSABits {
		return key, fmt.Errorf("it has %d bits, and RSA keys need %d", public.N.BitLen(), minRSABits)
	}
	if !key.Valid() {
		return key, errors.New("it is incomplete")
	}
	return key, nil
}

// normalizeNumber accepts either base64 alphabet, padding and line breaks. If size is set, leading zeros are adjusted to it.
func normalizeNumber(text string, size int) (string, error) {
	text = strings.NewReplacer("+", "-", "/", "_").Replace(strings.Join(strings.Fields(text), ""))
	number, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(text, "="))
	if err != nil {
		return "", errors.New("one of n, e, x and y is not base64")
	}
	if size > 0 && len(number) > 0 {
		number = bytes.TrimLeft(number, "\x00")
		number = append(make([]byte, max(size-len(number), 0)), number...)
	}
	return base64.RawURLEncoding.EncodeToString(number), nil
}
