package short

import (
	"context"

	"weir/internal/admin"
)

// Await is admin.Await.
func Await(ctx context.Context, done func() bool) { admin.Await(ctx, done) }
