package groupcli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// Delete deletes groups of a kind ("consumer"), and tells which went and which did not. Some may be known not to be
// deletable: they are not asked for.
func Delete(ctx context.Context, e *cli.Env, c *client.Client, f cli.Format, kind string, ids []string, not map[string]error) (gone []string, err error) {
	var kept []string
	table := cli.Table{Columns: []string{"group", "error"}}
	for _, id := range ids {
		if err := not[id]; err != nil {
			kept = append(kept, notDeleted(id, err))
			table.Add(id, err.Error())
		}
	}
	ids = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return not[id] != nil })
	if len(ids) > 0 {
		listing, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		existing, _ := group.ListAvailable(listing, c) // it matters only after a lost response, so a partial list will do
		refused, err := group.DeleteEach(ctx, c, ids, existing)
		if err != nil {
			return nil, err
		}
		for _, id := range ids {
			if err := refused[id]; err != nil {
				kept = append(kept, notDeleted(id, err))
				table.Add(id, err.Error())
			} else {
				gone = append(gone, id)
				table.Add(id, nil)
			}
		}
	}
	if kept != nil {
		e.MarkFailed()
	}
	if f != "" {
		return gone, e.Show(f, table)
	}
	names := Quoted(gone)
	if kept == nil {
		e.Printf("Deletion of requested %s groups (%s) was successful.\n", kind, names)
		return gone, nil
	}
	e.Problemf("\nError: Deletion of some %s groups failed:\n%s\n", kind, escape.Join(kept))
	if gone != nil {
		if kind == "streams" { // that tool alone ends the sentence
			names += "."
		}
		e.Printf("\nThese %s groups were deleted successfully: %s\n", kind, names)
	}
	return gone, nil
}

func notDeleted(id string, why error) string {
	return fmt.Sprintf("* Group '%s' could not be deleted due to: %v", id, why)
}

// Quoted lists groups as messages do, in sorted order: 'a', 'b'.
func Quoted(ids []string) string {
	if len(ids) == 0 {
		return ""
	}
	return "'" + strings.Join(slices.Sorted(slices.Values(ids)), "', '") + "'"
}
