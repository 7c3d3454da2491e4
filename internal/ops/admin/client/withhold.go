package client

import (
	"context"
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
)

type requestorFunc func(context.Context, kmsg.Request) (kmsg.Response, error)

func (f requestorFunc) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return f(ctx, req)
}

// WithinRights wraps a connection so that reads which the client's Rights forbid are not sent, but get the denial that
// a broker would give. Changes are always sent, because an attempt belongs in the brokers' audit log.
func (c *Client) WithinRights(conn kmsg.Requestor) kmsg.Requestor {
	if c.rights == nil {
		return conn
	}
	return requestorFunc(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		return c.rights.send(ctx, conn, req)
	})
}

func (r *Rights) send(ctx context.Context, conn kmsg.Requestor, req kmsg.Request) (kmsg.Response, error) {
	switch req := req.(type) {
	case *kmsg.DescribeLogDirsRequest, *kmsg.DescribeQuorumRequest, *kmsg.ListPartitionReassignmentsRequest,
		*kmsg.DescribeACLsRequest, *kmsg.DescribeUserSCRAMCredentialsRequest:
		if r.Lacks(ctx, OnCluster(kmsg.ACLOperationDescribe)) {
			return denyOnCluster(req), nil
		}
	case *kmsg.DescribeClientQuotasRequest, *kmsg.ListConfigResourcesRequest:
		if r.Lacks(ctx, OnCluster(kmsg.ACLOperationDescribeConfigs)) {
			return denyOnCluster(req), nil
		}
	case *kmsg.DescribeConfigsRequest:
		return r.describeConfigs(ctx, conn, req)
	case *kmsg.DescribeProducersRequest:
		return r.describeProducers(ctx, conn, req)
	case *kmsg.FetchRequest:
		return r.fetch(ctx, conn, req)
	}
	return conn.Request(ctx, req)
}

func denyOnCluster(req kmsg.Request) kmsg.Response {
	resp := req.ResponseKind()
	reflect.ValueOf(resp).Elem().FieldByName("ErrorCode").SetInt(int64(kerr.ClusterAuthorizationFailed.Code))
	return resp
}

// sendRest sends a request from which forbidden rows were removed, unless that has left it empty.
func sendRest[R kmsg.Response](ctx context.Context, conn kmsg.Requestor, rest kmsg.Request, rows int) (R, error) {
	if rows == 0 {
		return rest.ResponseKind().(R), nil
	}
	resp, err := conn.Request(ctx, rest)
	typed, _ := resp.(R)
	return typed, err
}

// rightToDescribe returns the right that a resource of DescribeConfigs needs, if Rights keeps track of it.
func rightToDescribe(q kmsg.DescribeConfigsRequestResource) (right Right, tracked bool) {
	if q.ResourceType == kmsg.ConfigResourceTypeTopic {
		return OnTopic(kmsg.ACLOperationDescribeConfigs, q.ResourceName), true
	}
	tracked = q.ResourceType == kmsg.ConfigResourceTypeBroker && !meaning.ArePublic(q.ConfigNames)
	return OnCluster(kmsg.ACLOperationDescribeConfigs), tracked
}

func (r *Rights) describeConfigs(
	ctx context.Context, conn kmsg.Requestor, req *kmsg.DescribeConfigsRequest,
) (kmsg.Response, error) {
	rest := *req
	rest.Resources = nil
	var denied []kmsg.DescribeConfigsResponseResource
	for _, q := range req.Resources {
		right, tracked := rightToDescribe(q)
		if !tracked || !r.Lacks(ctx, right) {
			rest.Resources = append(rest.Resources, q)
			continue
		}
		denied = append(denied, kmsg.DescribeConfigsResponseResource{
			ResourceType: q.ResourceType, ResourceName: q.ResourceName, ErrorCode: right.Denial().Code,
		})
	}
	resp, err := sendRest[*kmsg.DescribeConfigsResponse](ctx, conn, &rest, len(rest.Resources))
	if err != nil {
		return nil, err
	}
	resp.Resources = append(resp.Resources, denied...)
	return resp, nil
}

func (r *Rights) describeProducers(
	ctx context.Context, conn kmsg.Requestor, req *kmsg.DescribeProducersRequest,
) (kmsg.Response, error) {
	rest := *req
	rest.Topics = nil
	var denied []kmsg.DescribeProducersResponseTopic
	for _, t := range req.Topics {
		if !r.Lacks(ctx, OnTopic(kmsg.ACLOperationRead, t.Topic)) {
			rest.Topics = append(rest.Topics, t)
			continue
		}
		row := kmsg.DescribeProducersResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			row.Partitions = append(row.Partitions, kmsg.DescribeProducersResponseTopicPartition{
				Partition: p, ErrorCode: kerr.TopicAuthorizationFailed.Code,
			})
		}
		denied = append(denied, row)
	}
	resp, err := sendRest[*kmsg.DescribeProducersResponse](ctx, conn, &rest, len(rest.Topics))
	if err != nil {
		return nil, err
	}
	resp.Topics = append(resp.Topics, denied...)
	return resp, nil
}

func (r *Rights) fetch(ctx context.Context, conn kmsg.Requestor, req *kmsg.FetchRequest) (kmsg.Response, error) {
	rest := *req
	rest.Topics = nil
	var denied []kmsg.FetchResponseTopic
	for _, t := range req.Topics {
		if !r.Lacks(ctx, OnTopic(kmsg.ACLOperationRead, t.Topic)) {
			rest.Topics = append(rest.Topics, t)
			continue
		}
		row := kmsg.FetchResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			row.Partitions = append(row.Partitions, kmsg.FetchResponseTopicPartition{
				Partition: p.Partition, ErrorCode: kerr.TopicAuthorizationFailed.Code,
			})
		}
		denied = append(denied, row)
	}
	resp, err := sendRest[*kmsg.FetchResponse](ctx, conn, &rest, len(rest.Topics))
	if err != nil {
		return nil, err
	}
	resp.Topics = append(resp.Topics, denied...)
	return resp, nil
}
