package link

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/plan"
	"weir/internal/addon/mirror/source"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// partitionsPerRequest keeps a CreateTopics of several topics far below the controller's limit.
const partitionsPerRequest = 2000

// newClient returns a client of a link's source, which connects when it is first used.
func (o *Options) newClient(l *mirror.Link) (*source.Client, error) {
	dial, err := o.Dial(l.Source)
	if err != nil {
		return nil, err
	}
	return source.New(source.Options{
		Bootstrap: l.Source.Bootstrap(), Dial: dial, ClusterID: l.SourceClusterID, OwnClusterID: o.ClusterID, Timeout: o.Timeout, Clock: o.Clock,
	}), nil
}

// readTopics compares the source's topics with the round's image. It asks for all topics, which never creates one.
func (r *runner) readTopics(ctx context.Context, x *round) error {
	if x.link.Err != nil {
		return fmt.Errorf("%w: %w", source.ErrSettings, x.link.Err)
	}
	if r.client == nil {
		var err error
		if r.client, err = r.o.newClient(x.link); err != nil {
			return err
		}
	}
	meta, err := r.client.Metadata(ctx, nil)
	if err != nil {
		return sourceError{err}
	}
	if id := x.link.SourceClusterID; id != "" && id != r.client.ClusterID() { // another broker has stored the id first
		r.client.Close()
		r.client = nil
		return source.ErrOtherCluster
	}
	r.next.contact, r.next.SourceClusterID = r.o.Clock.Now(), r.client.ClusterID()
	x.topics = plan.CompareTopics(x.img, x.link, meta.Topics)
	r.groups.offsetsOffline = hasOfflineOffsets(meta)
	return r.checkSchemasDenied(ctx, x, meta.Topics)
}

func (r *runner) copyTopics(ctx context.Context, x *round) error {
	s, p := &r.next, &x.topics
	s.Matched, s.Topics.Count, s.Conflicts = p.Matched, len(p.Copying), sanitize(p.Conflicts)
	r.reportConflicts(s.Conflicts)
	var failed failures
	failed.add(r.createTopics(ctx, x))
	failed.add(r.growTopics(ctx, x))
	for _, name := range p.Absent {
		failed.addFor("promote topic", name, errAbsent)
	}
	if len(p.Absent) > 0 {
		r.client.Rotate() // the broker may be out of date
	}
	return failed.err()
}

// createTopics creates each topic together with its configs, so that no default of this cluster ever applies to its records.
func (r *runner) createTopics(ctx context.Context, x *round) error {
	var failed failures
	var denied []string
	for topics := range slices.Chunk(x.topics.Create, topicsPerRequest) {
		var names []string
		for _, t := range topics {
			names = append(names, *t.Topic)
		}
		configs, err := r.readConfigs(ctx, names)
		if err != nil {
			return err
		}
		var rows []kmsg.CreateTopicsRequestTopic
		partitions := 0
		for _, t := range topics {
			p, err := configs.compare(*t.Topic, nil)
			if isDenied(err) {
				denied = append(denied, *t.Topic)
			}
			if failed.addFor("read the configs of topic", *t.Topic, err); err != nil {
				continue
			}
			if partitions += len(t.Partitions); partitions > partitionsPerRequest {
				r.sendCreate(ctx, rows, &failed)
				rows, partitions = nil, len(t.Partitions)
			}
			rows = append(rows, r.newTopic(x, t, p.Edits, configs))
		}
		r.sendCreate(ctx, rows, &failed)
	}
	r.next.deniedNew = sanitize(denied)
	return failed.err()
}

func (r *runner) newTopic(
	x *round, t *kmsg.MetadataResponseTopic, configs []mirror.Edit, source sourceConfigs,
) kmsg.CreateTopicsRequestTopic {
	row := kmsg.CreateTopicsRequestTopic{
		Topic: *t.Topic, NumPartitions: int32(len(t.Partitions)), ReplicationFactor: plan.ReplicationFactor(x.img, r.o.ReplicationFactor, t),
	}
	local := x.img.Configs(image.ResourceBroker, "")[plan.KeyMinISR]
	entries := source.topics[row.Topic].Configs
	minimum := plan.MinISR(local, row.ReplicationFactor, x.img.NumBrokers(), t, entries, source.version)
	configs = append(configs, minimum...)
	create := mirror.CreateValue(r.name, t.TopicID)
	for _, e := range append(configs, mirror.Edit{Key: mirror.CreateKey, Value: &create}) {
		row.Configs = append(row.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: e.Key, Value: e.Value})
	}
	return row
}

func (r *runner) sendCreate(ctx context.Context, rows []kmsg.CreateTopicsRequestTopic, failed *failures) {
	if len(rows) == 0 {
		return
	}
	req := &kmsg.CreateTopicsRequest{Topics: rows, TimeoutMillis: int32(r.o.Timeout.Milliseconds())}
	res, err := callLocal[*kmsg.CreateTopicsResponse](ctx, r, r.o.Controller, req)
	if failed.add(err); err != nil {
		return
	}
	for _, t := range res.Topics {
		switch err := errorOf(t.ErrorCode, t.ErrorMessage); {
		case err == nil:
			r.o.Logger.Info("created a mirror topic", "link", r.name, "topic", t.Topic, "partitions", t.NumPartitions)
		case errors.Is(err, kerr.TopicAlreadyExists): // the next image shows whose it is
			failed.add(errAgain)
		default:
			failed.addFor("create topic", t.Topic, err)
		}
	}
}

func (r *runner) growTopics(ctx context.Context, x *round) error {
	var short []plan.Mirror
	for _, m := range x.topics.Copying {
		if m.LacksPartitions() {
			short, x.unfinished = append(short, m), true
		}
	}
	short, err := r.keepUnchanged(ctx, short)
	if err != nil {
		return err
	}
	var failed failures
	for _, m := range short {
		err := r.editState(ctx, []mirror.Edit{mirror.Grow(m.Topic.ID, int32(len(m.Source.Partitions)))})
		failed.addFor("add partitions to topic", m.Topic.Name, err)
	}
	return failed.err()
}
