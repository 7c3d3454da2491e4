package client

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxKnownGroups bounds the memory of a long session, because nothing else removes a deleted group.
const maxKnownGroups = 1024

// askForOperations adds authorized operations to req. It leaves out requests for many groups, to keep surveys cheap.
func (r *Rights) askForOperations(req kmsg.Request) {
	if r == nil {
		return
	}
	switch req := req.(type) {
	case *kmsg.MetadataRequest:
		req.IncludeTopicAuthorizedOperations = true
	case *kmsg.DescribeGroupsRequest:
		req.IncludeAuthorizedOperations = req.IncludeAuthorizedOperations || len(req.Groups) == 1
	case *kmsg.ConsumerGroupDescribeRequest:
		req.IncludeAuthorizedOperations = req.IncludeAuthorizedOperations || len(req.Groups) == 1
	case *kmsg.ShareGroupDescribeRequest:
		req.IncludeAuthorizedOperations = req.IncludeAuthorizedOperations || len(req.GroupIDs) == 1
	case *kmsg.StreamsGroupDescribeRequest:
		req.IncludeAuthorizedOperations = req.IncludeAuthorizedOperations || len(req.Groups) == 1
	}
}

// record keeps the authorized operations of a response.
func (r *Rights) record(req kmsg.Request, resp kmsg.Response) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.used = true
	switch resp := resp.(type) {
	case *kmsg.MetadataResponse:
		if req.(*kmsg.MetadataRequest).Topics == nil {
			clear(r.topics)
			r.listed = true
		}
		for _, t := range resp.Topics {
			if t.Topic != nil && len(t.Partitions) > 0 {
				r.topics[*t.Topic] = rightsReport{parseOperations(t.AuthorizedOperations), time.Now()}
			}
		}
	case *kmsg.DescribeGroupsResponse:
		for _, g := range resp.Groups {
			r.recordGroupLocked(g.Group, g.AuthorizedOperations)
		}
	case *kmsg.ConsumerGroupDescribeResponse:
		for _, g := range resp.Groups {
			r.recordGroupLocked(g.Group, g.AuthorizedOperations)
		}
	case *kmsg.ShareGroupDescribeResponse:
		for _, g := range resp.Groups {
			r.recordGroupLocked(g.GroupID, g.AuthorizedOperations)
		}
	case *kmsg.StreamsGroupDescribeResponse:
		for _, g := range resp.Groups {
			r.recordGroupLocked(g.Group, g.AuthorizedOperations)
		}
	}
}

func (r *Rights) recordGroupLocked(id string, field int32) {
	if field == math.MinInt32 { // not asked for
		return
	}
	if len(r.groups) >= maxKnownGroups {
		clear(r.groups)
	}
	r.groups[id] = rightsReport{parseOperations(field), time.Now()}
}
