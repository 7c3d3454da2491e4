package client

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/ops/admin/profile"
	"weir/internal/ops/cli"
)

const loginSettings = "security.protocol=SASL_SSL\nsasl.jaas.config=M required password=\"hunter2\";\n"

// useFiles makes a new directory the working directory and that of the profiles.
func useFiles(t *testing.T, files map[string]string) {
	t.Chdir(t.TempDir())
	t.Setenv(profile.DirVariable, ".")
	if err := os.Mkdir("profiles", 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestFindCluster(t *testing.T) {
	type flags = cli.ClusterFlags
	for name, c := range map[string]struct {
		flags                     flags
		address, profile, current string // the variables, and the file current-profile
		want, refusal, hint       string
	}{
		"nothing":                 {want: "127.0.0.1:9092 ."},
		"current profile":         {current: "prod", want: "prod:1 prod.properties"},
		"profile variable":        {profile: "test", current: "prod", want: "test:1 test.properties"},
		"variable gets no login":  {address: "env:1", current: "prod", want: "env:1 ."},
		"flag gets no login":      {flags: flags{Bootstrap: "flag:1"}, profile: "prod", want: "flag:1 ."},
		"flag needs no profiles":  {flags: flags{Bootstrap: "flag:1"}, address: "?", profile: "?", current: "?", want: "flag:1 ."},
		"flag and file":           {flags: flags{Bootstrap: "flag:1", Config: "other"}, want: "flag:1 other"},
		"flag and profile":        {flags: flags{Bootstrap: "flag:1", Profile: "prod"}, want: "flag:1 prod.properties"},
		"property":                {flags: flags{Properties: []string{"bootstrap.servers=p:1"}, Config: "other"}, current: "prod", want: "p:1 other"},
		"file":                    {flags: flags{Config: "other"}, current: "prod", want: "other:1 other"},
		"file over variable":      {flags: flags{Config: "other"}, address: "env:1", want: "other:1 other", hint: "WEIR_BOOTSTRAP_SERVER is not used"},
		"profile over variable":   {flags: flags{Profile: "test"}, profile: "prod", want: "test:1 test.properties", hint: "WEIR_PROFILE is not used"},
		"provider":                {flags: flags{Config: "provided"}, want: "provided:1 provided"},
		"controllers":             {flags: flags{Config: "quorum", TakesControllers: true}, want: "quorum:1 quorum controllers"},
		"tuning and variable":     {flags: flags{Config: "tuning"}, address: "env:1", want: "env:1 tuning"},
		"tuning and local broker": {flags: flags{Config: "tuning"}, want: "127.0.0.1:9092 tuning"},

		"login and default":       {flags: flags{Config: "login"}, refusal: "not sent to 127.0.0.1:9092"},
		"login and variable":      {flags: flags{Config: "login"}, address: "env:1", refusal: "not sent to env:1"},
		"keystore and variable":   {flags: flags{Properties: []string{"ssl.keystore.location=k"}}, address: "env:1", refusal: "not sent to env:1"},
		"login and profile":       {flags: flags{Config: "login"}, current: "test", refusal: "login has no bootstrap.servers"},
		"typed login and profile": {flags: flags{Properties: []string{"sasl.jaas.config=x"}}, current: "test", refusal: "names no cluster"},
		"file and profile":        {flags: flags{Config: "other", Profile: "test"}, refusal: "cannot be combined"},
		"both variables":          {address: "env:1", profile: "prod", refusal: "are both set"},
		"bad variable":            {address: "env", refusal: "WEIR_BOOTSTRAP_SERVER: Invalid url"},
		"mistyped profile":        {flags: flags{Profile: "prd"}, refusal: "there is no profile prd"},
		"mistyped variable":       {profile: "prd", refusal: "there is no profile prd"},
		"path as profile":         {flags: flags{Profile: "../other"}, refusal: "is not a profile name"},
		"current is gone":         {current: "old", refusal: "there is no profile old"},
		"current is empty":        {current: "\n", refusal: "does not hold the name"},
		"empty profile":           {current: "empty", refusal: "has no bootstrap.servers"},
		"damaged profile":         {current: "damaged", refusal: "damaged.properties"},
		"missing file":            {flags: flags{Config: "none"}, refusal: "no such file"},
		"misspelled key":          {flags: flags{Config: "typo"}, refusal: `"bootstrap.server"`},
		"empty key":               {flags: flags{Config: "blank"}, refusal: "blank: You must set"},
		"only controllers":        {flags: flags{Config: "quorum"}, refusal: "needs bootstrap.servers"},
	} {
		t.Run(name, func(t *testing.T) {
			files := map[string]string{
				"profiles/prod.properties": "bootstrap.servers=prod:1\n" + loginSettings, "profiles/test.properties": "bootstrap.servers=test:1",
				"profiles/empty.properties": "", "profiles/damaged.properties": "bootstrap.servers=a:1\nx=\\u12",
				"other": "bootstrap.servers = other:1 \n" + loginSettings, "login": loginSettings, "tuning": "acks=1", "quorum": "bootstrap.controllers=quorum:1",
				"typo": "bootstrap.server=a:1", "blank": "bootstrap.servers=",
				"provided": "config.providers=env\nconfig.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n" +
					"bootstrap.servers=${env:WEIR_TEST_ADDRESS}",
			}
			if c.current != "" {
				files["current-profile"] = c.current
			}
			useFiles(t, files)
			t.Setenv(BootstrapVariable, c.address)
			t.Setenv(ProfileVariable, c.profile)
			t.Setenv("WEIR_TEST_ADDRESS", "provided:1")
			var stderr strings.Builder
			found, err := FindCluster(&cli.Env{Stderr: &stderr}, c.flags)
			if c.refusal != "" {
				if err == nil || !strings.Contains(err.Error(), c.refusal) {
					t.Fatalf("got %+v and %v, want an error with %q", found, err, c.refusal)
				}
				return
			}
			got := found.Bootstrap + " " + filepath.Base(found.Config)
			if found.Controllers {
				got += " controllers"
			}
			if err != nil || got != c.want || !strings.Contains(stderr.String(), c.hint) || c.hint == "" && stderr.Len() > 0 {
				t.Errorf("got %q, %v and the hints %q; want %q and %q", got, err, &stderr, c.want, c.hint)
			}
		})
	}
}

func TestSettingsFromPipeAreNotUsedUp(t *testing.T) {
	pipe, err := pipeWith([]byte("bootstrap.servers=piped:1\n" + loginSettings))
	if err != nil {
		t.Fatal(err)
	}
	found, err := FindCluster(&cli.Env{Stderr: new(strings.Builder)}, cli.ClusterFlags{Config: pipe})
	if err != nil || found.Bootstrap != "piped:1" {
		t.Fatalf("%+v, %v", found, err)
	}
	if settings, err := Load(found.Config, nil); err != nil || settings.Protocol() != "SASL_SSL" {
		t.Errorf("the command reads %v, %v", settings, err)
	}
}

func TestRegistrySettingsAreKnown(t *testing.T) {
	var stderr strings.Builder
	Properties{"schema.registry.url": "x", "basic.auth.user.info": "x", "bearer.auth.token": "x", "shema.registry.url": "x"}.
		HintUnknown(&cli.Env{Stderr: &stderr})
	if want := "hint: unknown setting shema.registry.url is ignored; did you mean schema.registry.url?\n"; stderr.String() != want {
		t.Errorf("got %q", &stderr)
	}
}

func TestOldSettingsGetTheirSuccessors(t *testing.T) {
	var stderr strings.Builder
	old := Properties{"request.required.acks": "1"}
	old.HintUnknown(&cli.Env{Stderr: &stderr})
	if want := "hint: unknown setting request.required.acks is ignored; use acks instead\n"; stderr.String() != want {
		t.Errorf("got %q", &stderr)
	}
	stderr.Reset()
	old.HintUnused(&cli.Env{Stderr: &stderr}, []string{"parse.key"})
	if want := "hint: unknown setting request.required.acks is ignored\n"; stderr.String() != want {
		t.Errorf("a reader has no acks, but got %q", &stderr)
	}
}

func TestCertificatesGetNoHint(t *testing.T) {
	var stderr strings.Builder
	Properties{"ssl.keystore.certificate.chain": "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"}.HintUnknown(&cli.Env{Stderr: &stderr})
	if stderr.Len() > 0 {
		t.Errorf("got %q", &stderr)
	}
}
