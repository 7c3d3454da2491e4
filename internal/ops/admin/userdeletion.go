package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// usersPerRequest stays below the controller's limit of 10,000 records.
const usersPerRequest = 1000

// UserDeletion deletes all passwords of some users.
type UserDeletion struct {
	Users  map[string]Passwords
	Access UserAccess
	Purges bool // it deletes Access too
	Risks  []Risk

	acls   *ACLPlan // nil unless it deletes some
	caller string
}

// PlanUserDeletion plans to delete users who exist, and with purge also their ACLs and quotas.
func PlanUserDeletion(
	ctx context.Context, c *client.Client, j Judge, users map[string]Passwords, purge bool,
) (*UserDeletion, error) {
	names := slices.Sorted(maps.Keys(users))
	access, all, err := readUserAccess(ctx, c, names...)
	if err != nil {
		return nil, err
	}
	d := &UserDeletion{Users: users, Access: access, Purges: purge, caller: j.Caller}
	for _, name := range names {
		d.Risks = appendNew(d.Risks, j.JudgePasswords(name, users[name].Mechanisms()...))
	}
	_, isOwn := users[j.Caller]
	if isOwn {
		d.Risks = append(d.Risks, Risk{RiskLocksOutCaller, j.Caller + " is your own user, so you cannot undo this."})
	}
	switch {
	case !purge:
		return d, nil
	case isOwn:
		return nil, cli.Misusef("you cannot delete your own user together with its ACLs, which the deletion needs")
	case access.UnreadQuotas != nil:
		return nil, stopHalfway(access.UnreadQuotas, "the quotas, which need DESCRIBE_CONFIGS, could not be read")
	}
	if len(access.ACLs) > 0 {
		d.acls = newACLPlan(j, all, nil, access.ACLs)
		d.Risks = append(d.Risks, d.acls.Risks...)
	}
	return d, d.removeQuotas(ctx, c, true)
}

// DescribeAccess returns what to say before the lines of Access.
func (d *UserDeletion) DescribeAccess() string {
	if d.Purges {
		return "These ACLs and quotas are deleted too"
	}
	return "These ACLs and quotas stay, and apply to a later user of the same name"
}

// Apply deletes the passwords first, because the loss of a DENY or a quota would give their users more.
// It calls deleted with the users who have lost all passwords, also before it returns an error.
func (d *UserDeletion) Apply(ctx context.Context, c *client.Client, j Judge, deleted func(users []string)) error {
	if err := checkPasswords(ctx, c, d.Users); err != nil {
		return err
	}
	if d.acls != nil {
		if err := d.acls.check(ctx, c, j); err != nil {
			return err
		}
	}
	names := slices.Sorted(maps.Keys(d.Users))
	batches := slices.Collect(slices.Chunk(slices.DeleteFunc(names, d.isCaller), usersPerRequest))
	if d.Users[d.caller] != nil { // last, because that closes this connection
		batches = append(batches, []string{d.caller})
	}
	for _, batch := range batches {
		gone, err := d.deletePasswords(ctx, c, batch)
		deleted(gone)
		if err != nil {
			return err
		}
	}
	if !d.Purges {
		return nil
	}
	var err error
	if d.acls != nil {
		err = d.acls.send(ctx, c)
	}
	if err := cmp.Or(err, d.removeQuotas(ctx, c, false)); err != nil {
		return stopHalfway(err, "the passwords were deleted, but some ACLs or quotas were not")
	}
	return nil
}

func (d *UserDeletion) isCaller(user string) bool { return user == d.caller }

// deletePasswords sends a request for each mechanism, because brokers refuse two changes of a user in one.
func (d *UserDeletion) deletePasswords(ctx context.Context, c *client.Client, users []string) ([]string, error) {
	removed, failures := map[string]string{}, map[string]error{} // by user: the last mechanism, and the refusal
	for _, mechanism := range SCRAMMechanisms {
		holders := slices.DeleteFunc(slices.Clone(users), func(user string) bool {
			_, has := d.Users[user][mechanism]
			return !has || failures[user] != nil
		})
		for user, err := range removePasswords(ctx, c, mechanism, holders) {
			switch {
			case err == nil:
				removed[user] = mechanism
			case removed[user] != "":
				const format = "%s of %s was changed, but %s was not"
				failures[user] = stopHalfway(err, format, removed[user], user, mechanism)
			case len(d.Users) > 1:
				failures[user] = cli.Wrap("deleting user "+user+": ", err)
			default:
				failures[user] = err
			}
		}
	}
	var gone []string
	var errs []error
	for _, user := range users {
		if failures[user] == nil {
			gone = append(gone, user)
		}
		errs = append(errs, failures[user])
	}
	if len(users) == 1 {
		return gone, errs[0]
	}
	return gone, cli.Wrap("", errors.Join(errs...))
}

// removePasswords returns a result for each of the users, whom the caller has just seen with that mechanism.
func removePasswords(ctx context.Context, c *client.Client, mechanism string, users []string) map[string]error {
	if len(users) == 0 {
		return nil
	}
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, user := range users {
		deletion := kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: user, Mechanism: numberMechanism(mechanism)}
		req.Deletions = append(req.Deletions, deletion)
	}
	const call = "alterUserScramCredentials"
	resp, delivery, err := client.Exchange[*kmsg.AlterUserSCRAMCredentialsResponse](ctx, c, call, client.Routed, req)
	results := map[string]error{}
	for _, user := range users {
		results[user] = cmp.Or(err, errors.New("the response says nothing about it"))
	}
	if err != nil {
		return results
	}
	for _, r := range resp.Results {
		results[r.User] = delivery.Refused(r.ErrorCode, r.ErrorMessage, true)
	}
	return results
}

func (d *UserDeletion) removeQuotas(ctx context.Context, c *client.Client, validateOnly bool) error {
	for batch := range slices.Chunk(d.Access.Quotas, usersPerRequest) {
		req := &kmsg.AlterClientQuotasRequest{ValidateOnly: validateOnly}
		for _, q := range batch {
			entry := NewQuotaEntry(q.Entity)
			for key := range q.Limits {
				entry.Ops = append(entry.Ops, QuotaEdit{Key: key, Remove: true})
			}
			req.Entries = append(req.Entries, entry)
		}
		if _, err := client.SendWhole[kmsg.Response](ctx, c, "alterClientQuotas", client.Routed, req); err != nil {
			return err
		}
	}
	return nil
}
