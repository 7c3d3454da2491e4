package oauth

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/go-jose/go-jose/v4"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/keystore"
)

// Assertion describes the JWT that a client signs for a token endpoint. Its files are read for each assertion.
type Assertion struct {
	Algorithm  string
	KeyFile    string
	Passphrase string
	// TemplateFile, if set, holds a JSON object with further "header" and "payload" members.
	TemplateFile string
	Claims       map[string]any
	Lifetime     time.Duration
	// Backdate is how long before now the assertion becomes valid.
	Backdate  time.Duration
	IncludeID bool
	Clock     clock.Clock
}

type template struct {
	Header  map[jose.HeaderKey]any `json:"header"`
	Payload claims                 `json:"payload"`
}

// Sign returns a new assertion. It is a Source.
func (a Assertion) Sign(context.Context) (Token, error) {
	t, err := a.readTemplate()
	if err != nil {
		return Token{}, err
	}
	now, payload := a.Clock.Now(), claims{}
	maps.Copy(payload, a.Claims)
	maps.Copy(payload, t.Payload)
	payload["iat"], payload["exp"], payload["nbf"] = now.Unix(), now.Add(a.Lifetime).Unix(), now.Add(-a.Backdate).Unix()
	if a.IncludeID {
		payload["jti"] = rand.Text()
	}
	document, err := json.Marshal(payload)
	if err != nil {
		return Token{}, err
	}
	text, err := readFile(a.KeyFile)
	if err != nil {
		return Token{}, err
	}
	key, err := keystore.PrivateKey(text, a.Passphrase)
	if err != nil {
		return Token{}, fmt.Errorf("%s: %w", a.KeyFile, err)
	}
	delete(t.Header, "alg")
	options := (&jose.SignerOptions{ExtraHeaders: t.Header}).WithType("JWT")
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(a.Algorithm), Key: key}, options)
	if err != nil {
		return Token{}, fmt.Errorf("the key in %s cannot sign with %s: %w", a.KeyFile, a.Algorithm, err)
	}
	signature, err := signer.Sign(document)
	if err != nil {
		return Token{}, fmt.Errorf("the key in %s cannot sign with %s: %w", a.KeyFile, a.Algorithm, err)
	}
	value, err := signature.CompactSerialize()
	return Token{Value: value}, err
}

func (a Assertion) readTemplate() (t template, err error) {
	if a.TemplateFile == "" {
		return t, nil
	}
	document, err := readFile(a.TemplateFile)
	if err != nil {
		return t, err
	}
	if err := json.Unmarshal(document, &t); err != nil {
		return t, fmt.Errorf("%s: %w", a.TemplateFile, err)
	}
	return t, nil
}
