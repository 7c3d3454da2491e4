package groups

import (
	"cmp"
	"slices"

	g "maragu.dev/gomponents"

	"weir/internal/ops/admin/group"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// Summary is a group as the pages of other areas show it.
type Summary struct{ Link, Lag g.Node }

// Summarize returns those of the groups that exist and whose offsets the viewer may read, by id.
// With an error, some may be missing.
func Summarize(r *web.Request, ids []string) (map[string]Summary, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	l, err := listGroups(r)
	if err != nil {
		return nil, err
	}
	var wanted []group.Listed
	for _, listed := range l.groups {
		if slices.Contains(ids, listed.ID) {
			wanted = append(wanted, listed)
		}
	}
	all, err := surveyGroups(r, wanted)
	summaries := map[string]Summary{}
	for id, s := range all {
		if s.OffsetsErr == nil {
			summaries[id] = Summary{Link: ui.NameLink(link(groupPath, id), id), Lag: lagCell(s)}
		} else if !web.IsDenied(s.OffsetsErr) {
			err = s.OffsetsErr
		}
	}
	return summaries, cmp.Or(err, l.incomplete)
}
