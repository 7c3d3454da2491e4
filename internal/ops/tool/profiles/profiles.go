// Package profiles is weir profile: it saves, lists and chooses named clusters.
package profiles

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/profile"
	"weir/internal/ops/cli"
)

// Change is what weir profile set does to a profile, in this order.
type Change struct {
	File      string   // a properties file to copy; "" for none
	Settings  []string // key=value
	Bootstrap string   // "" keeps the address
	Unset     []string
}

// Set creates a profile or changes it.
func Set(e *cli.Env, store profile.Store, name string, c Change) error {
	old, err := store.Read(name)
	created := errors.Is(err, fs.ErrNotExist)
	if err != nil && !created {
		return err
	}
	added, err := c.added()
	if err != nil {
		return err
	}
	settings := client.Properties{}
	maps.Copy(settings, old.Settings)
	maps.Copy(settings, added)
	for _, key := range c.Unset {
		if _, ok := settings[key]; !ok {
			return cli.Failf("the profile %s has no setting %s", name, cli.HideSecret(key))
		}
		delete(settings, key)
	}
	address, err := settings.Address("the profile " + name)
	if err != nil {
		return err
	}
	if address == "" {
		return &cli.Failure{Text: "the profile " + name + " needs an address", Hint: "add -b HOST:PORT", Code: 1}
	}
	added.HintUnknown(e)
	if err := added.CheckProtocol(); err != nil && !strings.HasPrefix(added.Protocol(), "${") { // a reference is resolved at each use
		e.Hint("commands will refuse %v", err)
	}
	if err := store.Write(name, settings); err != nil {
		return err
	}
	if !created {
		e.Printf("Changed profile %s (%s).\n", name, address)
		return nil
	}
	e.Printf("Created profile %s (%s). Add --profile %[1]s to a command, or run: weir profile use %[1]s\n", name, address)
	return nil
}

// added returns the settings that the change sets.
func (c Change) added() (client.Properties, error) {
	out := client.Properties{}
	if c.File != "" {
		var err error
		if out, err = client.ReadProperties(c.File); err != nil {
			return nil, err
		}
	}
	for i, setting := range c.Settings {
		key, value, ok := strings.Cut(setting, "=")
		if !ok || key == "" || !utf8.ValidString(setting) { // not repeated: it may be a part of a secret
			return nil, cli.Failf("setting %d is not KEY=VALUE in UTF-8; a value with spaces needs quotes", i+1)
		}
		out[key] = value
	}
	if c.Bootstrap != "" {
		out["bootstrap.servers"] = c.Bootstrap
	}
	for key, value := range out {
		// A profile is used from every directory.
		if value = strings.TrimSpace(value); strings.HasSuffix(key, ".location") && value != "" && !strings.HasPrefix(value, "${") {
			path, err := filepath.Abs(value)
			if err != nil {
				return nil, err
			}
			out[key] = path
		}
	}
	return out, nil
}

// List prints the profiles. One that cannot be used has the reason in its row.
func List(e *cli.Env, store profile.Store, format cli.Format) error {
	names, err := store.Names()
	if err != nil {
		return err
	}
	current, err := store.Current()
	if err != nil {
		return err
	}
	if len(names) == 0 && format == "" {
		e.Hint("there are no profiles; weir profile set NAME -b HOST:PORT creates one")
		return nil
	}
	table := cli.Table{Columns: []string{"name", "current", "bootstrapServers", "protocol", "error"}}
	for _, name := range names {
		var problem any
		c, settings, err := client.ReadProfile(store, name)
		if err != nil {
			problem = err.Error()
		}
		table.Add(name, name == current, c.Bootstrap, settings.Protocol(), problem)
	}
	if format == "" {
		format = "table"
	}
	hintVariables(e)
	return e.Show(format, table)
}

// Show prints a profile, by default the current one, without its secrets.
func Show(e *cli.Env, store profile.Store, name string) (err error) {
	if name == "" {
		if name, err = store.Current(); err != nil {
			return err
		}
		if name == "" {
			return &cli.Failure{Text: "there is no current profile", Hint: "name one; weir profile list shows them", Code: 1}
		}
		hintVariables(e)
	}
	p, err := store.Read(name)
	if err != nil {
		return err
	}
	shown := map[string]string{}
	for key, value := range p.Settings {
		switch {
		case !client.IsKnownKey(key): // it may be a line of a secret that has lost its backslash
		case profile.IsSecret(key, value):
			shown[key] = "[hidden]"
		default:
			shown[key] = value
		}
	}
	e.Printf("# %s\n%s", p.Path, escape.Lines(profile.Format(shown)))
	client.Properties(p.Settings).HintUnknown(e)
	return p.CheckPrivate()
}

// Use makes a profile the current one, if commands can work with it.
func Use(e *cli.Env, store profile.Store, name string) error {
	c, _, err := client.ReadProfile(store, name)
	if err != nil {
		return err
	}
	if err := store.Use(name); err != nil {
		return err
	}
	e.Printf("The current profile is %s (%s).\n", name, c.Bootstrap)
	hintVariables(e)
	return nil
}

// UseNone returns to the local default.
func UseNone(e *cli.Env, store profile.Store) error {
	if err := store.UseNone(); err != nil {
		return err
	}
	printNoCurrent(e)
	return nil
}

func printNoCurrent(e *cli.Env) {
	e.Printf("There is no current profile, so the default is %s.\n", client.LocalAddress)
	hintVariables(e)
}

// Delete removes a profile.
func Delete(e *cli.Env, store profile.Store, name string) error {
	wasCurrent, err := store.Delete(name)
	if err != nil {
		return err
	}
	e.Printf("Deleted profile %s.\n", name)
	if wasCurrent {
		printNoCurrent(e)
	}
	return nil
}

func hintVariables(e *cli.Env) {
	for _, variable := range []string{client.BootstrapVariable, client.ProfileVariable} {
		if os.Getenv(variable) != "" {
			e.Hint("%s is set, and commands in this shell use it instead of the current profile", variable)
		}
	}
}
