package profiles

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/profile"
	"weir/internal/ops/cli"
)

func setUp(t *testing.T) (*cli.Env, profile.Store, *strings.Builder) {
	t.Chdir(t.TempDir())
	t.Setenv(client.BootstrapVariable, "")
	t.Setenv(client.ProfileVariable, "")
	var out strings.Builder
	return &cli.Env{Name: "weir profile", Stdout: &out, Stderr: &out}, profile.Store{Dir: t.TempDir()}, &out
}

func TestLifeOfProfile(t *testing.T) {
	e, store, out := setUp(t)
	file := "bootstrap.servers=old:1\nacks=1\nssl.truststore.location=ca.pem\nsasl.jaas.config=M required\n  password=\"hunter2\";\nhunter2Too\n"
	if err := errors.Join(
		os.WriteFile("client", []byte(file), 0o644),
		Set(e, store, "prod", Change{File: "client", Bootstrap: "prod:1"}),
		Set(e, store, "prod", Change{Settings: []string{"basic.auth.user.info=me:hunter2"}, Unset: []string{"acks"}}),
	); err != nil {
		t.Fatal(err)
	}
	if current, err := store.Current(); current != "" || err != nil {
		t.Errorf("a new profile became current: %q, %v", current, err)
	}
	if err := errors.Join(Use(e, store, "prod"), Show(e, store, ""), List(e, store, "json"), Delete(e, store, "prod")); err != nil {
		t.Fatal(err)
	}
	truststore, _ := filepath.Abs("ca.pem")
	for _, want := range []string{
		"\nbasic.auth.user.info=[hidden]\nbootstrap.servers=prod:1\nsasl.jaas.config=[hidden]\nssl.truststore.location=" + truststore + "\n",
		`"current": true`, "There is no current profile",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
	if strings.Contains(out.String(), "hunter2") || strings.Contains(out.String(), "acks=") {
		t.Errorf("the output has a secret or a removed setting:\n%s", out)
	}
	if current, err := store.Current(); current != "" || err != nil {
		t.Errorf("after its deletion the current profile is %q, %v", current, err)
	}
}

func TestRefusedChangesWriteNothing(t *testing.T) {
	e, store, _ := setUp(t)
	for want, change := range map[string]Change{
		"needs an address":         {Settings: []string{"acks=1"}},
		"Invalid url":              {Bootstrap: "host"},
		"setting 2 is not KEY=":    {Bootstrap: "a:1", Settings: []string{"ssl.key.password=a", "hunter2"}},
		"has no setting acks":      {Bootstrap: "a:1", Unset: []string{"acks"}},
		"no such file":             {Bootstrap: "a:1", File: "none"},
		"names the cluster is boo": {Settings: []string{"bootstrap.server=a:1"}},
	} {
		if err := Set(e, store, "p", change); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%+v: %v", change, err)
		}
	}
	for _, err := range []error{Use(e, store, "p"), Show(e, store, "p"), Delete(e, store, "p")} {
		if err == nil || !strings.Contains(err.Error(), "there is no profile p") {
			t.Errorf("got %v", err)
		}
	}
}

func TestUnusableSettingsAreExplained(t *testing.T) {
	for setting, want := range map[string]string{"security.protocol=SASL-SSL": "SASL_SSL", `bootstrap.servers="prod:1"`: "quotes"} {
		e, store, out := setUp(t)
		err := Set(e, store, "prod", Change{Settings: []string{"bootstrap.servers=prod:1", setting}})
		if said := fmt.Sprint(err, out); !strings.Contains(said, want) {
			t.Errorf("%s: %s", setting, said)
		}
	}
}
