//go:build interop

package weirtest_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// shell runs commands in one folder.
type shell struct {
	t   *testing.T
	dir string
	env []string
}

func (s shell) run(words ...string) string {
	s.t.Helper()
	cmd := exec.CommandContext(s.t.Context(), words[0], words[1:]...)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), s.env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", strings.Join(words, " "), err, out)
	}
	return string(out)
}

// copyRepository commits the working tree to a new repository, and returns its URL.
func copyRepository(t *testing.T, root string) string {
	dir := t.TempDir()
	git := shell{t, root, []string{"GIT_DIR=" + dir, "GIT_WORK_TREE=" + root, "GIT_CONFIG_GLOBAL=" + os.DevNull}}
	shell{t, dir, nil}.run("git", "init", "--bare", "--initial-branch=main")
	git.run("git", "add", "--all")
	git.run("git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--message=Copy Weir")
	return "file://" + dir
}

// TestSeparateModule follows docs/use/sandbox.md in a module of its own, which gets Weir from a git repository.
func TestSeparateModule(t *testing.T) {
	t.Parallel()
	root, err := filepath.Abs("..")
	must(t, err)
	page, err := os.ReadFile(filepath.Join(root, "docs/use/sandbox.md"))
	must(t, err)
	_, source, _ := strings.Cut(string(page), "```go\n")
	source, _, _ = strings.Cut(source, "```")
	line := regexp.MustCompile(`(?m)^go mod edit .*$`).FindString(string(page))
	if line == "" {
		t.Fatal("the page has no line that begins with go mod edit")
	}

	// The copy goes to a module cache of its own. Other modules come from the usual cache, if it has them.
	usual := strings.Fields(shell{t, root, nil}.run("go", "env", "GOMODCACHE", "GOPROXY"))
	team := shell{t, t.TempDir(), []string{
		"GOWORK=off", "GOPRIVATE=git.example.com", "GOSUMDB=off",
		"GOMODCACHE=" + t.TempDir(), "GOFLAGS=" + os.Getenv("GOFLAGS") + " -modcacherw",
		"GOPROXY=file://" + filepath.Join(usual[0], "cache", "download") + "," + usual[1],
		"GIT_ALLOW_PROTOCOL=https:file", "GIT_CONFIG_COUNT=1",
		"GIT_CONFIG_KEY_0=url." + copyRepository(t, root) + ".insteadOf",
		"GIT_CONFIG_VALUE_0=https://git.example.com/team/weir",
	}}
	team.run("go", "mod", "init", "shop")
	must(t, os.WriteFile(filepath.Join(team.dir, "shop_test.go"), []byte(source), 0o644))
	team.run(strings.Fields(line)...)
	team.run("go", "mod", "tidy")
	if out := team.run("go", "test", "-vet=off", "-v", "."); !strings.Contains(out, "--- PASS: TestOrders") {
		t.Errorf("the page's test did not run:\n%s", out)
	}

	team.run("go", "mod", "edit", "-tool=weir/cmd/weir")
	team.run("go", "mod", "tidy")
	if out := team.run("go", "tool", "weir", "sandbox", "--help"); !strings.Contains(out, "weir sandbox") {
		t.Errorf("go tool weir printed:\n%s", out)
	}
	// Go ignores the godebug line of a dependency's go.mod.
	settings := team.run("go", "list", "-f", "{{.DefaultGODEBUG}}", "weir/cmd/weir")
	if !strings.Contains(settings, "x509negativeserial=1") {
		t.Errorf("the command would refuse certificates that Java accepts: GODEBUG=%s", settings)
	}
}
