package access

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"weir/internal/admin"
	"weir/internal/cli"
	"weir/internal/tool/internal/short"
)

// DefaultMechanism is that of a new user.
const DefaultMechanism = "SCRAM-SHA-512"

// Credentials describe a password to store.
type Credentials struct {
	Password   PasswordSource
	Mechanism  string // "" for those that the user has, or DefaultMechanism
	Iterations int    // 0 for those that the user has, or the minimum
}

// iterationsByMechanism is what brokers reveal about a user.
type iterationsByMechanism map[string]int

func (m iterationsByMechanism) mechanisms() []string { return slices.Sorted(maps.Keys(m)) }

func readUsers(ctx context.Context, s *short.Session, names ...string) (map[string]iterationsByMechanism, error) {
	found, err := admin.SCRAMUsers(ctx, s.Client, names...)
	users := map[string]iterationsByMechanism{}
	for _, u := range found {
		users[u.Name] = iterationsByMechanism{}
		for _, c := range u.Credentials {
			users[u.Name][c.Mechanism] = int(c.Iterations)
		}
	}
	return users, explainRefusal(err, "DESCRIBE")
}

// findUsers fails unless all the users exist.
func findUsers(ctx context.Context, s *short.Session, names ...string) (map[string]iterationsByMechanism, error) {
	all, err := readUsers(ctx, s)
	if err != nil {
		return nil, err
	}
	found := map[string]iterationsByMechanism{}
	for _, name := range names {
		if all[name] == nil {
			return nil, short.NotFound("SCRAM user", name, slices.Sorted(maps.Keys(all)), "weir user list shows all")
		}
		found[name] = all[name]
	}
	return found, nil
}

func tabulateUsers(users map[string]iterationsByMechanism) cli.Table {
	table := cli.Table{Columns: []string{"user", "mechanisms"}}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		table.Add(name, users[name].mechanisms())
	}
	return table
}

// ListUsers prints the SCRAM users.
func ListUsers(ctx context.Context, s *short.Session) error {
	users, err := readUsers(ctx, s)
	if err != nil {
		return err
	}
	return s.Print(tabulateUsers(users))
}

func checkUserName(name string) error {
	switch {
	case name == "" || name != strings.TrimSpace(name):
		return cli.Misusef("the user's name is empty, or begins or ends with a space")
	case strings.HasPrefix(name, "User:"), strings.HasPrefix(name, "Group:"):
		return cli.Misusef("give the name that the user logs in with; User: and Group: belong only in ACLs")
	}
	return nil
}

// CreateUser adds a SCRAM user. It leaves one that exists as it is.
func CreateUser(ctx context.Context, s *short.Session, name string, c Credentials, ifNotExists bool) error {
	if err := checkUserName(name); err != nil {
		return err
	}
	users, err := readUsers(ctx, s, name)
	switch {
	case err != nil:
		return err
	case users[name] == nil:
		return storePassword(ctx, s, name, c, nil)
	case !ifNotExists:
		return &cli.Failure{Text: "user " + name + " exists already", Hint: "see weir user set-password", Code: 1}
	}
	s.Reportf("User %s exists already with %s, and was left as it is.",
		name, cli.Join(users[name].mechanisms(), " and "))
	if wanted := cmp.Or(c.Mechanism, DefaultMechanism); users[name][wanted] == 0 {
		s.Errorf("Warning: the user has no password for %s; weir user set-password --mechanism adds one.", wanted)
	}
	return s.PrintData(tabulateUsers(users))
}

// SetPassword asks, and replaces the password of a user.
func SetPassword(ctx context.Context, s *short.Session, name string, c Credentials) error {
	users, err := findUsers(ctx, s, name)
	if err != nil {
		return err
	}
	return storePassword(ctx, s, name, c, users[name])
}

// choose returns what to store for a user who has the old credentials.
func (c Credentials) choose(old iterationsByMechanism) iterationsByMechanism {
	mechanisms := []string{DefaultMechanism}
	if c.Mechanism != "" {
		mechanisms = []string{c.Mechanism}
	} else if old != nil {
		mechanisms = old.mechanisms()
	}
	chosen := iterationsByMechanism{}
	for _, mechanism := range mechanisms {
		chosen[mechanism] = cmp.Or(c.Iterations, old[mechanism], admin.MinSCRAMIterations)
	}
	return chosen
}

func storePassword(ctx context.Context, s *short.Session, name string, c Credentials, old iterationsByMechanism) error {
	password, err := c.Password.read(ctx, s.Env)
	if err != nil {
		return err
	}
	chosen := c.choose(old)
	if err := s.Print(tabulateUsers(map[string]iterationsByMechanism{name: chosen})); err != nil {
		return err
	}
	kept := subtract(old.mechanisms(), chosen.mechanisms())
	for _, mechanism := range kept {
		s.Errorf("Warning: the old password stays valid for %s.", mechanism)
	}
	risks := s.NewJudge(ctx).JudgePasswords(name, subtract(old.mechanisms(), kept)...)
	if err := s.ConfirmRisks(ctx, risks, "replace the password of %s", name); err != nil {
		return err
	}
	err = alterEach(name, chosen.mechanisms(), func(mechanism string) error {
		hashed, err := admin.HashPassword(mechanism, password, chosen[mechanism])
		if err != nil {
			return err
		}
		return admin.AlterSCRAM(ctx, s.Client, name, []admin.SCRAMPassword{hashed}, nil)
	})
	if err != nil {
		return err
	}
	awaitMechanisms(ctx, s, name, len(kept)+len(chosen))
	if old == nil {
		s.Reportf("Created user %s.", name)
	} else {
		s.Reportf("Set the password of %s.", name)
		s.Errorf("Open connections and delegation tokens stay valid. To cut them off, run weir user delete, " +
			"and then weir user create.")
	}
	return nil
}

// DeleteUsers asks, and deletes all passwords of the users.
func DeleteUsers(ctx context.Context, s *short.Session, names []string) error {
	names = short.Unique(names)
	users, err := findUsers(ctx, s, names...)
	if err != nil {
		return err
	}
	if err := s.Print(tabulateUsers(users)); err != nil {
		return err
	}
	s.Errorf("%s", admin.UserDeletionEffects)
	judge := s.NewJudge(ctx)
	var risks []admin.Risk
	for _, name := range names {
		risks = append(risks, subtract(judge.JudgePasswords(name, users[name].mechanisms()...), risks)...)
	}
	s.Warn(risks)
	if err := s.Confirm(ctx, "delete %s", short.Count(len(names), "user")); err != nil {
		return err
	}
	for _, name := range names {
		err := alterEach(name, users[name].mechanisms(), func(mechanism string) error {
			return admin.AlterSCRAM(ctx, s.Client, name, nil, []string{mechanism})
		})
		if err != nil {
			return err
		}
		awaitMechanisms(ctx, s, name, 0)
		s.Reportf("Deleted user %s.", name)
	}
	return nil
}

// alterEach makes one change after the other, because brokers refuse two changes of a user in one request.
func alterEach(user string, mechanisms []string, alter func(mechanism string) error) error {
	for i, mechanism := range mechanisms {
		err := alter(mechanism)
		if err != nil && i > 0 {
			err = fmt.Errorf("%s of %s was changed, but %s failed: %w", mechanisms[i-1], user, mechanism, err)
		}
		if err != nil {
			return explainRefusal(err, "ALTER")
		}
	}
	return nil
}

// awaitMechanisms lets the next command of a script see the change.
func awaitMechanisms(ctx context.Context, s *short.Session, name string, count int) {
	short.Await(ctx, func() bool {
		users, err := readUsers(ctx, s, name)
		return err != nil || len(users[name]) == count
	})
}
