package sso

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"net/url"
	"slices"
	"sync"
	"time"
)

const (
	attemptLifetime = 10 * time.Minute
	maxNextBytes    = 1024 // providers limit the length of a state
	maxUsedAttempts = 1024
)

// Refusal is why a provider's response is not accepted, as a sentence for the user.
type Refusal string

func (r Refusal) Error() string { return string(r) }

const (
	errUnknown      Refusal = "This console did not start this sign-in, or has restarted since. Sign in again."
	errOtherBrowser Refusal = "This sign-in was started in another browser, or cookies are blocked. Sign in again."
	errExpired      Refusal = "This sign-in has expired. Sign in again."
	errReplayed     Refusal = "This sign-in response has already been used. Sign in again."
	errOtherIssuer  Refusal = "This response comes from another identity provider."
	errOtherNonce   Refusal = "The identity provider's token belongs to another sign-in."
	errBadCode      Refusal = "The provider's code has expired, was used, or belongs to another sign-in. Sign in again."
)

// attempt is a sign-in that waits for the provider's response.
type attempt struct {
	nonce    string
	verifier string // of PKCE
	next     string // the page to return to
	round    round
}

// attempts travel encrypted in the state parameter, so unfinished ones take no memory and cannot displace each other.
type attempts struct {
	cipher cipher.AEAD

	mu   sync.Mutex
	used []string // nonces, oldest first. If one is forgotten, the provider still refuses its code.
}

func newAttempts() (*attempts, error) {
	key := make([]byte, 32)
	if _, err := rand.Read(key); err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return &attempts{cipher: aead}, err
}

// seal returns a state that only this browser can redeem.
func (all *attempts) seal(a attempt, browser string) string {
	fields := url.Values{
		"nonce": {a.nonce}, "verifier": {a.verifier}, "browser": {browser}, "round": {string(a.round)},
		"started": {time.Now().UTC().Format(time.RFC3339)},
	}
	if len(url.QueryEscape(a.next)) <= maxNextBytes {
		fields.Set("next", a.next)
	}
	return base64.RawURLEncoding.EncodeToString(all.cipher.Seal(nil, nil, []byte(fields.Encode()), nil))
}

func (all *attempts) unseal(state string) (url.Values, error) {
	sealed, err := base64.RawURLEncoding.DecodeString(state)
	if err != nil {
		return nil, err
	}
	plain, err := all.cipher.Open(nil, nil, sealed, nil)
	if err != nil {
		return nil, err
	}
	return url.ParseQuery(string(plain))
}

// redeem returns a state's attempt, once.
func (all *attempts) redeem(state, browser string) (attempt, error) {
	fields, err := all.unseal(state)
	if err != nil {
		return attempt{}, errUnknown
	}
	if subtle.ConstantTimeCompare([]byte(fields.Get("browser")), []byte(browser)) != 1 {
		return attempt{}, errOtherBrowser
	}
	started, err := time.Parse(time.RFC3339, fields.Get("started"))
	if err != nil || time.Since(started) > attemptLifetime {
		return attempt{}, errExpired
	}
	a := attempt{nonce: fields.Get("nonce"), verifier: fields.Get("verifier"), next: fields.Get("next")}
	a.round = round(fields.Get("round"))
	all.mu.Lock()
	defer all.mu.Unlock()
	if slices.Contains(all.used, a.nonce) {
		return attempt{}, errReplayed
	}
	if len(all.used) == maxUsedAttempts {
		all.used = slices.Delete(all.used, 0, 1)
	}
	all.used = append(all.used, a.nonce)
	return a, nil
}
