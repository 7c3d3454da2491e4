package rest

import (
	"context"
	"iter"
	"net/http"

	"weir/internal/addon/registry"
	"weir/internal/common/config"
)

// Store keeps the registry's records. A *registry.Error from it reaches the client as it is; any other becomes StoreFailed.
type Store interface {
	// State returns the committed state that this node knows. Every read calls it, so it must be quick once the topic is loaded.
	State(ctx context.Context) (*registry.State, error)
	// CatchUp returns a state with every write that was acknowledged before the call. It should fail quickly without a leader.
	CatchUp(ctx context.Context) (*registry.State, error)
	// CheckProtection returns an error if the versions of a subject must not be deleted permanently.
	CheckProtection(ctx context.Context, subject registry.Subject, versions []*registry.Version) error
	// ListEnforced yields the topics that refuse records without one of their schemas.
	ListEnforced() iter.Seq2[string, config.Requirement]
	// Forward passes a write to the leader and copies its response to w, unless this node is the writer. It has written to w
	// only if it returns true. The body of r has been read into body.
	Forward(w http.ResponseWriter, r *http.Request, body []byte) (forwarded bool, err error)
	// Write calls decide with the state at the end of the log, appends its records with no others before them, and returns
	// once State includes them. It may call decide again. Any prefix of the records is safe to keep.
	// After the code NoLeader the write is offered to Forward once more.
	Write(ctx context.Context, decide func(*registry.State) ([]registry.Record, error)) error
}
