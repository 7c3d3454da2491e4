package survey

import (
	"fmt"
	"slices"
	"strings"

	"weir/internal/node/metadata/mirror"
)

// Problems returns, as clauses, what keeps a link from copying all that it selects. Those of single partitions are left out.
func (v *View) Problems(link *mirror.Link) (problems []string) {
	add := func(applies bool, format string, args ...any) {
		if applies {
			problems = append(problems, fmt.Sprintf(format, args...))
		}
	}
	if link.Closed && !slices.ContainsFunc(v.Mirrors(link.Name), func(t Topic) bool { return !t.Mirror.Writable() }) {
		return nil // it has no work left
	}
	status, reported := v.Links[link.Name]
	add(link.Err != nil, "the stored link is invalid: %v", link.Err)
	add(len(v.Unable()) > 0, "some brokers cannot mirror: %s", firstFew(v.Unable()))
	add(!reported && link.Err == nil, "no broker has reported on the link")
	add(status.Problem.Cause != "", "%s", Explain(status.Problem))
	for i, p := range []mirror.Progress{status.Topics, status.Configs, status.Groups, status.ACLs} {
		what := [...]string{"topics", "configs", "group offsets", "ACLs"}[i]
		add(p.Problem.Cause != "" && status.Problem.Cause == "", "%s are not all copied: %s", what, p.Problem.Message)
	}
	add(len(status.Conflicts) > 0, "topics that exist here already are not mirrored: %s", firstFew(status.Conflicts))
	add(len(status.Denied) > 0, "the link needs READ, DESCRIBE and DESCRIBE_CONFIGS on these topics of the source: %s", firstFew(status.Denied))
	return problems
}

// Omissions returns, as clauses, what a link leaves out by design.
func Omissions(status mirror.LinkStatus) (clauses []string) {
	if len(status.ActiveGroups) > 0 {
		clauses = append(clauses, "groups that are used here keep their own offsets: "+firstFew(status.ActiveGroups))
	}
	if len(status.ShareGroups) > 0 {
		clauses = append(clauses, "the positions of share groups are not copied: "+firstFew(status.ShareGroups))
	}
	if len(status.Skipped) > 0 {
		clauses = append(clauses, "some groups, configs or ACLs are not copied: "+firstFew(status.Skipped))
	}
	return clauses
}

// Explain returns a problem with the source as a clause.
func Explain(p mirror.Problem) string {
	lead, known := map[mirror.Cause]string{
		mirror.Unreachable: "the brokers cannot reach the source",
		mirror.Denied:      "the link lacks rights on the source",
	}[p.Cause]
	if !known {
		return p.Message
	}
	return lead + ": " + p.Message
}

// Trouble returns why a partition is not copied now, or "".
func (p Partition) Trouble() string {
	switch problem, stopped := p.Problem(); {
	case p.Err != nil:
		return p.Err.Error()
	case stopped:
		return fmt.Sprintf("stopped (%s): %s", problem.Cause, problem.Message)
	default:
		return Explain(problem)
	}
}

// DescribeMissingHead returns a clause if the source has older records than the mirror, or else "". They were deleted here
// during a rehearsal, or by the retention of an older release.
func (p Partition) DescribeMissingHead() string {
	s := p.Status
	if s == nil || s.SourceStart < 0 || s.Start <= s.SourceStart {
		return ""
	}
	return fmt.Sprintf("offsets %d to %d are deleted here, but not on the source", s.SourceStart, s.Start-1)
}

func firstFew[T any](all []T) string {
	const shown = 10
	var names []string
	for _, x := range all[:min(shown, len(all))] {
		names = append(names, fmt.Sprint(x))
	}
	if len(all) > shown {
		names = append(names, "and more")
	}
	return strings.Join(names, ", ")
}
