package link

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/plan"
	"weir/internal/addon/mirror/source"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// sourceConfigs is the source's response to DescribeConfigs, by topic.
type sourceConfigs struct {
	version int16
	topics  map[string]*kmsg.DescribeConfigsResponseResource
}

func (r *runner) readConfigs(ctx context.Context, topics []string) (sourceConfigs, error) {
	req, names := kmsg.NewPtrDescribeConfigsRequest(), plan.ConfigNames()
	for _, t := range topics {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t, ConfigNames: names,
		})
	}
	res, err := callSource[*kmsg.DescribeConfigsResponse](ctx, r, source.AnyBroker, req)
	if err != nil {
		return sourceConfigs{}, err
	}
	out := sourceConfigs{res.Version, map[string]*kmsg.DescribeConfigsResponseResource{}}
	for i, row := range res.Resources {
		out.topics[row.ResourceName] = &res.Resources[i]
	}
	return out, nil
}

func (c sourceConfigs) compare(topic string, current map[string]string) (plan.Configs, error) {
	row := c.topics[topic]
	switch {
	case row == nil:
		return plan.Configs{}, errors.New("the source's response leaves the topic out")
	case row.ErrorCode == kerr.UnknownTopicOrPartition.Code:
		return plan.Configs{}, errAgain
	case row.ErrorCode != 0:
		return plan.Configs{}, sourceError{errorOf(row.ErrorCode, row.ErrorMessage)}
	}
	return plan.CompareConfigs(current, row.Configs, c.version)
}

func (r *runner) copyConfigs(ctx context.Context, x *round) error {
	var failed failures
	var denied, skipped []string
	pending := map[uuid.UUID]pendingEdits{}
	defer func() { r.pending = pending }()
	for mirrors := range slices.Chunk(x.topics.Copying, topicsPerRequest) {
		configs, err := r.readConfigs(ctx, namesOf(mirrors))
		if err != nil {
			return err
		}
		var changed []plan.Mirror
		edits := map[string][]mirror.Edit{}
		for _, m := range mirrors {
			name := m.Topic.Name
			p, err := configs.compare(name, x.img.Configs(image.ResourceTopic, name))
			if failed.addFor("read the configs of topic", name, err); isDenied(err) {
				denied = append(denied, name)
			}
			for _, text := range p.Skipped {
				skipped = append(skipped, "topic "+name+": "+text)
			}
			if len(p.Edits) > 0 {
				changed, edits[name] = append(changed, m), p.Edits
			}
		}
		changed, err = r.keepVerified(ctx, changed, edits, pending)
		failed.add(err)
		failed.add(r.alterTopics(ctx, x, changed, edits))
	}
	r.next.Configs.Count, r.next.deniedMirrors, r.next.skippedConfigs = len(x.topics.Copying), sanitize(denied), sanitize(skipped)
	return failed.err()
}

// pendingEdits are changes of a topic's configs that wait for its partitions' leaders.
type pendingEdits struct {
	edits []mirror.Edit
	since time.Time
	// contacts counts the rounds in which the leaders had heard from the source again.
	contacts int
}

// keepVerified returns the mirrors whose edits may be applied, and enters the others in pending. Without topic ids, only the
// leaders can notice that the edits are those of a new topic, and after an outage they may reach the source later than the link.
// They must have done so twice, because a comparison only begins with the first response.
func (r *runner) keepVerified(
	ctx context.Context, mirrors []plan.Mirror, edits map[string][]mirror.Edit, pending map[uuid.UUID]pendingEdits,
) ([]plan.Mirror, error) {
	asked := r.o.Clock.Now()
	statuses, err := r.readStatuses(ctx, withoutID(mirrors))
	var failed failures
	failed.add(err)
	mirrors = slices.DeleteFunc(mirrors, func(m plan.Mirror) bool {
		if !m.State.SourceID.IsZero() {
			return false
		}
		if slices.ContainsFunc(statuses[m.Topic.Name], plan.Differs) {
			return true
		}
		p := r.pending[m.Topic.ID]
		if !reflect.DeepEqual(p.edits, edits[m.Topic.Name]) {
			p = pendingEdits{edits: edits[m.Topic.Name], since: asked}
		} else if err == nil && plan.HeardWithin(statuses[m.Topic.Name], asked.Sub(p.since)) {
			p.since, p.contacts = r.o.Clock.Now(), p.contacts+1
		}
		if pending[m.Topic.ID] = p; p.contacts < 2 {
			failed.add(errAgain)
		}
		return p.contacts < 2
	})
	return mirrors, failed.err()
}

func (r *runner) alterTopics(ctx context.Context, x *round, mirrors []plan.Mirror, edits map[string][]mirror.Edit) error {
	mirrors, err := r.keepUnchanged(ctx, mirrors)
	if err != nil || len(mirrors) == 0 {
		return err
	}
	img, err := r.currentImage(ctx, x)
	if err != nil {
		return err
	}
	req, set := kmsg.NewPtrIncrementalAlterConfigsRequest(), img.Mirrors()
	for _, m := range mirrors {
		if set.Copies(set.Topic(m.Topic.ID)) {
			req.Resources = append(req.Resources, mirror.AlterResource(kmsg.ConfigResourceTypeTopic, m.Topic.Name, edits[m.Topic.Name]))
		}
	}
	if len(req.Resources) == 0 {
		return nil
	}
	res, err := callLocal[*kmsg.IncrementalAlterConfigsResponse](ctx, r, r.o.Controller, req)
	if err != nil {
		return err
	}
	var failed failures
	for _, row := range res.Resources {
		if failed.addFor("change the configs of topic", row.ResourceName, errorOf(row.ErrorCode, row.ErrorMessage)); row.ErrorCode != 0 {
			continue
		}
		var keys []string
		for _, e := range edits[row.ResourceName] {
			keys = append(keys, e.Key)
		}
		r.o.Logger.Info("copied configs to a mirror topic", "link", r.name, "topic", row.ResourceName, "keys", keys)
	}
	return failed.err()
}
