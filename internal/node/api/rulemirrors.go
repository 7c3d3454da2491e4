package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// Rules for links and mirror topics. The broker that runs a link needs only CLUSTER_ACTION to manage its topics, since that
// already lets it act in anybody's name.

func (c *Call) isBroker() bool { return c.permitsCluster(kmsg.ACLOperationClusterAction) }

// checkCreateTopic is checkCreate, and knows mirror topics.
func (c *Call) checkCreateTopic(t *kmsg.CreateTopicsRequestTopic) error {
	if slices.ContainsFunc(t.Configs, func(kv kmsg.CreateTopicsRequestTopicConfig) bool { return kv.Name == mirror.CreateKey }) {
		if c.isBroker() {
			return nil
		}
		if err := c.checkCluster(kmsg.ACLOperationAlterConfigs); err != nil {
			return err
		}
	}
	return c.checkCreate(t.Topic)
}

// isLinkWork reports whether a broker changes only keys of mirroring, or the configs of a mirror topic.
func (c *Call) isLinkWork(committed func() *image.Image, q *kmsg.IncrementalAlterConfigsRequestResource) bool {
	if q.ResourceType == kmsg.ConfigResourceTypeTopic {
		allowedAnyway := c.delegated || c.permits(kmsg.ACLOperationAlterConfigs, kmsg.ACLResourceTypeTopic, q.ResourceName)
		return !allowedAnyway && c.isBroker() && committed().IsCopy(q.ResourceName)
	}
	_, only := mirrorEdits(q)
	return only && c.isBroker()
}

// checkMirrorEdits asks for the permissions that an edit would otherwise bypass: a link creates topics, one that copies ACLs can
// grant anything, and a reversal deletes records.
func (c *Call) checkMirrorEdits(committed func() *image.Image, q *kmsg.IncrementalAlterConfigsRequestResource) error {
	edits, _ := mirrorEdits(q)
	if len(edits) == 0 {
		return nil
	}
	p, err := mirror.ParseEdits(edits)
	if err != nil {
		return refuse(kerr.InvalidConfig, err.Error())
	}
	for _, l := range p.Links {
		if l.ACLs != "" && c.checkCluster(kmsg.ACLOperationAlter) != nil {
			return refuse(kerr.ClusterAuthorizationFailed, "A link that copies ACLs needs ALTER on the cluster.")
		}
		if !c.permitsCluster(kmsg.ACLOperationCreate) && maySelectMore(committed().Mirrors().Link(l.Name), l) {
			if c.isDeniedTopicOf(committed().ACLs(), l) {
				return refuse(kerr.TopicAuthorizationFailed, "The link may select a topic on which CREATE is denied; choose a narrower pattern.")
			}
		}
	}
	return c.checkReversals(committed, p.Topics)
}

// isDeniedTopicOf reports whether a DENY forbids the client to create a topic that a link may select. It needs no ALLOW.
func (c *Call) isDeniedTopicOf(acls acl.Set, l *mirror.Link) bool {
	for e := range acls.All() {
		if e.Permission != kmsg.ACLPermissionTypeDeny || e.ResourceType != kmsg.ACLResourceTypeTopic {
			continue
		}
		alone := acl.Set{}.WithRanges(true).With(e)
		if (acl.Policy{}).Decide(alone, c.Subject(), kmsg.ACLOperationCreate, e.ResourceType, e.ResourceName) != acl.DeniedByACL {
			continue
		}
		prefixed := e.Pattern == kmsg.ACLResourcePatternTypePrefixed
		if e.ResourceName == acl.Wildcard || l.SelectsTopic(e.ResourceName) || prefixed && l.MaySelectPrefix(e.ResourceName) {
			return true
		}
	}
	return false
}

// maySelectMore reports whether next may select topics that old does not. An outdated change is left to the controller, whose
// refusal makes the tool read the link again.
func maySelectMore(old, next *mirror.Link) bool {
	if old == nil || next.Counter == 1 {
		return true
	}
	return next.Counter > old.Counter && (next.Topics != old.Topics || next.ExcludeTopics != old.ExcludeTopics)
}

func (c *Call) checkReversals(committed func() *image.Image, topics []*mirror.Topic) error {
	for _, t := range topics {
		if t.State != mirror.Truncating {
			continue
		}
		if err := c.checkTopicID(kmsg.ACLOperationDelete, committed(), t.ID); kind(err) == kerr.TopicAuthorizationFailed {
			return refuse(kerr.TopicAuthorizationFailed, "Turning a topic into a mirror needs DELETE on it.")
		} else if err != nil {
			return err
		}
	}
	return nil
}
