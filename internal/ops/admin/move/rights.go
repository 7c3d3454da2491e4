package move

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// checkRights refuses a request that would be denied half-way, when it could no longer remove its throttles.
func checkRights(ctx context.Context, c *client.Client, r Request) error {
	alter := client.OnCluster(kmsg.ACLOperationAlter)
	if r.Rate == 0 {
		return CheckRights(ctx, c, alter)
	}
	needed := []client.Right{alter, client.OnCluster(kmsg.ACLOperationAlterConfigs)}
	if r.Dir == "" {
		needed = append(needed, client.OnTopic(kmsg.ACLOperationAlterConfigs, r.Topic))
	}
	err := CheckRights(ctx, c, needed...)
	if client.IsUnauthorized(err) {
		return fmt.Errorf("%w; a move with --no-throttle needs only %s", err, alter)
	}
	return err
}

// CheckRights returns an authorization error that names the rights which the client is known to lack.
func CheckRights(ctx context.Context, c *client.Client, needed ...client.Right) error {
	onCluster := client.NewRights(func(read func(context.Context, *client.Client)) error {
		go read(ctx, c)
		return nil
	})
	onCluster.Load(ctx)
	onTopics, err := readTopicOperations(ctx, c, needed)
	if err != nil {
		return err
	}
	missing := slices.DeleteFunc(slices.Clone(needed), func(right client.Right) bool {
		if right.Kind == kmsg.ACLResourceTypeCluster {
			return !onCluster.Lacks(ctx, right)
		}
		return !onTopics.lacks(right)
	})
	if len(missing) == 0 {
		return nil
	}
	return &client.Error{Code: missing[0].Denial().Code, Text: "this client lacks " + cli.Some(missing)}
}

// topicOperations holds the authorized operations of topics.
type topicOperations map[string]int32

func (o topicOperations) lacks(right client.Right) bool {
	allowed := o[right.Name] // positive only if the broker has filled it in
	return allowed > 0 && allowed&(1<<right.Operation) == 0
}

// readTopicOperations returns the authorized operations of the topics that the rights name.
func readTopicOperations(ctx context.Context, c *client.Client, rights []client.Right) (topicOperations, error) {
	var topics []string
	for _, right := range rights {
		if right.Kind == kmsg.ACLResourceTypeTopic {
			topics = append(topics, right.Name)
		}
	}
	if len(topics) == 0 {
		return nil, nil
	}
	req := client.MetadataRequest(slices.Compact(slices.Sorted(slices.Values(topics)))...)
	req.IncludeTopicAuthorizedOperations = true
	res, err := client.Send[*kmsg.MetadataResponse](ctx, c, "describeTopics", req)
	if err != nil {
		return nil, err
	}
	operations := topicOperations{}
	for _, t := range res.Topics {
		if t.ErrorCode == kerr.TopicAuthorizationFailed.Code {
			t.AuthorizedOperations = 1 << kmsg.ACLOperationUnknown // filled in, and allows nothing
		}
		if t.Topic != nil {
			operations[*t.Topic] = t.AuthorizedOperations
		}
	}
	return operations, nil
}

// listTopicRights returns what a new throttle needs on the topics that are being copied.
func listTopicRights(moves []Running) (rights []client.Right) {
	for _, m := range moves {
		if len(m.Adding) > 0 {
			rights = append(rights, client.OnTopic(kmsg.ACLOperationAlterConfigs, m.Topic))
		}
	}
	return slices.Compact(rights)
}
