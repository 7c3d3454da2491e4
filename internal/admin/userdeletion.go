package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"weir/internal/admin/client"
	"weir/internal/cli"
)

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
		for _, risk := range j.JudgePasswords(name, users[name].Mechanisms()...) {
			if !slices.Contains(d.Risks, risk) {
				d.Risks = append(d.Risks, risk)
			}
		}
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
// It calls deleted after each user.
func (d *UserDeletion) Apply(ctx context.Context, c *client.Client, j Judge, deleted func(user string)) error {
	if err := checkPasswords(ctx, c, d.Users); err != nil {
		return err
	}
	if d.acls != nil {
		if err := d.acls.check(ctx, c, j); err != nil {
			return err
		}
	}
	names := slices.Sorted(maps.Keys(d.Users))
	if i := slices.Index(names, d.caller); i >= 0 { // last, because that closes this connection
		names = append(slices.Delete(names, i, i+1), d.caller)
	}
	for _, user := range names {
		mechanisms := d.Users[user].Mechanisms()
		remove := func(i int) error { return AlterSCRAM(ctx, c, user, nil, mechanisms[i:i+1]) }
		if err := alterEach(user, mechanisms, remove); err != nil {
			return err
		}
		deleted(user)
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

func (d *UserDeletion) removeQuotas(ctx context.Context, c *client.Client, validateOnly bool) error {
	for _, q := range d.Access.Quotas {
		entry := NewQuotaEntry(q.Entity)
		for key := range q.Limits {
			entry.Ops = append(entry.Ops, QuotaEdit{Key: key, Remove: true})
		}
		if err := AlterQuotas(ctx, c, entry, validateOnly); err != nil {
			return err
		}
	}
	return nil
}
