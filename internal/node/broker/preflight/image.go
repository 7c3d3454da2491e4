package preflight

import (
	"errors"
	"fmt"
	"io/fs"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/metalog"
)

// ReadImage returns the node's copy of the metadata, or nil if it has none. It retries when a file disappears, because a running
// node deletes old snapshots and segments.
func (d Data) ReadImage() (*image.Image, error) {
	for attempts := 3; ; attempts-- {
		switch stored, err := metalog.Inspect(d.FS, d.Node.MetadataDir, uuid.Zero); {
		case errors.Is(err, fs.ErrNotExist) && attempts > 1:
		case err != nil:
			return nil, fmt.Errorf("the metadata log cannot be read: %w", err)
		case stored.End.Offset == 0 || stored.Image.IsEmpty():
			return nil, nil
		default:
			return stored.Image, nil
		}
	}
}
