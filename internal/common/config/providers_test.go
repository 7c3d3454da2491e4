package config

import (
	"errors"
	"io/fs"
	"regexp"
	"strings"
	"testing"
)

const (
	marker = "Zq7marker"

	declareProviders = `config.providers=e, f,d,vault,bare
config.providers.e.class=` + envProvider + `
config.providers.e.param.allowlist.pattern=MY|MY_.*
config.providers.f.class=` + fileProvider + `
config.providers.f.param.allowed.paths=/conf,/other/p
config.providers.d.class=` + directoryProvider + `
config.providers.d.param.allowed.paths=/conf/
config.providers.vault.class=x.Y
`
)

func testHost() Host {
	env := map[string]string{"MY_PORT": "9192", "MY_SECRET": marker, "MY_LOOP": "${e:MY_PORT}", "NOT_MY_SECRET": marker}
	files := map[string]string{
		"/conf/p": "parts=7\na\\:b=colon\nsecret=" + marker, "/conf/rack": "zone-a\n", "/conf/bad": "a=1\nlog.dirs=" + marker + `\u`,
		"/conf/big": strings.Repeat("x", MaxProvidedBytes/2+1), "/conference/p": "a=" + marker, "/private/p": "a=" + marker,
	}
	return Host{
		LookupEnv: func(name string) (string, bool) { v, ok := env[name]; return v, ok },
		ReadFile: func(path string) ([]byte, error) {
			if text, ok := files[path]; ok {
				return []byte(text), nil
			}
			return nil, fs.ErrNotExist
		},
	}
}

func TestProvidersResolveReferences(t *testing.T) {
	for written, want := range map[string]string{
		"h:${e:MY_PORT},${e::MY_PORT}": "h:9192,9192",
		"${f:/conf/p:parts}":           "7",
		"${f:/conf/x/../p:a:b}":        "colon",
		"${d:/conf:rack}":              "zone-a\n",
		"${e:MY_LOOP}":                 "${e:MY_PORT}",
		"${MY_PORT} ${e:MY_PORT":       "${MY_PORT} ${e:MY_PORT",
	} {
		s, warnings, err := testHost().Load("f", []byte(declareProviders), []string{"broker.rack=" + written})
		literal := strings.HasPrefix(written, "${MY_PORT}") // a shell's variable, which gets a warning
		if err != nil || (len(warnings) > 0) != literal {
			t.Fatal(written, err, warnings)
		}
		if got, _ := s.Raw("broker.rack"); got != want {
			t.Errorf("%s: %q, want %q", written, got, want)
		}
		properties, _ := Properties("f", declareProviders+"client.id="+written)
		if got, err := testHost().Resolve(properties); err != nil || got["client.id"] != want {
			t.Errorf("%s for a client: %q, %v", written, got["client.id"], err)
		}
	}
}

func TestUnresolvedReferencesStopTheStart(t *testing.T) {
	for written, want := range map[string]string{
		"${e:MY_MISSING}":              "not set",
		"${e:NOT_MY_SECRET}":           "allowlist.pattern does not allow",
		"${e:/conf:MY_PORT}":           "has no path",
		"${f:parts}":                   "path is missing",
		"${f:/conf/p:missing}":         "no such key",
		"${f:/conf/missing:a}":         "does not exist",
		"${f:/conf/bad:a}":             "line 2",
		"${f:/conf/../private/p:a}":    "allowed.paths does not allow",
		"${f:/conference/p:a}":         "allowed.paths does not allow",
		"${d:/conf:../private/p}":      "name of a file",
		"${d:/conf:big}${d:/conf:big}": "longer than",
		"${vault:a:b}":                 "no Java classes",
		"${bare:a}":                    "config.providers.bare.class is not set",
		"${env:MY_SECRET}":             "config.providers does not name",
	} {
		text := []byte(declareProviders + "ssl.key.password=" + written)
		_, _, err := testHost().Load("f", text, nil)
		if err == nil || !strings.HasPrefix(err.Error(), "f:9: ssl.key.password") || !strings.Contains(err.Error(), want) ||
			strings.Contains(err.Error(), marker) {
			t.Errorf("%s: %v; want %q", written, err, want)
		}
		if _, _, err := testHost().LoadOffline("f", text); err != nil {
			t.Errorf("%s: an offline tool needs no password: %v", written, err)
		}
	}
	if _, _, err := testHost().LoadOffline("f", []byte(declareProviders+"log.dirs=${e:MY_MISSING}")); err == nil {
		t.Error("an offline tool would use a reference as a directory")
	}
	limited := testHost()
	limited.Properties = map[string]string{automaticProviders: "none"}
	if _, _, err := limited.Load("f", []byte(declareProviders+"broker.rack=${e:MY_PORT}"), nil); err == nil {
		t.Errorf("%s is ignored", automaticProviders)
	}
}

func TestMistypedProviderLimitIsReported(t *testing.T) {
	_, warnings, err := testHost().Load("f", []byte(declareProviders+"config.providers.f.allowed.paths=/a"), nil)
	if err != nil || len(warnings) != 1 || !strings.Contains(warnings[0].Message, "did you mean config.providers.f.param.allowed.paths") {
		t.Error(warnings, err)
	}
}

func TestDynamicSecretsUseOnlyTheNodesProviders(t *testing.T) {
	const key = "listener.name.a.ssl.key.password"
	static, _, err := testHost().Load("f", []byte(declareProviders), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		dynamic map[string]string
		want    string
	}{
		{map[string]string{key: "${e:MY_SECRET}"}, marker},
		{map[string]string{key: "a${b:c}"}, "a${b:c}"},
		{map[string]string{key: "${f:/private/p:a}", "config.providers.f.param.allowed.paths": "/"}, unresolved},
		{map[string]string{key: "${x:/private/p:a}", "config.providers": "x", "config.providers.x.class": fileProvider}, unresolved},
	} {
		base := NewEffective(static, nil, nil)
		if err := base.ValidateBroker(c.dynamic, true); err != nil {
			t.Errorf("%v: a controller cannot judge another node's references: %v", c.dynamic, err)
		}
		if err := base.ValidateOwn(c.dynamic, true, 1); errors.As(err, new(*Invalid)) != (c.want == unresolved) {
			t.Errorf("%v: %v", c.dynamic, err)
		}
		if got := NewEffective(static, nil, c.dynamic).ForListener("A")["ssl.key.password"]; got != c.want {
			t.Errorf("%v: %q, want %q", c.dynamic, got, c.want)
		}
	}
}

func FuzzReferences(f *testing.F) {
	for _, seed := range []string{"${e:MY_PORT}", "${f:/conf/p:a:b}${", "${a${e:MY}}", "${}${:}${::}", "${d:/conf/..:private}"} {
		f.Add(seed)
	}
	grammar := regexp.MustCompile(`\$\{([^}:]*):(?:([^}:]*):)?([^}]*)\}`)
	settings, _ := Properties("f", declareProviders)
	p := newProviders(testHost(), settings)
	f.Fuzz(func(t *testing.T, value string) {
		found, want := findReferences(value), grammar.FindAllStringSubmatch(value, -1)
		if len(found) != len(want) {
			t.Fatalf("found %v, want %q", found, want)
		}
		for i, r := range found {
			if w := want[i]; value[r.start:r.end] != w[0] || r.provider != w[1] || r.path != w[2] || r.key != w[3] {
				t.Fatalf("found %+v, want %q", r, w)
			}
		}
		if got, provided, err := p.expand(value); err == nil && len(provided) == 0 && got != value {
			t.Fatalf("changed to %q", got)
		}
	})
}
