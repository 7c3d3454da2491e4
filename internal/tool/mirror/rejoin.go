package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"weir/internal/metadata/mirror"
	"weir/internal/mirror/cutover"
	"weir/internal/tool/internal/short"
)

// rejoin undoes a failover. It is not a case of reverse, because nothing that is stored shows where the clients are: swapping the
// two addresses would then truncate the wrong cluster.
func (s *session) rejoin(ctx context.Context) error {
	old, topics, selects, err := s.selectTopics()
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
	plan := cutover.PlanRejoin(s.view, source, old.Name, selects)
	if len(plan) == 0 {
		return withHint(errors.New("no topic has failed over from this source"), "promoted topics rejoin only if --topics selects them")
	}
	if n := len(topics) - len(plan); n > 0 {
		s.Reportf("Left out: %s, promoted or copied from another cluster.", short.Count(n, "topic"))
	}
	link := old.Next()
	link.Closed, link.Paused, link.Source = false, false, mirror.Source{}
	return s.truncateAndMirror(ctx, link, plan)
}
