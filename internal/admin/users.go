package admin

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
)

// SCRAMMechanisms are in the order of their numbers in the protocol, which begin at 1.
var SCRAMMechanisms = []string{"SCRAM-SHA-256", "SCRAM-SHA-512"}

// SCRAMUser is a user who has SCRAM credentials.
type SCRAMUser struct {
	Name        string
	Credentials []SCRAMCredential
}

// SCRAMCredential is what brokers reveal about a password.
type SCRAMCredential struct {
	Mechanism  string
	Iterations int32
}

// SCRAMUsers returns those of the named users who have credentials; without names, all.
func SCRAMUsers(ctx context.Context, c *client.Client, names ...string) ([]SCRAMUser, error) {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	for _, name := range names {
		req.Users = append(req.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
	}
	resp, err := client.Ask[*kmsg.DescribeUserSCRAMCredentialsResponse](ctx, c, "describeUserScramCredentials", req)
	if err != nil {
		return nil, err
	}
	if err := client.Refused(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	var users []SCRAMUser
	for _, r := range resp.Results {
		err := client.Refused(r.ErrorCode, r.ErrorMessage)
		if errors.Is(err, kerr.ResourceNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		u := SCRAMUser{Name: r.User}
		for _, info := range r.CredentialInfos {
			u.Credentials = append(u.Credentials, SCRAMCredential{Mechanism: SCRAMMechanisms[(info.Mechanism-1)&1], Iterations: info.Iterations})
		}
		users = append(users, u)
	}
	return users, nil
}

// Quotas returns the quotas that a request matches. One without components matches all.
func Quotas(ctx context.Context, c *client.Client, req *kmsg.DescribeClientQuotasRequest) ([]kmsg.DescribeClientQuotasResponseEntry, error) {
	resp, err := client.Ask[*kmsg.DescribeClientQuotasResponse](ctx, c, "describeClientQuotas", req)
	if err != nil {
		return nil, err
	}
	return resp.Entries, client.Refused(resp.ErrorCode, resp.ErrorMessage)
}
