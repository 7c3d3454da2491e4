package backupcli

import (
	"bytes"
	"context"
	"io"

	"weir/internal/backup"
	"weir/internal/protocol/batch"
	"weir/internal/registry"
)

// ReadSchemas returns what a point's copy of the registry's topic holds.
func ReadSchemas(ctx context.Context, r *backup.Repository, t *backup.Topic) (*registry.State, error) {
	log := r.NewReader(t, t.Logs[0])
	state := new(registry.State)
	var buf backup.Buffer
	for {
		piece, err := log.Next(ctx, &buf)
		if err == io.EOF { // a store's error may wrap the EOF of a connection
			return state, nil
		}
		if err != nil {
			return nil, err
		}
		if piece.Gap != nil {
			return nil, piece.Gap.Objects[0]
		}
		state, err = ApplySchemas(state, piece.Entries)
		if err != nil {
			return nil, err
		}
	}
}

// ApplySchemas returns the state after some entries of the registry's topic.
func ApplySchemas(state *registry.State, entries []byte) (*registry.State, error) {
	for len(entries) > 0 {
		entry, rest, err := batch.NextEntry(entries)
		if err != nil {
			return nil, err
		}
		entries = rest
		if b, ok := entry.Batch(); ok && b.IsControl() {
			continue
		}
		for r, err := range entry.Records(nil) {
			if err != nil {
				return nil, err
			}
			state = ApplySchema(state, r)
		}
	}
	return state, nil
}

// ApplySchema skips an invalid record, as the registry does.
func ApplySchema(state *registry.State, r batch.Record) *registry.State {
	next, _ := state.Apply([]registry.Record{{Offset: r.Offset, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}})
	return next
}
