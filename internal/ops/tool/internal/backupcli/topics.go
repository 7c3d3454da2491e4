package backupcli

import (
	"errors"
	"fmt"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// SelectTopics returns the topics that --topic and --exclude choose, or an error that suggests a name.
func SelectTopics(p *backup.Point, include, exclude []string) ([]*backup.Topic, error) {
	topics, err := restoreplan.SelectTopics(p, include, exclude)
	if unknown, ok := errors.AsType[*restoreplan.UnknownTopicError](err); ok {
		return nil, &cli.Failure{
			Text: err.Error() + SuggestTopic(p, unknown.Name), Code: 1,
			Hint: AdviseListing(p) + ", and --at chooses an earlier point",
		}
	}
	if err != nil {
		return nil, cli.Failf("%v", err)
	}
	return topics, nil
}

// SuggestTopic proposes a correction for a name that a point lacks, or returns "".
func SuggestTopic(p *backup.Point, name string) string {
	var known []string
	for _, t := range p.Topics {
		known = append(known, t.Name)
	}
	return short.Suggest(name, known)
}

// AdviseListing says how to see a point's topics.
func AdviseListing(p *backup.Point) string {
	return fmt.Sprintf("weir backup list --from URL --point %d shows the topics", p.Number)
}
