package restoreplan

import (
	"context"
	"errors"

	"weir/internal/addon/registry"
)

// SchemaLog is the registry's topic in a running cluster. Its methods have their own timeouts.
type SchemaLog interface {
	Read(ctx context.Context) ([]registry.Record, error)
	Append(ctx context.Context, r registry.Record) (offset int64, _ error)
}

var errOvertaken = errors.New("clients keep changing the registry")

// AddSchemas writes the records that decide returns for the log's state. It decides again if a client comes first.
func AddSchemas(ctx context.Context, log SchemaLog, decide func(*registry.State) []registry.Record) error {
	const maxAttempts = 20
	for range maxAttempts {
		if err := tryAddSchemas(ctx, log, decide); !errors.Is(err, errOvertaken) {
			return err
		}
	}
	return errOvertaken
}

// tryAddSchemas writes each version twice. Its claim counts only if nothing was written since the decision, and then
// keeps registrations away from its number and id. The plain record is for registries that cannot read a claim.
func tryAddSchemas(ctx context.Context, log SchemaLog, decide func(*registry.State) []registry.Record) error {
	stored, err := log.Read(ctx)
	if err != nil {
		return err
	}
	var next int64
	if len(stored) > 0 {
		next = stored[len(stored)-1].Offset + 1
	}
	for _, r := range decide(ApplyRecords(new(registry.State), stored...)) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		ctx := context.WithoutCancel(ctx) // an interruption waits for both records
		claimed, err := log.Append(ctx, r.ValidOnlyAt(next))
		if err != nil {
			return err
		}
		if claimed != next {
			return errOvertaken
		}
		r.Offset, err = log.Append(ctx, r)
		if err != nil {
			return err
		}
		if r.Offset != claimed+1 {
			return yieldToRival(ctx, log, r, claimed)
		}
		next = r.Offset + 1
	}
	return nil
}

// yieldToRival repeats a client's change of a version that came between its claim and its plain record.
func yieldToRival(ctx context.Context, log SchemaLog, own registry.Record, claimed int64) error {
	stored, err := log.Read(ctx)
	if err != nil {
		return err
	}
	var last registry.Record
	for _, r := range stored {
		if r.Offset != own.Offset && string(r.Key) == string(own.Key) {
			last = r
		}
	}
	if claimed < last.Offset && last.Offset < own.Offset {
		if _, err := log.Append(ctx, last); err != nil {
			return err
		}
	}
	return errOvertaken
}
