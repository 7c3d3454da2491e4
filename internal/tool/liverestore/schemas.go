package liverestore

import (
	"context"
	"errors"
	"slices"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/admin/reader"
	"weir/internal/cli"
	"weir/internal/registry"
	"weir/internal/tool/internal/backupcli"
)

// addSchemas brings the registry's topic along if the cluster has none.
func (s *session) addSchemas(targets []target) []target {
	t := target{Name: registry.Topic, Source: findTopic(s.point, registry.Topic)}
	if t.Source == nil || slices.Contains(s.o.Exclude, t.Name) || slices.Contains(s.o.Exclude, t.Source.ID.String()) {
		return targets
	}
	isPlanned := slices.ContainsFunc(targets, func(other target) bool { return other.Source == t.Source })
	own := s.findCopy(t)
	if !isPlanned && (s.view.Topic(t.Name) == nil || (own != nil && own.Mirror.Link == s.link)) {
		return append(targets, t)
	}
	return targets
}

// previewSchemas only warns, because the restored records may use none of the schemas.
func (s *session) previewSchemas(ctx context.Context) {
	source := findTopic(s.point, registry.Topic)
	if source == nil {
		return
	}
	if slices.ContainsFunc(s.plan.Topics, target.IsRegistry) {
		s.Printf("The schemas in %s are restored. New ones skip the ids that may have been used after the point.\n",
			registry.Topic)
		return
	}
	old, oldErr := backupcli.ReadSchemas(ctx, s.repository, source)
	current, currentErr := s.readClusterSchemas(ctx)
	if err := errors.Join(oldErr, currentErr); err != nil {
		s.Printf("Warning: it is not known whether this cluster has the point's schemas: %v\n", err)
		return
	}
	missing, different := compareSchemas(old, current)
	if len(missing) > 0 {
		s.Printf("Warning: this cluster lacks the point's schemas with the ids %s. "+
			"Records that use them cannot be decoded.\n", cli.Some(missing))
	}
	if len(different) > 0 {
		s.Printf("Warning: this cluster has other schemas than the point under the ids %s. "+
			"Records that use them would be decoded wrongly.\n", cli.Some(different))
	}
}

// compareSchemas returns the ids of old that current lacks, and those that mean something else there.
func compareSchemas(old, current *registry.State) (missing, different []int32) {
	for v := range old.WithPrefix(registry.Subject{Name: registry.AnyContext}) {
		found := slices.Collect(current.WithID(v.Subject.Context, v.ID))
		isSame := func(other *registry.Version) bool {
			return other.Text == v.Text && other.Format() == v.Format() && slices.Equal(other.References, v.References)
		}
		if len(found) == 0 {
			missing = append(missing, v.ID)
		} else if !slices.ContainsFunc(found, isSame) {
			different = append(different, v.ID)
		}
	}
	slices.Sort(missing)
	slices.Sort(different)
	return slices.Compact(missing), slices.Compact(different)
}

func (s *session) readClusterSchemas(ctx context.Context) (*registry.State, error) {
	state := new(registry.State)
	if s.view.Topic(registry.Topic) == nil {
		return state, nil
	}
	topic, err := admin.DescribeTopic(ctx, s.client, registry.Topic)
	if err != nil {
		return nil, err
	}
	stream := reader.NewStream(s.client, []admin.Topic{topic}, reader.Range{Timeout: readTimeout, Notify: s.Errorf})
	stream.Add(client.Partition{Topic: registry.Topic}, reader.NoOffset)
	for more := true; more && err == nil; {
		more, err = stream.Step(ctx, func(r *reader.Record) bool {
			state = backupcli.ApplySchema(state, r.Record)
			return true
		})
	}
	return state, errors.Join(err, stream.Err())
}
