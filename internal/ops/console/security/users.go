package security

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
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

// userForm never fills in the password fields, so that no page contains a password.
func userForm(r *web.Request) (web.Page, error) {
	title, action, chosen := "Add user", setUserPath, admin.SCRAMMechanisms
	name := ui.Input(ui.Field{Label: "Name", Name: "name", Value: r.Value("name"), Required: true}, h.AutoFocus())
	if user := r.Value("user"); user != "" {
		users, err := admin.ReadPasswords(r.Ctx, r.Client, user)
		if err != nil {
			return web.Page{}, web.Needs(err, "DESCRIBE on the cluster")
		}
		chosen = users[user].Mechanisms()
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
		}),
	), nil
}

// takePassword removes the password from the form, which is kept for Edit.
func takePassword(r *web.Request) (string, error) {
	password, again := r.Value("password"), r.Value("again")
	r.Form.Del("password")
	r.Form.Del("again")
	switch {
	case password == "":
		return "", web.Invalid("Enter a password.")
	case password != again:
		return "", web.Invalid("The two passwords differ.")
	}
	return password, nil
}

func parseMechanisms(r *web.Request) (admin.Passwords, error) {
	iterations, err := r.Int("iterations", admin.MinSCRAMIterations, admin.MinSCRAMIterations, admin.MaxSCRAMIterations)
	if err != nil {
		return nil, err
	}
	chosen := admin.Passwords{}
	for _, mechanism := range admin.SCRAMMechanisms {
		if slices.Contains(r.Form["mechanism"], mechanism) {
			chosen[mechanism] = int(iterations)
		}
	}
	if len(chosen) == 0 {
		return nil, web.Invalid("Choose at least one mechanism.")
	}
	return chosen, nil
}

func renderAccess(title string, access admin.UserAccess) g.Node {
	lines := g.Map(access.List(), func(line string) g.Node { return h.P(ui.Text(line)) })
	return g.If(!access.IsEmpty(), ui.Notice(ui.Info, title, lines))
}

func renderUser(user string, passwords admin.Passwords) g.Node {
	return ui.Facts(ui.Fact{Label: "User", Value: ui.Name(user)},
		ui.Fact{Label: "Mechanisms", Value: ui.Text(strings.Join(passwords.Mechanisms(), ", "))})
}

func planSetUser(r *web.Request) (*web.Change, error) {
	user := cmp.Or(r.Value("user"), strings.TrimSpace(r.Value("name")))
	password, passwordErr := takePassword(r)
	chosen, mechanismErr := parseMechanisms(r)
	if user == "" {
		return nil, web.Invalid("Enter the user's name.")
	}
	if err := cmp.Or(checkLengths(user), passwordErr, mechanismErr); err != nil {
		return nil, err
	}
	plan, err := admin.PlanPassword(r.Ctx, r.Client, r.NewJudge(), user, password, chosen)
	if err != nil {
		return nil, web.Needs(err, "DESCRIBE on the cluster")
	}
	var commands []string
	alter := r.Command("configs", append([]string{"--alter"}, web.Flag("--user", user)...)...)
	for _, mechanism := range chosen.Mechanisms() {
		// A placeholder would become the password if the line were pasted. With an unset variable, the shell stops.
		const format = `%s --add-config "%s=[iterations=%d,password=${PASSWORD:?}]"`
		commands = append(commands, fmt.Sprintf(format, alter, mechanism, chosen[mechanism]))
	}
	change := &web.Change{
		Title: "Add user " + user, Action: "Add user", Back: usersPath, Command: strings.Join(commands, "\n"),
		Preview: g.Group{
			renderUser(user, chosen), renderAccess(admin.InheritedAccess, plan.Inherited),
			g.If(user == r.Identity.User(), warning(ui.Warn, "This is your own user",
				"You will have to sign in again, or to start the console with the new password.")),
		},
		Run: func(r *web.Request) (web.Result, error) {
			err := web.Needs(plan.Apply(r.Ctx, r.Client), "ALTER on the cluster")
			return web.Result{Text: "The password of " + user + " was set."}, err
		},
	}
	if plan.Old != nil {
		change.Title, change.Action = "Set the password of "+user, "Set password"
	}
	change.ShowRisks(plan.Risks, user)
	return change, nil
}

func planDeleteUser(r *web.Request) (*web.Change, error) {
	user, purge := r.Value("user"), r.Value("purge") != ""
	if err := checkLengths(user); err != nil {
		return nil, err
	}
	users, err := admin.ReadPasswords(r.Ctx, r.Client, user)
	if err != nil || users[user] == nil {
		return nil, cmp.Or(web.Needs(err, "DESCRIBE on the cluster"), web.NotFound("There is no SCRAM user %s.", user))
	}
	plan, err := admin.PlanUserDeletion(r.Ctx, r.Client, r.NewJudge(), users, purge)
	if err != nil {
		return nil, web.Needs(err, "ALTER_CONFIGS on the cluster")
	}
	args := []string{user}
	if strings.HasPrefix(user, "-") {
		args = []string{"--", user}
	}
	change := &web.Change{
		Title: "Delete user " + user, Action: "Delete user", Back: usersPath, Confirm: user,
		Command: r.Command("user delete", args...),
		Preview: g.Group{
			renderUser(user, users[user]), h.P(ui.Text(admin.UserDeletionEffects)),
			renderAccess(plan.DescribeAccess(), plan.Access),
		},
		Run: func(r *web.Request) (web.Result, error) {
			err := plan.Apply(r.Ctx, r.Client, r.NewJudge(), func([]string) {})
			return web.Result{Text: "User " + user + " was deleted."}, web.Needs(err, "ALTER on the cluster")
		},
	}
	switch {
	case purge:
		change.Title += " with its ACLs and quotas"
		change.Command = r.Command("user delete", append([]string{"--purge"}, args...)...)
		change.Variant = ui.Link{Label: "Keep its ACLs and quotas", URL: ui.URL(deleteUserPath, "user", user)}
	case !plan.Access.IsEmpty():
		address := ui.URL(deleteUserPath, "user", user, "purge", "1")
		change.Variant = ui.Link{Label: "Delete its ACLs and quotas too", URL: address}
	}
	change.ShowRisks(plan.Risks, user)
	return change, nil
}
