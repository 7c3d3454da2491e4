package link

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/plan"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/query"
	"weir/internal/node/coordinator"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// topicsPerRequest bounds the size of requests and responses.
const topicsPerRequest = 200

// callLocal sends req to the controller or a broker of this cluster, at the newest version unless it has one.
func callLocal[R kmsg.Response](ctx context.Context, r *runner, to Controller, req kmsg.Request) (res R, err error) {
	ctx, cancel := clock.WithTimeout(ctx, r.o.Clock, r.o.Timeout)
	defer cancel()
	if req.GetVersion() == 0 {
		req.SetVersion(req.MaxVersion())
	}
	got, err := to.Do(ctx, req)
	if err != nil {
		return res, fmt.Errorf("%s in this cluster: %w", kmsg.NameForKey(req.Key()), err)
	}
	return got.(R), nil
}

func (r *runner) node(id int32) Controller { return r.nodeOn(0, id) }

// nodeOn returns one of several connections to a broker. Each lane is for one task at a time.
func (r *runner) nodeOn(lane int, id int32) Controller {
	if r.lanes[lane] == nil {
		r.lanes[lane] = map[int32]coordinator.Node{}
	}
	if r.lanes[lane][id] == nil {
		r.lanes[lane][id] = r.o.Connect(id)
	}
	return r.lanes[lane][id]
}

// currentImage returns an image with all that the controller has committed, if the link is unchanged there and this broker still runs it.
func (r *runner) currentImage(ctx context.Context, x *round) (*image.Image, error) {
	ctx, cancel := clock.WithTimeout(ctx, r.o.Clock, r.o.Timeout)
	defer cancel()
	if err := r.o.CatchUp(ctx); err != nil {
		return nil, err
	}
	img := r.o.Image()
	if l := img.Mirrors().Link(r.name); l == nil || l.Counter != x.link.Counter || brokerOf(img, r.name) != r.o.NodeID {
		return nil, errAgain
	}
	return img, nil
}

// editState changes keys of mirroring.
func (r *runner) editState(ctx context.Context, edits []mirror.Edit) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, mirror.AlterResource(kmsg.ConfigResourceTypeBroker, "", edits))
	res, err := callLocal[*kmsg.IncrementalAlterConfigsResponse](ctx, r, r.o.Controller, req)
	if err != nil {
		return err
	}
	for _, row := range res.Resources {
		err = errors.Join(err, errorOf(row.ErrorCode, row.ErrorMessage))
	}
	if errors.Is(err, kerr.InvalidUpdateVersion) {
		return errAgain
	}
	return err
}

// readStatuses asks the leaders of some mirrors about their partitions. After an error it still returns the other leaders' reports.
func (r *runner) readStatuses(ctx context.Context, mirrors []plan.Mirror) (map[string][]mirror.Status, error) {
	byLeader := map[int32][]kmsg.DescribeConfigsRequestResource{}
	for _, m := range mirrors {
		for _, p := range m.Topic.Partitions() {
			rows := byLeader[p.Leader]
			if p.Leader != image.NoLeader && (len(rows) == 0 || rows[len(rows)-1].ResourceName != m.Topic.Name) {
				byLeader[p.Leader] = append(rows, kmsg.DescribeConfigsRequestResource{
					ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: m.Topic.Name,
					ConfigNames: []string{mirror.StatusKey.Name()},
				})
			}
		}
	}
	var failed failures
	out := map[string][]mirror.Status{}
	for _, leader := range slices.Sorted(maps.Keys(byLeader)) {
		for rows := range slices.Chunk(byLeader[leader], topicsPerRequest) {
			res, err := callLocal[*kmsg.DescribeConfigsResponse](ctx, r, r.node(leader), &kmsg.DescribeConfigsRequest{Resources: rows})
			if err != nil {
				failed.add(fmt.Errorf("broker %d: %w", leader, err))
				break
			}
			for _, row := range res.Resources {
				some, err := parseStatuses(row)
				failed.addFor("read the status of topic", row.ResourceName, err)
				out[row.ResourceName] = append(out[row.ResourceName], some...)
			}
		}
	}
	return out, failed.err()
}

func parseStatuses(row kmsg.DescribeConfigsResponseResource) (out []mirror.Status, err error) {
	if err := mirror.StatusKey.Read(query.ConfigValues(row), &out); err != nil {
		return nil, err
	}
	return out, errorOf(row.ErrorCode, row.ErrorMessage)
}

// keepUnchanged returns the mirrors whose source is still the topic that they copy. A change that was meant for a new topic of the
// same name, such as a short retention, could delete the only copy of the old one.
func (r *runner) keepUnchanged(ctx context.Context, mirrors []plan.Mirror) ([]plan.Mirror, error) {
	mirrors, err := r.keepSameID(ctx, mirrors)
	if err != nil {
		return nil, err
	}
	statuses, err := r.readStatuses(ctx, withoutID(mirrors))
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(mirrors, func(m plan.Mirror) bool { return slices.ContainsFunc(statuses[m.Topic.Name], plan.Differs) }), nil
}

func withoutID(mirrors []plan.Mirror) []plan.Mirror {
	return slices.DeleteFunc(slices.Clone(mirrors), func(m plan.Mirror) bool { return !m.State.SourceID.IsZero() })
}

// keepSameID asks the source for some topics again, after something was read from it by their names.
func (r *runner) keepSameID(ctx context.Context, mirrors []plan.Mirror) ([]plan.Mirror, error) {
	if len(mirrors) == 0 {
		return nil, nil
	}
	meta, err := r.client.Metadata(ctx, namesOf(mirrors))
	if err != nil {
		return nil, sourceError{err}
	}
	now := map[string]*kmsg.MetadataResponseTopic{}
	for i, t := range meta.Topics {
		if t.Topic != nil && t.ErrorCode == 0 {
			now[*t.Topic] = &meta.Topics[i]
		}
	}
	return slices.DeleteFunc(slices.Clone(mirrors), func(m plan.Mirror) bool {
		s := now[m.Topic.Name]
		return s == nil || !plan.SameTopic(m.State, s)
	}), nil
}

func namesOf(mirrors []plan.Mirror) (names []string) {
	for _, m := range mirrors {
		names = append(names, m.Topic.Name)
	}
	return names
}
