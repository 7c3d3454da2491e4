package restoreplan

import (
	"bytes"
	"context"
	"io"
	"slices"

	"weir/internal/addon/backup"
	"weir/internal/addon/registry"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/policy"
)

// ReadSchemas returns what a point's copy of the registry's topic holds.
func ReadSchemas(ctx context.Context, r *backup.Repository, t *backup.Topic) (*registry.State, error) {
	return readSchemas(ctx, openParts(r, t, t.Logs[0], nil, t.Logs[0].Start))
}

func readSchemas(ctx context.Context, log *Reader) (*registry.State, error) {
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
			state = ApplyRecords(state, CopyRecord(r))
		}
	}
	return state, nil
}

// CopyRecord returns a record of the registry's topic that outlives its batch.
func CopyRecord(r batch.Record) registry.Record {
	return registry.Record{Offset: r.Offset, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}
}

// ApplyRecords skips invalid records, as the registry does.
func ApplyRecords(state *registry.State, records ...registry.Record) *registry.State {
	next, _ := state.Apply(records)
	return next
}

// CompareSchemas returns the ids of old that current lacks, and those that mean something else there.
func CompareSchemas(old, current *registry.State) (missing, different []int32) {
	for v := range old.WithPrefix(registry.Subject{Name: registry.AnyContext}) {
		found := slices.Collect(current.WithID(v.Subject.Context, v.ID))
		isSame := func(other *registry.Version) bool {
			return other.Text == v.Text && other.Format() == v.Format() && slices.Equal(other.References, v.References)
		}
		if len(found) == 0 {
			missing = append(missing, v.ID)
		} else if !slices.ContainsFunc(found, isSame) {
			different = append(different, v.ID)
		}
	}
	slices.Sort(missing)
	slices.Sort(different)
	return slices.Compact(missing), slices.Compact(different)
}

// RecoverSchemas returns the records that add the planned topics' missing schemas, or all, to a cluster's.
// A copy beside the original must not change what the original's producers may register.
func (p *Plan) RecoverSchemas(old, current *registry.State, all bool) []registry.Record {
	inPoint := map[string]bool{}
	for _, t := range p.Point.Topics {
		inPoint[t.Name] = true
	}
	isWanted := func(v *registry.Version) bool {
		topic, found := policy.FindSubjectTopic(v.Subject.Name, func(name string) bool { return inPoint[name] })
		return all || found && slices.ContainsFunc(p.Topics, func(t Topic) bool { return t.Source.Name == topic })
	}
	return current.Recover(old, isWanted, p.IsBeside())
}
