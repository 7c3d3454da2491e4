package client

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// FeatureHint explains UNSUPPORTED_VERSION from the APIs of "share" or "streams" groups.
func FeatureHint(kind string) string {
	return fmt.Sprintf("%s groups need the feature %[1]s.version, on nodes that support it: weir features upgrade --feature %[1]s.version=1", kind)
}

// shareMember returns the options of a member of a share group.
func (s *settings) shareMember(c *Consumer, group string) []kgo.Opt {
	c.group, c.share = group, true
	for _, key := range []string{"auto.offset.reset", "isolation.level"} {
		for _, given := range []string{key, "share." + key} {
			if value, ok := s.get(given); ok {
				c.env.Hint("%s is ignored: a share group has it as a setting of the group (weir configs --alter --group GROUP --add-config share.%s=%s)",
					given, key, value)
			}
		}
	}
	s.word("share.acknowledgement.mode", "implicit", "implicit", "explicit")
	out := []kgo.Opt{kgo.ShareGroup(group), kgo.ShareMaxRecords(int32(c.MaxPoll)), kgo.ShareAckCallback(c.hintFailedAcks)}
	if s.word("share.acquire.mode", "batch_optimized", "batch_optimized", "record_limit") == "record_limit" {
		out = append(out, kgo.ShareMaxRecordsStrict())
	}
	return out
}

func (c *Consumer) hintFailedAcks(_ *kgo.Client, results kgo.ShareAckResults) {
	for _, r := range results {
		if r.Err != nil {
			c.waits.hint("an acknowledgement for %s-%d failed, so its records may be delivered again: %v", r.Topic, r.Partition, r.Err)
		}
	}
}

// hintGroupType reports a group id that belongs to another type of group. The broker's error says that the group does not exist.
func (c *Consumer) hintGroupType() {
	ctx, cancel := context.WithTimeout(c.Context(), hintDelay)
	defer cancel()
	listed, _ := Send[*kmsg.ListGroupsResponse](ctx, c.Client, "listGroups", kmsg.NewPtrListGroupsRequest()) // a partial list will do
	if listed == nil {
		return
	}
	for _, g := range listed.Groups {
		kind := strings.ToLower(g.GroupType)
		if g.Group == c.group && kind != "" && (kind == "streams" || c.share != (kind == "share")) {
			c.waits.hint("%s is a %s group, which this consumer cannot join; choose another group id", c.group, kind)
		}
	}
}
