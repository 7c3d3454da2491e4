package secure

import (
	"fmt"
	"sync"
	"time"

	"weir/internal/common/protocol/records"
	"weir/internal/common/security/sasl/scram"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/metalog"
)

// credentialImages is the committed metadata, see quorum.Images.
type credentialImages interface {
	Image() *image.Image
	Current(*image.Image) bool
}

// credentials is the scram.Store of a node.
type credentials struct {
	images credentialImages

	mu sync.Mutex
	// applied is the image up to which grants are revoked. Logins must not use images, which get it a little later.
	applied *image.Image
	users   grants[password]
	tokens  grants[string]
	// local replaces the image on a controller that is starting: controllers must log in to each other before any of them learns
	// what is committed.
	local *localCredentials
}

type credentialKey struct {
	user      string
	mechanism int8
}

type localCredentials struct {
	users map[credentialKey]scram.Credential
	end   int64 // of the metadata log when it was read
}

// loadLocal reads the credentials in this node's metadata log. Those from `storage format` count only while the log has no
// records, so a password that was changed or deleted since does not come back at a restart.
func (c *credentials) loadLocal(log *metalog.Log) error {
	local := &localCredentials{users: map[credentialKey]scram.Credential{}, end: log.LogEnd()}
	empty := true
	apply := func(v records.Versioned) {
		empty = false
		switch r := v.Record.(type) {
		case *records.UserScramCredentialRecord:
			local.users[credentialKey{r.Name, r.Mechanism}] = scram.Credential{
				Salt: r.Salt, StoredKey: r.StoredKey, ServerKey: r.ServerKey, Iterations: r.Iterations,
			}
		case *records.RemoveUserScramCredentialRecord:
			delete(local.users, credentialKey{r.Name, r.Mechanism})
		}
	}
	if err := log.ScanLocal(apply); err != nil {
		return fmt.Errorf("reading SCRAM credentials from the metadata log: %w", err)
	}
	if empty {
		bootstrap, err := log.Bootstrap()
		if err != nil {
			return fmt.Errorf("reading SCRAM credentials from the bootstrap records: %w", err)
		}
		for _, v := range bootstrap {
			apply(v)
		}
	}
	c.setLocal(local)
	return nil
}

func (c *credentials) setLocal(local *localCredentials) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.local = local
}

func (c *credentials) hasLocal() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.local != nil
}

// image returns the newest committed metadata. The caller holds mu.
func (c *credentials) image() *image.Image {
	if c.applied != nil {
		return c.applied
	}
	return c.images.Image()
}

// dropLocalIfPassed turns to the image once it is no older than the local log was. The caller holds mu.
func (c *credentials) dropLocalIfPassed() {
	img := c.image()
	if c.local == nil || img.IsEmpty() || img.Provenance.Offset < c.local.end-1 && !c.images.Current(img) {
		return
	}
	c.local = nil
	c.revokeMissingUsers()
}

func (c *credentials) Credential(user string, mechanism int8) (scram.Credential, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dropLocalIfPassed()
	key := credentialKey{user, mechanism}
	found, ok := c.find(key)
	if ok {
		found.Grant = c.users.open(password{key, string(found.StoredKey)})
	}
	return found, ok
}

// find returns a credential without its grant. The caller holds mu.
func (c *credentials) find(key credentialKey) (scram.Credential, bool) {
	if c.local != nil {
		found, ok := c.local.users[key]
		return found, ok
	}
	r, ok := c.image().ScramCredential(key.user, key.mechanism)
	return scram.Credential{Salt: r.Salt, StoredKey: r.StoredKey, ServerKey: r.ServerKey, Iterations: r.Iterations}, ok
}

func (c *credentials) Token(id string) (scram.Token, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dropLocalIfPassed()
	t, ok := c.image().DelegationToken(id)
	if !ok || c.local != nil { // an old snapshot may hold a token that was revoked since
		return scram.Token{}, false
	}
	return scram.Token{Owner: t.Owner, Expires: time.UnixMilli(t.ExpiresMs), Grant: c.tokens.open(id)}, true
}
