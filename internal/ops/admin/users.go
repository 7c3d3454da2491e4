package admin

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/sasl/scram"
	"weir/internal/ops/admin/client"
)

// SCRAMMechanisms are in the order of their numbers in the protocol, which begin at 1.
var SCRAMMechanisms = []string{"SCRAM-SHA-256", "SCRAM-SHA-512"}

// UserDeletionEffects is shown before a SCRAM user is deleted.
const UserDeletionEffects = "Weir's nodes close the user's connections and end its delegation tokens; " +
	"Apache Kafka's do not."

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
	resp, err := client.Send[*kmsg.DescribeUserSCRAMCredentialsResponse](ctx, c, "describeUserScramCredentials", req)
	if err != nil {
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

// The iterations of SCRAM that RFC 5802 demands, and the most that brokers allow.
const (
	MinSCRAMIterations = 4096
	MaxSCRAMIterations = 16384
)

// SCRAMPassword is a salted password for one mechanism.
type SCRAMPassword struct {
	SCRAMCredential
	salt, salted []byte
}

// HashPassword salts a password for one of SCRAMMechanisms.
func HashPassword(mechanism, password string, iterations int) (p SCRAMPassword, err error) {
	algorithm := sha256.New
	if mechanism == SCRAMMechanisms[1] {
		algorithm = sha512.New
	}
	p.Mechanism, p.Iterations = mechanism, int32(iterations)
	if p.salt, err = scram.NewSalt(rand.Reader); err != nil {
		return p, err
	}
	p.salted, err = pbkdf2.Key(algorithm, password, p.salt, iterations, algorithm().Size())
	return p, err
}

// AlterSCRAM sets a user's passwords and deletes those of the named mechanisms, in one request.
func AlterSCRAM(ctx context.Context, c *client.Client, user string, set []SCRAMPassword, remove []string) error {
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, p := range set {
		req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: user, Mechanism: numberMechanism(p.Mechanism), Iterations: p.Iterations,
			Salt: p.salt, SaltedPassword: p.salted,
		})
	}
	for _, mechanism := range remove {
		deletion := kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: user, Mechanism: numberMechanism(mechanism)}
		req.Deletions = append(req.Deletions, deletion)
	}
	existed := len(remove) > 0 && hasCredentials(ctx, c, user, remove)
	resp, delivery, err := client.Exchange[*kmsg.AlterUserSCRAMCredentialsResponse](ctx, c, "alterUserScramCredentials", client.Routed, req)
	if err != nil {
		return err
	}
	for _, r := range resp.Results {
		if err := delivery.Refused(r.ErrorCode, r.ErrorMessage, existed); err != nil {
			return err
		}
	}
	return nil
}

func numberMechanism(name string) int8 { return int8(slices.Index(SCRAMMechanisms, name) + 1) }

// hasCredentials reports whether a user is seen to have a password for each of the mechanisms.
func hasCredentials(ctx context.Context, c *client.Client, user string, mechanisms []string) bool {
	users, err := SCRAMUsers(ctx, c, user)
	return err == nil && len(users) == 1 && !slices.ContainsFunc(mechanisms, func(m string) bool {
		return !slices.ContainsFunc(users[0].Credentials, func(has SCRAMCredential) bool { return has.Mechanism == m })
	})
}

// The quotas of users and client ids, and those of IP addresses.
var (
	ClientQuotaKeys = []string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"}
	IPQuotaKeys     = []string{"connection_creation_rate"}
)

// AlterQuotas sets or removes quotas of one entity.
func AlterQuotas(ctx context.Context, c *client.Client, entry kmsg.AlterClientQuotasRequestEntry, validateOnly bool) error {
	req := &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{entry}, ValidateOnly: validateOnly}
	_, err := client.SendWhole[kmsg.Response](ctx, c, "alterClientQuotas", client.Routed, req)
	return err
}

// Quotas returns the quotas that a request matches. One without components matches all.
func Quotas(ctx context.Context, c *client.Client, req *kmsg.DescribeClientQuotasRequest) ([]kmsg.DescribeClientQuotasResponseEntry, error) {
	resp, err := client.Send[*kmsg.DescribeClientQuotasResponse](ctx, c, "describeClientQuotas", req)
	if err != nil {
		return nil, err
	}
	return resp.Entries, nil
}
