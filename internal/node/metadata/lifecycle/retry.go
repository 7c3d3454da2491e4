package lifecycle

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// isTemporary reports whether a refused registration may succeed later. UNKNOWN_SERVER_ERROR says nothing about this node:
// a controller may respond with it while it stops, and that must not stop a second node.
func isTemporary(refusal error) bool {
	return kerr.IsRetriable(refusal) || errors.Is(refusal, kerr.UnknownServerError)
}
