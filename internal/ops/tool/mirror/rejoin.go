package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/internal/addon/mirror/cutover"
	"weir/internal/addon/mirror/survey"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/cli"
)

// rejoin undoes a failover. It is not a case of reverse, because nothing that is stored shows where the clients are: swapping the
// two addresses would then truncate the wrong cluster.
func (s *session) rejoin(ctx context.Context) error {
	old, topics, _, err := s.selectTopics()
	if err != nil {
		return err
	}
	source, err := s.readRemote(ctx, *cmp.Or(s.o.Source, &old.Bootstrap))
	if err != nil {
		return withHint(err, "the command reads the source itself, with --source-bootstrap-server and --source-command-config, "+
			"and needs DESCRIBE_CONFIGS on that cluster")
	}
	if source.ClusterID != old.SourceClusterID {
		return fmt.Errorf("the other cluster has the id %q, and the source of link %s has %q", source.ClusterID, old.Name, old.SourceClusterID)
	}
	// The clients of a promoted topic have moved here, so a pattern that happens to match it is not enough.
	named, selected := strings.Split(Alternatives(*s.o.Topics), "|"), len(topics)
	topics = slices.DeleteFunc(topics, func(t survey.Topic) bool { return t.Mirror.How == mirror.Promote && !slices.Contains(named, t.Name) })
	plan := cutover.PlanRejoin(topics, source)
	if len(plan) == 0 {
		return withHint(errors.New("no topic has failed over from this source"), "promoted topics rejoin only if --topics names them in full")
	}
	if n := selected - len(plan); n > 0 {
		s.Reportf("Left out: %s, promoted or copied from another cluster.", cli.Count(n, "topic"))
	}
	if err := s.checkSchemasRejoin(old, plan); err != nil {
		return err
	}
	link := old.Next()
	link.Closed, link.Paused, link.Source = false, false, mirror.Source{}
	return s.truncateAndMirror(ctx, link, plan)
}
