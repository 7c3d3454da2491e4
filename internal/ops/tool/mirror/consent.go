package mirror

import (
	"context"
	"fmt"
	"slices"
	"time"

	"weir/internal/addon/mirror/cutover"
	"weir/internal/addon/mirror/survey"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/cli"
)

// confirmFailover asks if the topics lack more than the loss of the source explains.
func (s *session) confirmFailover(ctx context.Context, link *mirror.Link, topics []survey.Topic) error {
	if s.o.Action != Failover {
		return nil
	}
	surprises := s.listSurprises(link, topics)
	backlog, age := measureBacklog(s.view, link.Name, topics)
	switch {
	case age >= recentContact:
		backlog = 0
	case backlog > 0 && !s.Yes:
		var err error
		backlog, err = awaitLiveBacklog(ctx, s.reader.Read, link.Name, topics)
		if err != nil {
			return err
		}
	}
	if len(surprises) > 0 {
		s.Warnf("this cluster may lack more than the source's last records:")
		s.warnOfFirst(surprises)
	}
	if backlog > 0 {
		s.warnOfBacklog(backlog)
	}
	if len(surprises) == 0 && backlog == 0 {
		return nil
	}
	return s.Confirm(ctx, "fail over")
}

func (s *session) warnOfBacklog(records int64) {
	s.Warnf("the source still responds, and a failover leaves at least %s behind there; --promote copies them first",
		cli.Count(records, "record"))
}

// measureBacklog returns how many records some topics are known to lack at a source that has not failed, and how long
// ago it responded, which is at most recentContact. It leaves out the topics whose failover has begun.
func measureBacklog(v *survey.View, link string, topics []survey.Topic) (records int64, age time.Duration) {
	age = recentContact
	noteContact := func(ms int64) {
		if ms >= 0 {
			age = min(age, time.Duration(ms)*time.Millisecond)
		}
	}
	if status, reported := v.Links[link]; reported && status.Problem.Cause == "" {
		noteContact(status.ContactAgeMs)
	}
	for _, t := range topics {
		if t.Mirror == nil || t.Mirror.State == mirror.Stopping || t.Mirror.State.HasCuts() {
			continue
		}
		for _, p := range t.Partitions {
			if problem, _ := p.Problem(); p.Status != nil && problem.Cause == "" {
				records += max(0, p.Lag())
				noteContact(p.Status.ContactAgeMs)
			}
		}
	}
	return records, age
}

// awaitLiveBacklog returns the backlog once the source has responded again, or 0 if it does not. An earlier response
// proves nothing, because the source may have been lost a moment ago.
func awaitLiveBacklog(
	ctx context.Context, read func(context.Context) (*survey.View, error), link string, topics []survey.Topic,
) (int64, error) {
	selected := map[uuid.UUID]bool{}
	for _, t := range topics {
		selected[t.ID] = true
	}
	for began := time.Now(); ctx.Err() == nil; clock.Sleep(ctx, clock.System{}, 5*pollInterval) {
		waited := time.Since(began)
		v, err := read(ctx)
		if err != nil {
			return 0, err
		}
		current := slices.DeleteFunc(v.Mirrors(link), func(t survey.Topic) bool { return !selected[t.ID] })
		switch records, age := measureBacklog(v, link, current); {
		case records == 0 || age >= recentContact:
			return 0, nil
		case age < waited.Truncate(time.Millisecond):
			return records, nil
		}
	}
	return 0, context.Cause(ctx)
}

// warnOfDrops leaves out the partitions whose truncation has begun, so that an interrupted one can be finished.
func (s *session) warnOfDrops(tails []tail) {
	var records int64
	for _, t := range tails {
		if !t.begun {
			records += max(0, t.end-t.cut)
		}
	}
	if records > 0 {
		s.Warnf("--%s drops %s that only this cluster has", s.o.Action, cli.Count(records, "record"))
	}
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
	lines := slices.Concat(s.leftOut(status), cutover.Preview(s.view, link.Name, topics).ListMissingHeads())
	if cause := explainMissingSchemas(status); cause != "" {
		lines = append(lines, cause)
	}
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
	if t := s.findSchemasLeft(link, topics); t != nil {
		topics = append(topics, *t)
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
