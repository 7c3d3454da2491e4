package short

import (
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

// Objects returns a table as a value for a cell of another.
func Objects(t cli.Table) []map[string]any {
	objects := make([]map[string]any, len(t.Rows))
	for i, row := range t.Rows {
		objects[i] = map[string]any{}
		for c, value := range row {
			objects[i][t.Columns[c]] = value
		}
	}
	return objects
}

// Number returns a cell for a number that is negative if it is unknown.
func Number[T int32 | int64](n T) any {
	if n < 0 {
		return nil
	}
	return n
}

// List returns a cell that is an empty list, not null, without items.
func List[T any](items []T) []T { return append([]T{}, items...) }

// HealthName returns the word for the state of a partition.
func HealthName(h admin.Health) string {
	return [...]string{
		admin.Healthy: "healthy", admin.Reassigning: "reassigning", admin.UnderReplicated: "under-replicated",
		admin.BelowMinISR: "below-min-isr", admin.LeaderSilent: "leader-silent", admin.Leaderless: "offline",
	}[h]
}
