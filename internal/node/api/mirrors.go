package api

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// mirrorSummary returns the report of a topic's link and state, if it has any. Every node knows them from the metadata.
func mirrorSummary(img *image.Image, t *image.Topic) []reportReader {
	summary := img.Mirrors().Summary(t.ID)
	if summary == nil {
		return nil
	}
	return []reportReader{{mirror.StateKey, "The link and the state of this mirror.", func(*image.Topic) (any, error) { return summary, nil }}}
}

// mirrorState returns the rows that mirror.StateKey stands for, if the request names it.
func mirrorState(img *image.Image, req *kmsg.DescribeConfigsRequest, q *kmsg.DescribeConfigsRequestResource) []kmsg.DescribeConfigsResponseResourceConfig {
	if q.ResourceType != kmsg.ConfigResourceTypeBroker || q.ResourceName != "" || !slices.Contains(q.ConfigNames, mirror.StateKey) {
		return nil
	}
	offset := reportEntry(mirror.StateKey, "The offset of the metadata that the other rows show.", strconv.FormatInt(img.Offset, 10))
	rows := []kmsg.DescribeConfigsResponseResourceConfig{configRow(req, offset)}
	for key, value := range img.Mirrors().Public() {
		entry := reportEntry(key, "", value)
		entry.Source = config.SourceClusterDefault
		rows = append(rows, configRow(req, entry))
	}
	return rows
}

// mirrorEdits returns the edits of mirroring in a resource, and whether it has nothing else.
func mirrorEdits(q *kmsg.IncrementalAlterConfigsRequestResource) (edits []mirror.Edit, only bool) {
	if q.ResourceType != kmsg.ConfigResourceTypeBroker || q.ResourceName != "" {
		return nil, false
	}
	for _, kv := range q.Configs {
		switch {
		case !mirror.IsKey(kv.Name):
		case kv.Op == kmsg.IncrementalAlterConfigOpDelete:
			edits = append(edits, mirror.Edit{Key: kv.Name})
		default:
			edits = append(edits, mirror.Edit{Key: kv.Name, Value: kv.Value})
		}
	}
	return edits, len(edits) > 0 && len(edits) == len(q.Configs)
}

// checkIncremental is check, except that only the controller validates mirrors. One that cannot would store any value.
func (h *AlterConfigs) checkIncremental(
	ctx context.Context, c *Call, committed func() *image.Image, q *kmsg.IncrementalAlterConfigsRequestResource,
) error {
	edits, only := mirrorEdits(q)
	if len(edits) > 0 && h.Leader != nil {
		if err := h.Images.Image().CheckMirrorSupport(h.Leader()); err != nil {
			return refuse(kerr.PolicyViolation, err.Error())
		}
	}
	if only || changesProtection(q) || cordonsFencedPeer(h.Images.Image(), h.NodeID, q) {
		return nil
	}
	edit := func(current map[string]string) (map[string]string, error) { return changed(current, q) }
	return h.check(ctx, c, committed, configResource{q.ResourceType, q.ResourceName}, edit)
}

// refuseMirror returns the error with which a transaction may not add a partition of this topic, or nil. Clients retry the one
// for a mirror that is about to end.
func refuseMirror(img *image.Image, topic string) *kerr.Error {
	switch state := img.MirrorOf(topic); {
	case state.Writable():
		return nil
	case state.State.IsEnding():
		return kerr.CoordinatorLoadInProgress
	}
	return kerr.PolicyViolation
}

// sourceLookupTimeout bounds how long the sources of mirrors can delay the automatic creation of a topic.
const sourceLookupTimeout = 2 * time.Second

// FindReserved returns the link for each of some topic names that a mirror needs.
type FindReserved func(ctx context.Context, names []string) map[string]string

// refuseReserved returns the topics that must not be created automatically, because a link is going to create them.
func (m *Metadata) refuseReserved(ctx context.Context, names []string) failures {
	failed := failures{}
	if m.FindReserved == nil || m.Images.Image().Mirrors().NumLinks() == 0 {
		return failed
	}
	ctx, cancel := clock.WithTimeout(ctx, m.Clock, sourceLookupTimeout)
	defer cancel()
	for name, link := range m.FindReserved(ctx, names) {
		text := fmt.Sprintf("mirror link %s needs this name for its source's topic", link)
		failed[name] = refuse(kerr.PolicyViolation, text)
	}
	return failed
}
