package api

import (
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

const (
	queueNameKey = "errors.deadletterqueue.topic.name"
	queueCopyKey = "errors.deadletterqueue.copy.record.enable"
)

var (
	errQueueDenied = refuse(kerr.TopicAuthorizationFailed, "Setting a dead-letter queue needs WRITE on its topic.")
	errCopyDenied  = refuse(kerr.TopicAuthorizationFailed,
		"Copying records to a dead-letter queue needs READ on all topics or ALTER on the cluster, because the group may read any topic.")
)

// queueRule authorizes the dead-letter settings in one request. Brokers write dead letters with their own rights, so without it
// ALTER_CONFIGS on a group would be enough to write to any queue, and to have the group's records copied to a topic that one can read.
type queueRule struct {
	c         *Call
	committed func() *image.Image
	mayCopy   func() bool
}

func newQueueRule(c *Call, committed func() *image.Image) queueRule {
	return queueRule{c, committed, sync.OnceValue(func() bool {
		return c.permitsCluster(kmsg.ACLOperationAlter) || c.readsEveryTopic(committed())
	})}
}

// readsEveryTopic needs the wildcard for future topics, and no denial of a present one.
func (c *Call) readsEveryTopic(img *image.Image) bool {
	if !c.permits(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "*") {
		return false
	}
	for t := range img.Topics() {
		if !c.permits(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, t.Name) {
			return false
		}
	}
	return true
}

// check takes the values that a request sets, with "" for a deletion. A value that seems unchanged needs the same rights as a new
// one: two requests in flight could otherwise be combined into settings that neither was checked for.
func (r queueRule) check(group string, values map[string]string) error {
	if r.c.authorizer == nil || r.c.delegated {
		return nil
	}
	queue := strings.TrimSpace(config.Trim(values[queueNameKey])) // as the partition leaders read it
	copies, named := values[queueCopyKey]
	if !named && queue != "" {
		copies = r.committed().Configs(image.ResourceGroup, group)[queueCopyKey]
	}
	switch {
	case queue != "" && !r.c.allows(kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, queue):
		return errQueueDenied
	case config.IsTrue(copies) && !r.mayCopy():
		return errCopyDenied
	}
	return nil
}

func replacingValues(q *kmsg.AlterConfigsRequestResource) map[string]string {
	values := map[string]string{queueCopyKey: ""}
	for _, kv := range q.Configs {
		if kv.Value != nil {
			values[kv.Name] = *kv.Value
		}
	}
	return values
}

// incrementalValues takes every operation but a deletion for a new value. The controller refuses the others, and repeated keys.
func incrementalValues(q *kmsg.IncrementalAlterConfigsRequestResource) map[string]string {
	values := map[string]string{}
	for _, op := range q.Configs {
		if values[op.Name] = ""; op.Op != kmsg.IncrementalAlterConfigOpDelete && op.Value != nil {
			values[op.Name] = *op.Value
		}
	}
	return values
}
