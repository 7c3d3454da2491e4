package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
)

// unusedName stands for every topic that no ACL names, alone or after a prefix.
const unusedName = "any-other-topic"

// CheckTopicsVisible returns an error unless this client may describe every topic. Brokers leave the others out of a listing
// without a word, which would make a verdict on the whole cluster wrong. It asks one broker about one name for each topic ACL.
func (c *Client) CheckTopicsVisible(ctx context.Context, broker int32) error {
	patterns, err := c.aclPatterns(ctx, broker, kmsg.ACLResourceTypeTopic, "topics")
	if patterns == nil {
		return err
	}
	req := MetadataRequest(slices.Collect(maps.Keys(patterns))...)
	res, err := SendTo[*kmsg.MetadataResponse](ctx, c, "describeTopics", broker, req)
	if err != nil {
		return err
	}
	var hidden []string
	for _, t := range res.Topics {
		if t.ErrorCode == kerr.TopicAuthorizationFailed.Code && t.Topic != nil {
			hidden = append(hidden, patterns[*t.Topic])
		}
	}
	if len(hidden) == 0 {
		return nil
	}
	text := fmt.Sprintf("this client may not describe the topics %s; it needs DESCRIBE on all topics", escape.Name(slices.Min(hidden)))
	return &Error{Code: kerr.TopicAuthorizationFailed.Code, Text: text}
}

// CheckTransactionsVisible is CheckTopicsVisible for transactional ids.
func (c *Client) CheckTransactionsVisible(ctx context.Context, broker int32) error {
	patterns, err := c.aclPatterns(ctx, broker, kmsg.ACLResourceTypeTransactionalId, "transactions")
	if patterns == nil {
		return err
	}
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = slices.Sorted(maps.Keys(patterns))
	// Any broker will do: it checks the right before it checks that it is the coordinator.
	res, err := SendTo[*kmsg.DescribeTransactionsResponse](ctx, c, "describeTransactions", broker, req)
	if err != nil {
		return err
	}
	for _, t := range res.TransactionStates {
		if t.ErrorCode == kerr.TransactionalIDAuthorizationFailed.Code {
			text := "this client may not describe the transactional ids %s; it needs DESCRIBE on all of them"
			return &Error{Code: t.ErrorCode, Text: fmt.Sprintf(text, escape.Name(patterns[t.TransactionalID]))}
		}
	}
	return nil
}

// aclPatterns returns namesToTry for the ACLs of one kind of resource, or nil if the cluster has no authorizer.
func (c *Client) aclPatterns(ctx context.Context, broker int32, kind kmsg.ACLResourceType, noun string) (map[string]string, error) {
	filter := kmsg.NewPtrDescribeACLsRequest()
	filter.ResourceType, filter.ResourcePatternType = kind, kmsg.ACLResourcePatternTypeAny
	filter.Operation, filter.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	acls, _, err := Exchange[*kmsg.DescribeACLsResponse](ctx, c, "describeAcls", broker, filter)
	if err == nil {
		err = Refused(acls.ErrorCode, nil)
	}
	switch {
	case errors.Is(err, kerr.SecurityDisabled), errors.Is(err, kerr.UnsupportedVersion): // no authorizer
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("cannot tell whether ACLs hide %s from this client, which takes DESCRIBE on the cluster: %w", noun, err)
	}
	return namesToTry(acls.Resources), nil
}

// namesToTry maps a topic name to the pattern that it stands for. Every topic matches the same ACLs as one of the names.
func namesToTry(resources []kmsg.DescribeACLsResponseResource) map[string]string {
	patterns := map[string]string{unusedName: "*"}
	for _, r := range resources {
		switch {
		case r.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed:
			patterns[r.ResourceName+unusedName] = r.ResourceName + "*"
		case r.ResourceName != "*":
			patterns[r.ResourceName] = r.ResourceName
		}
	}
	return patterns
}
