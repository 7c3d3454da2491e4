package security

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/admin"
	"weir/internal/console/ui"
	"weir/internal/console/web"
)

func userTable(r *web.Request) (g.Node, error) {
	users, err := admin.SCRAMUsers(r.Ctx, r.Client)
	if err != nil {
		return nil, err
	}
	name := func(u admin.SCRAMUser) string { return u.Name }
	columns := []ui.Column[admin.SCRAMUser]{nameColumn("User", name)}
	for _, mechanism := range admin.SCRAMMechanisms {
		columns = append(columns, ui.Column[admin.SCRAMUser]{Title: mechanism, Cell: func(u admin.SCRAMUser) g.Node {
			for _, c := range u.Credentials {
				if c.Mechanism == mechanism {
					return ui.Text(ui.Number(c.Iterations) + " iterations")
				}
			}
			return ui.None()
		}})
	}
	columns = append(columns, actionsColumn(r, kmsg.ACLOperationAlter, "Set password",
		func(u admin.SCRAMUser) (string, string) {
			return ui.URL(setUserPath, "user", u.Name), ui.URL(deleteUserPath, "user", u.Name)
		}))
	return ui.Table[admin.SCRAMUser]{
		URL: r.URL, Noun: "users", Search: name, Sort: "user", Columns: columns,
		Empty: ui.Empty("No SCRAM users", "Users of PLAIN, OAuth, Kerberos and certificates are not stored in the cluster."),
	}.Render(users), nil
}

// mechanismsOf returns the mechanisms for which a user has a password, sorted.
func mechanismsOf(r *web.Request, user string) (mechanisms []string, _ error) {
	found, err := admin.SCRAMUsers(r.Ctx, r.Client, user)
	for _, u := range found {
		for _, c := range u.Credentials {
			mechanisms = append(mechanisms, c.Mechanism)
		}
	}
	slices.Sort(mechanisms)
	return mechanisms, web.Needs(err, "DESCRIBE on the cluster")
}

// checkMechanisms fails if the user's passwords are no longer those that a preview was based on.
func checkMechanisms(r *web.Request, user string, previewed []string) error {
	now, err := mechanismsOf(r, user)
	if err == nil && !slices.Equal(now, previewed) {
		return errors.New("the user has changed since the preview, so nothing was changed")
	}
	return err
}

// userForm never fills in the password fields, so that no page contains a password.
func userForm(r *web.Request) (web.Page, error) {
	title, action, chosen := "Add user", setUserPath, admin.SCRAMMechanisms
	name := ui.Input(ui.Field{Label: "Name", Name: "name", Value: r.Value("name"), Required: true}, h.AutoFocus(), h.AutoComplete("off"))
	if user := r.Value("user"); user != "" {
		var err error
		if chosen, err = mechanismsOf(r, user); err != nil {
			return web.Page{}, err
		}
		title, action, name = "Set password", ui.URL(setUserPath, "user", user), ui.Facts(ui.Fact{Label: "User", Value: ui.Name(user)})
	}
	if r.Form.Has("mechanism") {
		chosen = r.Form["mechanism"]
	}
	password := func(label, name string) g.Node {
		return ui.Input(ui.Field{Label: label, Name: name, Type: "password", Required: true}, h.AutoComplete("new-password"))
	}
	return formPage(title, action, usersPath, name,
		ui.Fields(password("Password", "password"), password("Repeat the password", "again")),
		ui.Checkboxes(ui.Field{Label: "Mechanisms", Name: "mechanism", Hint: "A mechanism works only on listeners that enable it."},
			admin.SCRAMMechanisms, chosen),
		ui.Input(ui.Field{
			Label: "Iterations", Name: "iterations", Value: r.Value("iterations"), Type: "number", Placeholder: ui.ID(admin.MinSCRAMIterations),
		}, h.Min(ui.ID(admin.MinSCRAMIterations)), h.Max(ui.ID(admin.MaxSCRAMIterations))),
	), nil
}

// parsePasswords hashes the password at once, so that a pending change does not hold it.
func parsePasswords(r *web.Request) (passwords []admin.SCRAMPassword, _ error) {
	iterations, err := r.Int("iterations", admin.MinSCRAMIterations, admin.MinSCRAMIterations, admin.MaxSCRAMIterations)
	switch {
	case err != nil:
		return nil, err
	case r.Value("password") == "":
		return nil, web.Invalid("Enter a password.")
	case r.Value("password") != r.Value("again"):
		return nil, web.Invalid("The two passwords differ.")
	}
	for _, mechanism := range admin.SCRAMMechanisms {
		if !slices.Contains(r.Form["mechanism"], mechanism) {
			continue
		}
		p, err := admin.HashPassword(mechanism, r.Value("password"), int(iterations))
		if err != nil {
			return nil, err
		}
		passwords = append(passwords, p)
	}
	if passwords == nil {
		return nil, web.Invalid("Choose at least one mechanism.")
	}
	return passwords, nil
}

func userCommand(r *web.Request, user string, more ...string) string {
	return r.Command("configs", slices.Concat([]string{"--alter"}, web.Flag("--user", user), more)...)
}

func selfWarning(r *web.Request, user, consequence string) g.Node {
	return g.If(user == r.Identity.User(), warning(ui.Bad, "This is your own user", consequence))
}

func planSetUser(r *web.Request) (*web.Change, error) {
	user := cmp.Or(r.Value("user"), strings.TrimSpace(r.Value("name")))
	if user == "" {
		return nil, web.Invalid("Enter the user's name.")
	}
	passwords, err := parsePasswords(r)
	if err := cmp.Or(checkLengths(user), err); err != nil {
		return nil, err
	}
	existing, err := mechanismsOf(r, user)
	if err != nil {
		return nil, err
	}
	var mechanisms, commands []string
	for _, p := range passwords {
		mechanisms = append(mechanisms, p.Mechanism)
		// A placeholder would become the password if the line were pasted as it is. With an unset variable, the shell stops.
		commands = append(commands,
			userCommand(r, user)+fmt.Sprintf(` --add-config "%s=[iterations=%d,password=${PASSWORD:?}]"`, p.Mechanism, p.Iterations))
	}
	kept := slices.DeleteFunc(slices.Clone(existing), func(m string) bool { return slices.Contains(mechanisms, m) })
	change := &web.Change{Title: "Add user " + user, Action: "Add user", Back: usersPath, Command: strings.Join(commands, "\n")}
	if existing != nil {
		change.Title, change.Action, change.Confirm = "Set the password of "+user, "Set password", user
	}
	change.Preview = g.Group{
		ui.Facts(ui.Fact{Label: "User", Value: ui.Name(user)}, ui.Fact{Label: "Mechanisms", Value: ui.Text(strings.Join(mechanisms, ", "))}),
		g.If(strings.HasPrefix(user, "User:"), warning(ui.Warn, "The name begins with User:", "That prefix belongs in ACLs, not in a login name.")),
		g.If(len(kept) > 0, warning(ui.Warn, "The password for "+strings.Join(kept, ", ")+" stays valid", "Choose that mechanism too to replace it.")),
		selfWarning(r, user, "The console keeps using the old password, and is locked out until you sign in or start it with the new one."),
	}
	replaced := slices.DeleteFunc(slices.Clone(existing), func(m string) bool { return slices.Contains(kept, m) })
	change.ShowRisks(r.NewJudge().JudgePasswords(user, replaced...), user)
	change.Run = func(r *web.Request) (web.Result, error) {
		if err := checkMechanisms(r, user, existing); err != nil {
			return web.Result{}, err
		}
		err := eachMechanism(mechanisms, func(i int) error { return admin.AlterSCRAM(r.Ctx, r.Client, user, passwords[i:i+1], nil) })
		return web.Result{Text: "The password of " + user + " was set."}, err
	}
	return change, nil
}

func planDeleteUser(r *web.Request) (*web.Change, error) {
	user := r.Value("user")
	if err := checkLengths(user); err != nil {
		return nil, err
	}
	mechanisms, err := mechanismsOf(r, user)
	if err != nil || mechanisms == nil {
		return nil, cmp.Or(err, web.NotFound("There is no SCRAM user %s.", user))
	}
	var commands []string
	for _, mechanism := range mechanisms {
		commands = append(commands, userCommand(r, user, "--delete-config", mechanism))
	}
	change := &web.Change{
		Title: "Delete user " + user, Action: "Delete user", Back: usersPath, Confirm: user, Command: strings.Join(commands, "\n"),
		Preview: g.Group{
			warning(ui.Warn, "The user can no longer log in with "+strings.Join(mechanisms, " or "),
				admin.UserDeletionEffects),
			selfWarning(r, user, "You are locked out, and cannot undo this."),
		},
		Run: func(r *web.Request) (web.Result, error) {
			if err := checkMechanisms(r, user, mechanisms); err != nil {
				return web.Result{}, err
			}
			err := eachMechanism(mechanisms, func(i int) error { return admin.AlterSCRAM(r.Ctx, r.Client, user, nil, mechanisms[i:i+1]) })
			return web.Result{Text: "User " + user + " was deleted."}, err
		},
	}
	change.ShowRisks(r.NewJudge().JudgePasswords(user, mechanisms...), user)
	return change, nil
}

// eachMechanism makes one change after the other, because brokers refuse two changes of a user in one request.
func eachMechanism(mechanisms []string, alter func(i int) error) error {
	for i, mechanism := range mechanisms {
		if err := alter(i); err != nil && i > 0 {
			return partialFailure(mechanisms[i-1]+" was changed, but "+mechanism+" was not", err)
		} else if err != nil {
			return web.Needs(err, "ALTER on the cluster")
		}
	}
	return nil
}
