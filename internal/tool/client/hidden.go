package client

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/escape"
)

// unusedName stands for every topic that no ACL names, alone or after a prefix.
const unusedName = "any-other-topic"

// CheckTopicsVisible returns an error unless this client may describe every topic. Brokers leave the others out of a listing
// without a word, which would make a verdict on the whole cluster wrong. It asks one broker about one name for each topic ACL.
func (c *Client) CheckTopicsVisible(ctx context.Context, broker int32) error {
	filter := kmsg.NewPtrDescribeACLsRequest()
	filter.ResourceType, filter.ResourcePatternType = kmsg.ACLResourceTypeTopic, kmsg.ACLResourcePatternTypeAny
	filter.Operation, filter.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	acls, err := AskNode[*kmsg.DescribeACLsResponse](ctx, c, "describeAcls", broker, filter)
	if err == nil {
		err = Refused(acls.ErrorCode, nil)
	}
	switch {
	case errors.Is(err, kerr.SecurityDisabled), errors.Is(err, kerr.UnsupportedVersion): // no authorizer
		return nil
	case err != nil:
		return fmt.Errorf("cannot tell whether ACLs hide topics from this client, which takes DESCRIBE on the cluster: %w", err)
	}
	patterns := namesToTry(acls.Resources)
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = false
	for name := range patterns {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	res, err := AskNode[*kmsg.MetadataResponse](ctx, c, "describeTopics", broker, req)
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
