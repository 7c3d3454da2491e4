package image

import (
	"cmp"
	"iter"

	"weir/internal/common/protocol/records"
)

// SCRAM mechanisms, as records and requests number them.
const (
	ScramSHA256 int8 = 1
	ScramSHA512 int8 = 2
)

// ScramCredential is what a server stores to verify one user's password (RFC 5802). The slices are shared: do not write to them.
type ScramCredential struct {
	User       string
	Mechanism  int8
	Salt       []byte
	StoredKey  []byte
	ServerKey  []byte
	Iterations int32
}

type scramKey struct {
	mechanism int8
	user      string
}

func compareScramKeys(a, b scramKey) int {
	return cmp.Or(cmp.Compare(a.mechanism, b.mechanism), cmp.Compare(a.user, b.user))
}

// ScramCredential returns a user's credential for ScramSHA256 or ScramSHA512.
func (i *Image) ScramCredential(user string, mechanism int8) (ScramCredential, bool) {
	v, ok := i.scram.Get(scramKey{mechanism, user})
	if !ok {
		return ScramCredential{}, false
	}
	return scramCredential(v), true
}

// HasScramUser reports whether a user has a credential for any mechanism.
func (i *Image) HasScramUser(user string) bool {
	_, has256 := i.scram.Get(scramKey{ScramSHA256, user})
	_, has512 := i.scram.Get(scramKey{ScramSHA512, user})
	return has256 || has512
}

// DeletedUsers returns those whose last credential a record has removed, even if a later record has stored a new one.
// It does not cover the part of the log that a snapshot skips.
func (d *Delta) DeletedUsers() []string { return d.changed.deletedUsers }

// ScramCredentials yields all credentials, ordered by mechanism and user.
func (i *Image) ScramCredentials() iter.Seq[ScramCredential] {
	return func(yield func(ScramCredential) bool) {
		writeStored(i.scram, func(v records.Versioned) bool { return yield(scramCredential(v)) })
	}
}

func scramCredential(v records.Versioned) ScramCredential {
	r := v.Record.(*records.UserScramCredentialRecord)
	return ScramCredential{
		User: r.Name, Mechanism: r.Mechanism, Salt: r.Salt, StoredKey: r.StoredKey, ServerKey: r.ServerKey, Iterations: r.Iterations,
	}
}
