package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func runWithProfiles(t *testing.T, binary, dir string, args ...string) string {
	t.Helper()
	return mustRun(t, "env", append([]string{"WEIR_CONFIG_DIR=" + dir, binary}, args...)...)
}

// writeProfiles leaves a profile with each user's login, and with a value that needs escapes. The first is the current one.
func (r release) writeProfiles(t *testing.T, binary string) {
	s, dir := r.restoreAt(t, binary, profilePorts).start(t), t.TempDir()
	for _, u := range users {
		runWithProfiles(t, binary, dir, append([]string{"profile", "set", u.name, "client.id=caf\u00e9 a\\b"}, s.loginFlags(u)...)...)
	}
	runWithProfiles(t, binary, dir, "profile", "use", users[0].name)
	check(t, os.RemoveAll(r.testdata("config")), os.CopyFS(r.testdata("config"), os.DirFS(dir)))
}

func (r release) useProfiles(t *testing.T, binary string) (f facts) {
	s, dir := r.restoreAt(t, binary, profilePorts).start(t), t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS(r.testdata("config"))))
	files, err := filepath.Glob(filepath.Join(dir, "profiles", "*"))
	check(t, err)
	for _, file := range files {
		check(t, os.Chmod(file, 0o600)) // git does not keep the mode
	}
	weir := func(command string) string { return runWithProfiles(t, binary, dir, strings.Fields(command)...) }

	// This fails without a current profile, before another command could try the default address.
	for line := range strings.Lines(weir("profile show")) {
		if !strings.HasPrefix(line, "#") {
			f.addf("profile show: %s", strings.TrimSpace(line))
		}
	}

	// Each user sees only their own token, which shows who logged in.
	for u, flags := range map[user]string{users[0]: "", users[1]: "--profile " + users[1].name} {
		if out := weir("delegation-tokens --describe " + flags); !strings.Contains(out, s.token(s.login(u.password())).TokenID) {
			t.Errorf("the profile did not log in as %s:\n%s", u.name, out)
		}
	}
	return f
}
