// Package store keeps objects under keys, for tiered storage. Directory keeps them in files, and package s3 in a bucket.
//
// A call that fails or times out may still take effect, also later. Callers therefore never put two segments under one key.
package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
)

// The causes that callers can tell apart with errors.Is.
var (
	ErrNotFound    = errors.New("no such object")
	ErrExists      = errors.New("the object exists already")
	ErrNoBucket    = errors.New("the bucket or directory does not exist")
	ErrArchived    = errors.New("the object is archived, and must be retrieved before it can be read")
	ErrDenied      = errors.New("the store denies access")
	ErrUnreachable = errors.New("the store is unreachable")
	ErrFull        = errors.New("the store is full")
	// ErrInternal is a failure inside the store, such as a bad sector. It may concern one object or all.
	ErrInternal = errors.New("the store has failed")
)

// WithCause returns an error with the text of err that also matches a cause.
func WithCause(err, cause error) error { return causedError{err, cause} }

type causedError struct{ err, cause error }

func (e causedError) Error() string   { return e.err.Error() }
func (e causedError) Unwrap() []error { return []error{e.err, e.cause} }

// Store is safe for concurrent use. Keys are paths with slashes.
type Store interface {
	// Put stores all of body and returns its size. After a success the object is durable. It never appears in part.
	Put(ctx context.Context, key string, body io.Reader) (int64, error)
	// Get returns length bytes from offset, or fewer if the object ends before. They are in buf if its capacity suffices.
	// Otherwise it allocates only what it returns.
	Get(ctx context.Context, key string, offset, length int64, buf []byte) ([]byte, error)
	// Delete removes an object, and what an unfinished Put left of it. A missing object is no error.
	Delete(ctx context.Context, key string) error
	// List visits the objects whose keys start with prefix, in any order, until visit fails.
	List(ctx context.Context, prefix string, visit func(Object) error) error
	// Probe checks that the store exists and accepts the credentials. It changes nothing.
	Probe(ctx context.Context) error
}

// Creator is a Store that can refuse to replace an object.
type Creator interface {
	Store
	// Create is Put for a new key, and otherwise returns ErrExists. The object may then be from this call's own retry.
	Create(ctx context.Context, key string, data []byte) error
}

// ConditionProber is a Creator whose Create is atomic only if its server enforces a condition on writes.
type ConditionProber interface {
	// ProbeCondition returns nil if Create is atomic. It tries to write an existing object again, with the given
	// content, so it leaves nothing to delete.
	ProbeCondition(ctx context.Context, key string, content []byte) error
}

// Discarder is a Creator that has a cheaper way to delete what Create has stored.
type Discarder interface {
	// Discard is Delete without any listing.
	Discard(ctx context.Context, key string) error
}

// Object is an entry of a listing.
type Object struct {
	Key      string
	Size     int64
	Modified time.Time
}

// Resize returns n bytes of arbitrary content, in buf if its capacity suffices.
func Resize(buf []byte, n int64) []byte {
	if buf == nil || int64(cap(buf)) < n {
		return make([]byte, n)
	}
	return buf[:n]
}

// CheckKey refuses a key that a file system or a proxy could resolve to another place.
func CheckKey(key string) error {
	for part := range strings.SplitSeq(key, "/") {
		if part == "" || part == "." || part == ".." || strings.ContainsFunc(part, func(r rune) bool { return r < ' ' }) {
			return fmt.Errorf(`the key %q has a part that is empty, "." or "..", or a control character`, key)
		}
	}
	return nil
}
