package restoreplan

import (
	"errors"
	"fmt"
	"slices"

	"weir/internal/addon/backup"
)

// UnknownTopicError means that a point has no topic with some name or id.
type UnknownTopicError struct {
	Point int64
	Name  string
}

func (e *UnknownTopicError) Error() string {
	return fmt.Sprintf("point %d has no topic %.300q", e.Point, e.Name)
}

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
			return nil, &UnknownTopicError{Point: p.Number, Name: name}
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
