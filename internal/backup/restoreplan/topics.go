package restoreplan

import (
	"errors"
	"fmt"
	"slices"

	"weir/internal/backup"
)

// SelectTopics returns the topics that --topic and --exclude choose by name or id, in the order of the point.
func SelectTopics(p *backup.Point, include, exclude []string) ([]*backup.Topic, error) {
	var chosen []*backup.Topic
	known := make(map[string]bool)
	for i := range p.Topics {
		t := &p.Topics[i]
		known[t.Name] = true
		known[t.ID.String()] = true
		if (len(include) == 0 || isNamed(t, include)) && !isNamed(t, exclude) {
			chosen = append(chosen, t)
		}
	}
	for _, name := range slices.Concat(include, exclude) {
		if !known[name] {
			return nil, fmt.Errorf("point %d has no topic %.300q; weir backup list --from URL --point %d "+
				"shows its topics, and --at chooses an earlier point", p.Number, name, p.Number)
		}
	}
	if len(chosen) == 0 && len(exclude) > 0 {
		return nil, errors.New("--exclude leaves no topic to restore")
	}
	return chosen, nil
}

func isNamed(t *backup.Topic, names []string) bool {
	return slices.Contains(names, t.Name) || slices.Contains(names, t.ID.String())
}
