package mirror

import (
	"context"
	"fmt"
	"slices"

	"weir/internal/metadata/mirror"
	"weir/internal/mirror/cutover"
	"weir/internal/mirror/survey"
)

// confirmFailover asks if the topics lack more than the loss of the source explains.
func (s *session) confirmFailover(ctx context.Context, link *mirror.Link, topics []survey.Topic) error {
	if s.o.Action != Failover {
		return nil
	}
	surprises := s.listSurprises(link, topics)
	if len(surprises) == 0 {
		return nil
	}
	s.Warnf("this cluster may lack more than the source's last records:")
	s.warnOfFirst(surprises)
	return s.Confirm(ctx, "fail over")
}

// listSurprises leaves out the topics whose failover has begun, so that an interrupted one can be finished.
func (s *session) listSurprises(link *mirror.Link, topics []survey.Topic) []string {
	topics = slices.DeleteFunc(slices.Clone(topics), func(t survey.Topic) bool {
		return t.Mirror.State == mirror.Stopping || t.Mirror.State.HasCuts()
	})
	if len(topics) == 0 {
		return nil
	}
	status := s.view.Links[link.Name]
	lines := slices.Concat(s.leftOut(status), cutover.Preview(topics, status).ListMissingHeads())
	if link.Err != nil {
		lines = append(lines, fmt.Sprintf("the stored link is invalid: %v", link.Err))
	}
	for _, problem := range []mirror.Problem{
		status.Problem, status.Configs.Problem, status.Groups.Problem, status.ACLs.Problem,
	} {
		if isSurprise(problem) {
			lines = append(lines, survey.Explain(problem))
		}
	}
	for _, t := range topics {
		if link.Paused || t.Mirror.State == mirror.Paused {
			lines = append(lines, fmt.Sprintf("%s: it is paused", t))
		}
		for _, p := range t.Partitions {
			if problem, _ := p.Problem(); isSurprise(problem) {
				lines = append(lines, fmt.Sprintf("%s-%d: %s", t, p.ID, p.Trouble()))
			}
		}
	}
	return lines
}

func isSurprise(p mirror.Problem) bool { return p.Cause != "" && p.Cause != mirror.Unreachable }
