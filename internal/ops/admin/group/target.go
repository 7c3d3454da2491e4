package group

import (
	"context"
	"fmt"
	"time"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// Target says where the offsets of a group go. All it needs has been read and checked when it is made.
type Target struct {
	name string
	n    int64 // an offset, a time in milliseconds, or a distance
	plan Plan
	// What a person should know: partitions without records of that time, and offsets that there are not.
	Moved, Clamped []string
	// FromStart says that --shift-by counts from the beginning where nothing is committed; otherwise that is an error.
	FromStart bool
	// Shared says that the group is a share group, whose current offsets are its start offsets.
	Shared bool
}

// NewTarget returns the target of a flag other than from-file, such as to-offset. n is its offset, distance or time in milliseconds.
func NewTarget(name string, n int64) *Target { return &Target{name: name, n: n} }

// NewFileTarget returns the target from-file.
func NewFileTarget(plan Plan) *Target { return &Target{name: "from-file", plan: plan} }

// Time returns the time of the target to-datetime, and whether it is that one.
func (t *Target) Time() (time.Time, bool) { return time.UnixMilli(t.n), t.name == "to-datetime" }

// FromFile says that a file names the partitions.
func (t *Target) FromFile() bool { return t.plan != nil }

// Resolve finds the new offsets for partitions of a group; from a file, those of the partitions that it names.
func (t *Target) Resolve(ctx context.Context, c *client.Client, group string, ps []client.Partition) (Offsets, error) {
	if t.FromFile() {
		return t.bounded(ctx, c, t.plan[group], Sorted(t.plan[group]))
	}
	switch t.name {
	case "to-earliest":
		return Known(ctx, c, ps, Earliest)
	case "to-latest":
		return Known(ctx, c, ps, Latest)
	case "to-datetime", "by-duration":
		return t.since(ctx, c, ps)
	case "to-offset":
		wanted := Offsets{}
		for _, p := range ps {
			wanted[p] = t.n
		}
		return t.bounded(ctx, c, wanted, ps)
	}
	current, err := t.current(ctx, c, group)
	if err != nil {
		return nil, err
	}
	wanted := Offsets{}
	var without []client.Partition
	for _, p := range ps {
		if at, ok := current[p]; ok {
			wanted[p] = at + t.n // n is 0 for to-current
		} else if without = append(without, p); t.name == "shift-by" && !t.FromStart {
			return nil, cli.Misusef("Cannot shift offset for partition %s since there is no current committed offset", p)
		}
	}
	from := int64(Latest)
	if t.name == "shift-by" {
		from = Earliest
	}
	there, err := Known(ctx, c, without, from)
	if err != nil {
		return nil, err
	}
	for p, at := range there {
		wanted[p] = at + t.n
	}
	return t.bounded(ctx, c, wanted, ps)
}

// ResolveEach is Resolve for several groups, whose partitions scope returns.
func (t *Target) ResolveEach(
	ctx context.Context, c *client.Client, ids []string, scope func(id string) []client.Partition,
) (Plan, error) {
	type resolved struct {
		Target
		offsets Offsets
	}
	all, err := admin.CallEach(ids, func(id string) (r resolved, err error) {
		r.Target = *t
		r.Moved, r.Clamped = nil, nil
		r.offsets, err = r.Resolve(ctx, c, id, scope(id))
		return r, err
	})
	plan := Plan{}
	for i, r := range all {
		plan[ids[i]] = r.offsets
		t.Moved, t.Clamped = append(t.Moved, r.Moved...), append(t.Clamped, r.Clamped...)
	}
	return plan, err
}

// current returns the offsets from which a group reads, for the partitions that have one.
func (t *Target) current(ctx context.Context, c *client.Client, group string) (Offsets, error) {
	out := Offsets{}
	if t.Shared {
		starts, err := ShareOffsets(ctx, c, group)
		for p, at := range starts {
			if at.StartOffset >= 0 {
				out[p] = at.StartOffset
			}
		}
		return out, err
	}
	committed, err := Committed(ctx, c, group)
	for p, at := range committed {
		out[p] = at.Offset
	}
	return out, err
}

// since are the first offsets of a time or later. Where there is no such record, it is the end.
func (t *Target) since(ctx context.Context, c *client.Client, ps []client.Partition) (Offsets, error) {
	out, err := Known(ctx, c, ps, t.n)
	if err != nil {
		return nil, err
	}
	var without []client.Partition
	for _, p := range InOrder(ps) {
		if out[p] < 0 {
			without = append(without, p)
			t.Moved = append(t.Moved, fmt.Sprintf("Warn: Partition %d from topic %s is empty. Falling back to latest known offset.", p.Partition, p.Topic))
		}
	}
	ends, err := Known(ctx, c, without, Latest)
	for p, end := range ends {
		out[p] = end
	}
	return out, err
}

// bounded moves offsets that are not there to the nearest that is.
func (t *Target) bounded(ctx context.Context, c *client.Client, wanted Offsets, ps []client.Partition) (Offsets, error) {
	first, err := Known(ctx, c, ps, Earliest)
	if err != nil {
		return nil, err
	}
	end, err := Known(ctx, c, ps, Latest)
	if err != nil {
		return nil, err
	}
	out := Offsets{}
	for _, p := range InOrder(ps) {
		out[p] = min(max(wanted[p], first[p]), end[p])
		switch {
		case wanted[p] > out[p]:
			t.Clamped = append(t.Clamped, fmt.Sprintf("New offset (%d) is higher than latest offset. Value will be set to %d", wanted[p], out[p]))
		case wanted[p] < out[p]:
			t.Clamped = append(t.Clamped, fmt.Sprintf("New offset (%d) is lower than earliest offset. Value will be set to %d", wanted[p], out[p]))
		}
	}
	return out, nil
}

// Plan says for groups where their offsets are to go.
type Plan map[string]Offsets
