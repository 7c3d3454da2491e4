package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
)

// DescribeUserScramCredentials serves API key 50 (KIP-554), version 0: the mechanisms and iterations of the named users, or of all.
type DescribeUserScramCredentials struct{ Images Images }

// Key is DescribeUserScramCredentials.
func (*DescribeUserScramCredentials) Key() kmsg.Key { return kmsg.DescribeUserSCRAMCredentials }

func (*DescribeUserScramCredentials) rule() rule {
	return whole(
		func(c *Call, _ *kmsg.DescribeUserSCRAMCredentialsRequest) error {
			return c.checkCluster(kmsg.ACLOperationDescribe)
		},
		func(req *kmsg.DescribeUserSCRAMCredentialsRequest, err error) kmsg.Response {
			res := &kmsg.DescribeUserSCRAMCredentialsResponse{Version: req.Version, ErrorCode: code(err), ErrorMessage: messageOf(err)}
			for range req.Users {
				res.Results = append(res.Results, scramUser{ErrorCode: res.ErrorCode, ErrorMessage: res.ErrorMessage})
			}
			return res
		})
}

type scramUser = kmsg.DescribeUserSCRAMCredentialsResponseResult

// Handle returns one row for each user.
func (h *DescribeUserScramCredentials) Handle(_ context.Context, c *Call, r kmsg.Request) wire.Response {
	req, img := as[*kmsg.DescribeUserSCRAMCredentialsRequest](r), h.Images.Image()
	var users []string
	counts := map[string]int{}
	add := func(user string) {
		if counts[user]++; counts[user] == 1 {
			users = append(users, user)
		}
	}
	for _, u := range req.Users {
		add(u.Name)
	}
	if len(req.Users) == 0 {
		for credential := range img.ScramCredentials() {
			add(credential.User)
		}
	}
	res := &kmsg.DescribeUserSCRAMCredentialsResponse{Version: req.Version, ErrorMessage: new(string)}
	for _, user := range users {
		row := describeScramUser(img, user, len(req.Users) > 0 && counts[user] > 1)
		if err := c.reserveRow(&row); err != nil {
			return wire.Fail{Err: err}
		}
		res.Results = append(res.Results, row)
	}
	return reply(res)
}

func describeScramUser(img *image.Image, user string, repeated bool) scramUser {
	row := scramUser{User: user, ErrorMessage: new(string)}
	if repeated {
		row.ErrorCode = kerr.DuplicateResource.Code
		*row.ErrorMessage = "Cannot describe SCRAM credentials for the same user twice in a single request: " + user
		return row
	}
	for _, mechanism := range []int8{image.ScramSHA256, image.ScramSHA512} {
		if credential, ok := img.ScramCredential(user, mechanism); ok {
			row.CredentialInfos = append(row.CredentialInfos,
				kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{Mechanism: mechanism, Iterations: credential.Iterations})
		}
	}
	if len(row.CredentialInfos) == 0 {
		row.ErrorCode = kerr.ResourceNotFound.Code
		*row.ErrorMessage = "Attempt to describe a user credential that does not exist: " + user
	}
	return row
}
