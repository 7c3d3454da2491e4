package api

import "github.com/twmb/franz-go/pkg/kmsg"

func (a *ACLs) rule() rule {
	op := kmsg.ACLOperationAlter
	if a.API == kmsg.DescribeACLs {
		op = kmsg.ACLOperationDescribe
	}
	return onCluster(op, func(req kmsg.Request, err error) kmsg.Response {
		res := req.ResponseKind()
		switch r := res.(type) {
		case *kmsg.DescribeACLsResponse:
			r.ErrorCode, r.ErrorMessage = code(err), messageOf(err)
		case *kmsg.CreateACLsResponse:
			for range as[*kmsg.CreateACLsRequest](req).Creations {
				r.Results = append(r.Results, kmsg.CreateACLsResponseResult{ErrorCode: code(err), ErrorMessage: messageOf(err)})
			}
		case *kmsg.DeleteACLsResponse:
			for range as[*kmsg.DeleteACLsRequest](req).Filters {
				r.Results = append(r.Results, kmsg.DeleteACLsResponseResult{ErrorCode: code(err), ErrorMessage: messageOf(err)})
			}
		}
		return res
	})
}
