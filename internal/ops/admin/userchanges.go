package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/security/principal"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// ErrStalePlan means that a plan was not carried out, because it no longer fits the cluster.
var ErrStalePlan = errors.New("changed since the preview, so nothing was changed")

// Passwords is what brokers reveal about a user: the iterations by mechanism.
type Passwords map[string]int

// Mechanisms returns them sorted.
func (p Passwords) Mechanisms() []string { return slices.Sorted(maps.Keys(p)) }

// ReadPasswords returns those of the named users who exist; without names, all.
func ReadPasswords(ctx context.Context, c *client.Client, names ...string) (map[string]Passwords, error) {
	found, err := SCRAMUsers(ctx, c, names...)
	users := map[string]Passwords{}
	for _, u := range found {
		users[u.Name] = Passwords{}
		for _, credential := range u.Credentials {
			users[u.Name][credential.Mechanism] = int(credential.Iterations)
		}
	}
	return users, err
}

// CheckUserName refuses a name that brokers would store although nobody logs in with it.
func CheckUserName(name string) error {
	switch {
	case name == "" || name != strings.TrimSpace(name):
		return cli.Misusef("the user's name is empty, or begins or ends with a space")
	case strings.HasPrefix(name, "User:"), strings.HasPrefix(name, "Group:"):
		return cli.Misusef("give the name that the user logs in with; User: and Group: belong only in ACLs")
	}
	return nil
}

// UserAccess is the ACLs and quotas that name a user. They do not depend on its passwords.
type UserAccess struct {
	ACLs         []Binding
	Quotas       []Quota
	UnreadQuotas error // why the quotas are unknown; they need another right than users and ACLs do
}

// IsEmpty reports whether there is known to be nothing.
func (a UserAccess) IsEmpty() bool { return len(a.ACLs)+len(a.Quotas) == 0 && a.UnreadQuotas == nil }

// List returns a line for each ACL and each limit.
func (a UserAccess) List() (lines []string) {
	for _, b := range a.ACLs {
		lines = append(lines, b.Describe())
	}
	for _, q := range a.Quotas {
		for key, limit := range q.Limits {
			lines = append(lines, fmt.Sprintf("%s %s for %s", key, FormatLimit(key, limit), QuotaEntity(q.Entity)))
		}
	}
	slices.Sort(lines)
	if a.UnreadQuotas != nil {
		lines = append(lines, "its quotas, which could not be read: "+a.UnreadQuotas.Error())
	}
	return lines
}

// readUserAccess also returns all ACLs of the cluster.
func readUserAccess(ctx context.Context, c *client.Client, users ...string) (a UserAccess, all []Binding, err error) {
	all, err = AllACLs(ctx, c)
	if err != nil && !errors.Is(err, kerr.SecurityDisabled) {
		return a, nil, err
	}
	a.ACLs = slices.DeleteFunc(slices.Clone(all), func(b Binding) bool {
		isNamed := func(user string) bool { return b.Principal == principal.User(user).String() }
		return b.Principal == everyUser || !slices.ContainsFunc(users, isNamed)
	})
	a.Quotas, a.UnreadQuotas = ReadQuotas(ctx, c)
	a.Quotas = slices.DeleteFunc(a.Quotas, func(q Quota) bool {
		return q.Entity["user"] == nil || !slices.Contains(users, *q.Entity["user"])
	})
	return a, all, nil
}

// InheritedAccess is what to say before the lines of a new user's access.
const InheritedAccess = "The new user inherits these ACLs and quotas"

// PasswordPlan adds a user, or sets its password.
type PasswordPlan struct {
	User      string
	Old, New  Passwords  // Old is nil for a new user
	Inherited UserAccess // of a new user, with the ACLs for all users
	Risks     []Risk

	hashed  []SCRAMPassword
	revokes bool
}

// PlanPassword plans to store a password for the chosen mechanisms. The plan holds only its hashes.
func PlanPassword(
	ctx context.Context, c *client.Client, j Judge, user, password string, chosen Passwords,
) (*PasswordPlan, error) {
	users, err := ReadPasswords(ctx, c, user)
	if err != nil {
		return nil, err
	}
	p := &PasswordPlan{User: user, Old: users[user], New: chosen}
	if p.Old == nil {
		if err := CheckUserName(user); err != nil {
			return nil, err
		}
		var all []Binding
		p.Inherited, all, err = readUserAccess(ctx, c, user)
		if err != nil {
			return nil, err
		}
		forAll := slices.DeleteFunc(all, func(b Binding) bool { return b.Principal != everyUser })
		p.Inherited.ACLs = append(p.Inherited.ACLs, forAll...)
	}
	for _, mechanism := range chosen.Mechanisms() {
		hashed, err := HashPassword(mechanism, password, chosen[mechanism])
		if err != nil {
			return nil, err
		}
		p.hashed = append(p.hashed, hashed)
	}
	var replaced []string
	for _, mechanism := range p.Old.Mechanisms() {
		if _, isReplaced := chosen[mechanism]; isReplaced {
			replaced = append(replaced, mechanism)
			continue
		}
		p.Risks = append(p.Risks, Risk{RiskKeepsPassword, "The old password for " + mechanism + " stays valid."})
	}
	p.Risks = append(j.JudgePasswords(user, replaced...), p.Risks...)
	return p, nil
}

// AddRevocation makes the plan end the user's open connections and delegation tokens at once. Brokers do that when a
// user loses its last password, so the plan deletes all of them before it stores the new one.
func (p *PasswordPlan) AddRevocation(j Judge) error {
	if p.User == j.Caller {
		return cli.Misusef("you cannot revoke your own login, because the command needs it to store the new password")
	}
	p.revokes, p.Risks = true, j.JudgePasswords(p.User, p.Old.Mechanisms()...)
	for _, mechanism := range p.Old.Mechanisms() {
		if _, isReplaced := p.New[mechanism]; !isReplaced {
			p.Risks = append(p.Risks, Risk{RiskEndsLogin, "The user will have no password for " + mechanism + "."})
		}
	}
	return nil
}

// Apply stores the password.
func (p *PasswordPlan) Apply(ctx context.Context, c *client.Client) error {
	if err := checkPasswords(ctx, c, map[string]Passwords{p.User: p.Old}); err != nil {
		return err
	}
	if p.revokes {
		deletion := UserDeletion{Users: map[string]Passwords{p.User: p.Old}}
		if _, err := deletion.deletePasswords(ctx, c, []string{p.User}); err != nil {
			return err
		}
	}
	err := alterEach(p.User, p.New.Mechanisms(), func(i int) error {
		return AlterSCRAM(ctx, c, p.User, p.hashed[i:i+1], nil)
	})
	if err != nil && p.revokes {
		return stopHalfway(err, "the old password is gone, so run weir user create if %s now has none", p.User)
	}
	return err
}

func checkPasswords(ctx context.Context, c *client.Client, planned map[string]Passwords) error {
	now, err := ReadPasswords(ctx, c, slices.Collect(maps.Keys(planned))...)
	if err != nil {
		return err
	}
	for user, passwords := range planned {
		if !slices.Equal(now[user].Mechanisms(), passwords.Mechanisms()) {
			return fmt.Errorf("user %s has %w", user, ErrStalePlan)
		}
	}
	return nil
}

// alterEach makes one change after the other, because brokers refuse two changes of a user in one request.
func alterEach(user string, mechanisms []string, alter func(i int) error) error {
	for i, mechanism := range mechanisms {
		err := alter(i)
		if err != nil && i > 0 {
			return stopHalfway(err, "%s of %s was changed, but %s was not", mechanisms[i-1], user, mechanism)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// stopHalfway does not wrap err, because a wrapped refusal is shown without what has been done.
func stopHalfway(err error, format string, args ...any) error {
	return errors.New(fmt.Sprintf(format, args...) + ": " + err.Error())
}
