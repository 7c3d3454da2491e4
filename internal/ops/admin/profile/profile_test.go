package profile

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"weir/internal/common/config"
	"weir/internal/ops/cli"
)

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// A service's user often has a home directory that cannot be created.
func TestUnusableDirectoryNamesTheVariable(t *testing.T) {
	home := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(home, nil, 0o600))
	err := Store{Dir: filepath.Join(home, "weir")}.Write("prod", nil)
	if err == nil || !strings.Contains(err.Error(), "set "+DirVariable) || !strings.Contains(err.Error(), home) {
		t.Errorf("got %v", err)
	}
}

func TestFilesArePrivate(t *testing.T) {
	s := Store{Dir: filepath.Join(t.TempDir(), "weir")}
	check(t, s.Write("prod", nil), os.Chmod(filepath.Join(s.Dir, "profiles", "prod.properties"), 0o644))
	check(t, s.Write("prod", map[string]string{"a": "b"}), s.Use("prod"))
	got := map[string]fs.FileMode{}
	check(t, filepath.Walk(s.Dir, func(_ string, info fs.FileInfo, err error) error {
		got[info.Name()] = info.Mode().Perm()
		return err
	}))
	if want := (map[string]fs.FileMode{"weir": 0o700, "profiles": 0o700, "prod.properties": 0o600, "current-profile": 0o600}); !maps.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}

func TestSharedSecretsAreRefused(t *testing.T) {
	for _, c := range []struct {
		setting string
		mode    fs.FileMode
		refused bool
	}{
		{"sasl.jaas.config=x", 0o600, false},
		{"sasl.jaas.config=x", 0o640, true},
		{"ssl.key.password=x", 0o604, true},
		{"ssl.keystore.key=x", 0o644, true},
		{"sasl.oauthbearer.assertion.private.key.passphrase=x", 0o644, true},
		{"basic.auth.user.info=a:b", 0o644, true},
		{"bearer.auth.token=x", 0o644, true},
		{"schema.registry.url=https://a:b@registry", 0o644, true},
		{"schema.registry.url=https://registry", 0o644, false},
		{"ssl.key.password=${env:PASSWORD}", 0o644, false},
		{"acks=1", 0o666, true},
	} {
		key, value, _ := strings.Cut(c.setting, "=")
		s := Store{Dir: t.TempDir()}
		path, err := s.Path("p")
		check(t, err, s.Write("p", map[string]string{key: value}), os.Chmod(path, c.mode))
		p, err := s.Read("p")
		check(t, err)
		var refusal *cli.Failure
		if errors.As(p.CheckPrivate(), &refusal) != c.refused || c.refused && refusal.Hint != "chmod 600 "+cli.Quote(path) {
			t.Errorf("%s with mode %o: %+v", c.setting, c.mode, refusal)
		}
	}
}

func TestNoHomeMeansNoProfile(t *testing.T) {
	for _, dir := range []string{"", os.DevNull, filepath.Join(os.DevNull, "weir"), filepath.Join(t.TempDir(), "none")} {
		current, err := Store{Dir: dir}.Current()
		names, listErr := Store{Dir: dir}.Names()
		if current != "" || names != nil || err != nil || listErr != nil {
			t.Errorf("%q: %q, %v; %v, %v", dir, current, err, names, listErr)
		}
	}
}

func FuzzFormat(f *testing.F) {
	f.Add("ssl.keystore.key", "-----BEGIN\nab==\r\n")
	f.Add("#a b=c:", ` C:\keys\ `)
	f.Add("!", "José 张伟 😀\x00\ufeff")
	f.Fuzz(func(t *testing.T, key, value string) {
		if !utf8.ValidString(key) || !utf8.ValidString(value) {
			return // weir profile set refuses them
		}
		want := map[string]string{key: value}
		if got, err := config.Properties("p", Format(want)); err != nil || !maps.Equal(got, want) {
			t.Errorf("%q is read as %q, %v", want, got, err)
		}
	})
}
