package long

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// lane is slow, so that a part which does not wait for it shows in the order.
const timedMakefile = `lane:
	@sleep 0.3; echo lane >>ran
measures:
	@echo measures >>ran; echo 1 >>README.md; mkdir -p bench/results; echo 1 >bench/results/new-pauses.json
misses:
	@echo misses >>ran; echo '    a_test.go:1: missed promise: TestA: a stop: 2s (limit 1s)'; false
`

func TestTimedPartsRunLastAndResumeAfterWritingFigures(t *testing.T) {
	needsPrograms(t)
	const script = `set -e; root=$PWD/../..; cd "$HOME"
echo "$1" >Makefile; printf 'test\nran\n' >.gitignore
mkdir bench; touch README.md bench/doc.go
git init -q; git add .; git -c user.name=t -c user.email=t@example.com commit -qm t
check() { "$root/test/long/run" --last 'measures misses' lane || echo failed >>ran; }
check; check; touch new.go; check; xargs <ran`
	cmd := exec.Command("sh", "-c", script, "sh", timedMakefile)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}
	out, err := cmd.CombinedOutput()
	for _, want := range []string{
		"\nlane measures misses failed misses failed lane measures misses failed\n",
		"\nmisses missed a promise: TestA: a stop: 2s (limit 1s)\n",
	} {
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("want %q; error %v, output:\n%s", want, err, out)
		}
	}
}

// A limit that no timed part reaches would only be logged.
func TestTimedPartsReachEveryLimit(t *testing.T) {
	needsPrograms(t)
	parts := regexp.MustCompile(`--last '([^']+)'`).FindStringSubmatch(runInRoot(t, "make", "-n", "test-long"))
	if parts == nil {
		t.Fatal("make test-long has no timed parts")
	}
	recipes := runInRoot(t, "make", append([]string{"-n"}, strings.Fields(parts[1])...)...)
	commands := regexp.MustCompile(`WEIR_TIMED=1 [^;\n]*`).FindAllString(recipes, -1)
	limits := regexp.MustCompile(`(CheckDuration|CheckRatio|NeedsIdleMachine)`)
	files := runInRoot(t, "grep", "-rlE", "--include=*.go", "--exclude-dir=out",
		`testnode\.`+limits.String(), "bench", "test", "internal", "cmd")
	dirs := map[string]bool{}
	for file := range strings.FieldsSeq(files) {
		dirs[filepath.Dir(file)] = true
	}
	for dir := range dirs {
		uses := readUses(t, dir)
		var reached []string
		for name := range uses {
			if slices.ContainsFunc(commands, func(command string) bool { return runsTest(command, dir, name) }) {
				reached = append(reached, name)
			}
		}
		for i := 0; i < len(reached); i++ {
			reached = append(reached, uses[reached[i]]...)
			delete(uses, reached[i])
		}
		for name, used := range uses {
			if slices.ContainsFunc(used, limits.MatchString) {
				t.Errorf("no timed part reaches %s in %s; add its test to bench/targets.mk", name, dir)
			}
		}
	}
}

func runInRoot(t *testing.T, program string, args ...string) string {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir = "../.."
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// runsTest reports whether a go test command runs a function of the package in dir. It ignores filters of subtests.
func runsTest(command, dir, name string) bool {
	if !strings.HasPrefix(name, "Test") || !slices.Contains(strings.Fields(command), "./"+dir) {
		return false
	}
	_, pattern, _ := strings.Cut(command, "-run '")
	pattern, _, _ = strings.Cut(pattern, "'")
	pattern = regexp.MustCompile(`/\(.*?\)`).ReplaceAllString(pattern, "")
	return regexp.MustCompile(pattern).MatchString(name)
}

// readUses returns the names that each function of a package mentions.
func readUses(t *testing.T, dir string) map[string][]string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("../..", dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	uses := map[string][]string{}
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, declaration := range file.Decls {
			function, ok := declaration.(*ast.FuncDecl)
			if !ok {
				continue
			}
			for node := range ast.Preorder(function) {
				if name, ok := node.(*ast.Ident); ok {
					uses[function.Name.Name] = append(uses[function.Name.Name], name.Name)
				}
			}
		}
	}
	return uses
}
