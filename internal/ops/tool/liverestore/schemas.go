package liverestore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/addon/registry"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/cli"
)

func (s *session) isExcluded(t *backup.Topic) bool {
	return slices.Contains(s.o.Exclude, t.Name) || slices.Contains(s.o.Exclude, t.ID.String())
}

// hasRegistry reports whether the cluster has a topic to which schemas can be added.
func (s *session) hasRegistry() bool {
	t := s.view.Topic(registry.Topic)
	return t != nil && t.Mirror.Writable()
}

// planRegistry brings the registry's topic along if the cluster has none. Otherwise addSchemas takes its place.
func (s *session) planRegistry(targets []target) []target {
	t := target{Name: registry.Topic, Source: findTopic(s.point, registry.Topic)}
	if t.Source == nil || s.isExcluded(t.Source) {
		return targets
	}
	isPlanned := slices.ContainsFunc(targets, func(other target) bool { return other.Source == t.Source })
	own := s.findCopy(t)
	isCopied := s.view.Topic(t.Name) == nil || (own != nil && own.Mirror.Link == s.link)
	switch {
	case isCopied && !isPlanned:
		return append(targets, t)
	case !isCopied && s.hasRegistry() && !s.o.isWhole():
		return slices.DeleteFunc(targets, target.IsRegistry)
	}
	return targets
}

// previewSchemas says which schemas return, and sets oldSchemas if addSchemas has work.
func (s *session) previewSchemas(ctx context.Context) error {
	source := findTopic(s.point, registry.Topic)
	if source == nil {
		return nil
	}
	if slices.ContainsFunc(s.plan.Topics, target.IsRegistry) && !s.hasRegistry() {
		s.Printf("The schemas in %s are restored. New ones skip the ids that may have been used after the point.\n",
			registry.Topic)
		return nil
	}
	old, oldErr := s.past.ReadSchemas(ctx, source)
	stored, storedErr := s.readRegistry(ctx)
	if err := errors.Join(oldErr, storedErr); err != nil {
		return err
	}
	before := restoreplan.ApplyRecords(new(registry.State), stored...)
	after := before
	if s.hasRegistry() && !s.isExcluded(source) {
		after = restoreplan.ApplyRecords(before, s.plan.RecoverSchemas(old, before, s.wantsAllSchemas)...)
	}
	if added, _ := restoreplan.CompareSchemas(after, before); len(added) > 0 {
		s.oldSchemas = old
		s.Printf("These schemas return under their ids: %s.\n", cli.Some(added))
	}
	missing, different := restoreplan.CompareSchemas(old, after)
	if len(missing) > 0 {
		s.Warnf("this cluster lacks the point's schemas with the ids %s. "+
			"Records that use them cannot be decoded.", cli.Some(missing))
	}
	if len(missing) > 0 && !s.wantsAllSchemas {
		s.Printf("A restore with --topic %s adds the missing schemas of all subjects.\n", registry.Topic)
	}
	if len(different) > 0 {
		s.Warnf("this cluster has other schemas than the point under the ids %s. "+
			"Records that use them would be decoded wrongly.", cli.Some(different))
	}
	return nil
}

func (s *session) reportSchemas(ctx context.Context) {
	if err := s.previewSchemas(ctx); err != nil { // the records may use none of them
		s.Warnf("it is not known whether this cluster has the point's schemas: %v", err)
	}
}

// restoreSchemas keeps a failure for the end, so that it does not hold up the records.
func (s *session) restoreSchemas(ctx context.Context) {
	if err := s.addSchemas(ctx); err != nil {
		s.refused = append(s.refused, fmt.Errorf("the schemas, which the same command tries again: %w", err))
	}
}

// completeSchemas is the whole restore if no topic has to be copied.
func (s *session) completeSchemas(ctx context.Context) error {
	s.Printf("The cluster keeps its %s, and gets the schemas of point %d that it lacks.\n",
		registry.Topic, s.point.Number)
	if err := s.previewSchemas(ctx); err != nil {
		return err
	}
	switch {
	case s.oldSchemas == nil:
		s.Println("That point has none to add; --at chooses an earlier one.")
	case !s.o.Execute:
		s.Println("This is a preview, and nothing was changed. Add --execute to restore.")
	default:
		if err := s.ConfirmIfWarned(ctx, "add the schemas"); err != nil {
			return err
		}
		return s.addSchemas(ctx)
	}
	return nil
}

// addSchemas writes to the registry's topic, because an import would keep its clients from registering meanwhile.
func (s *session) addSchemas(ctx context.Context) error {
	if s.oldSchemas == nil {
		return nil
	}
	return restoreplan.AddSchemas(ctx, schemaLog{s}, func(current *registry.State) []registry.Record {
		return s.plan.RecoverSchemas(s.oldSchemas, current, s.wantsAllSchemas)
	})
}

// schemaLog implements restoreplan.SchemaLog.
type schemaLog struct{ s *session }

func (l schemaLog) Read(ctx context.Context) ([]registry.Record, error) { return l.s.readRegistry(ctx) }

func (l schemaLog) Append(ctx context.Context, r registry.Record) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	sent := &kgo.Record{Topic: registry.Topic, Key: r.Key, Value: r.Value}
	err := l.s.client.ProduceSync(ctx, sent).FirstErr()
	return sent.Offset, err
}

func (s *session) readRegistry(ctx context.Context) (records []registry.Record, _ error) {
	if s.view.Topic(registry.Topic) == nil {
		return nil, nil
	}
	topic, err := admin.DescribeTopic(ctx, s.client, registry.Topic)
	if err != nil {
		return nil, err
	}
	stream := reader.NewStream(s.client, []admin.Topic{topic}, reader.Range{Timeout: readTimeout, Notify: s.Errorf})
	stream.Add(client.Partition{Topic: registry.Topic}, reader.NoOffset)
	for more := true; more && err == nil; {
		more, err = stream.Step(ctx, func(r *reader.Record) bool {
			records = append(records, restoreplan.CopyRecord(r.Record))
			return true
		})
	}
	return records, errors.Join(err, stream.Err())
}
