package clientlib

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/test/harness/gauge"
	"weir/test/harness/testnode"
)

// Libraries lists the client libraries that have a driver.
var Libraries = []gauge.Library{
	gauge.Java, gauge.Librdkafka, gauge.FranzGo, gauge.Sarama, gauge.KafkaGo, gauge.KafkaJS, gauge.KafkaPython,
}

// SourcePath returns the path of a file among the clients' programs.
func SourcePath(t *testing.T, name string) string {
	t.Helper()
	root, err := testnode.Root()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(root, "test/kafka/clients/testdata", name)
}

// FindRelease returns the tested release of a library.
func FindRelease(t *testing.T, l gauge.Library) string {
	t.Helper()
	switch l {
	case gauge.Java:
		return JavaVersion
	case gauge.Librdkafka:
		return LibrdkafkaVersion
	case gauge.KafkaJS:
		return KafkaJSVersion
	case gauge.KafkaPython:
		return KafkaPythonVersion
	}
	return FindModuleRelease(t, SourcePath(t, "gaps/go.mod"), l)
}

// FindModuleRelease returns the release of a Go library that a go.mod file requires.
func FindModuleRelease(t *testing.T, path string, l gauge.Library) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(regexp.MustCompile(`(?i)/` + string(l) + ` v(\S+)`).FindSubmatch(text)[1])
}

// Installer finds installed libraries. A missing one fails the test, unless MayDownload is set.
type Installer struct {
	MayDownload bool
	Interpreter string // of Python; by default the one that .python-version selects
}

// Driver returns the program that drives a library, as gauge.Driver describes.
func (i Installer) Driver(t *testing.T, l gauge.Library, release string) *exec.Cmd {
	t.Helper()
	switch l {
	case gauge.Java:
		jars := i.JavaLibrary(t, "kafka-clients", release)
		return JavaProgram(t, jars, "Gaps", []string{SourcePath(t, "java/Gaps.java")})
	case gauge.Librdkafka:
		return exec.Command(i.Python(t, "confluent-kafka=="+release), SourcePath(t, "gaps.py"))
	case gauge.KafkaPython:
		return exec.Command(i.Python(t, "kafka-python=="+release), SourcePath(t, "gaps.py"))
	case gauge.KafkaJS:
		return i.Node(t, "gaps.js", "kafkajs", release)
	}
	return i.GoProgram(t, "gaps")
}

// Fetch is Install for commands that use the network.
func (i Installer) Fetch(t *testing.T, name string, files map[string]string, commands ...[]string) string {
	t.Helper()
	i.Require(t, name)
	return Install(t, name, files, commands...)
}

// Require fails the test if a folder is missing and may not be downloaded.
func (i Installer) Require(t *testing.T, name string) {
	t.Helper()
	if !Installed(t, name) && !i.MayDownload {
		t.Fatalf("%s is not installed: run make interop-deps", name)
	}
}

// Python returns an interpreter that has these packages (NAME==VERSION), in a virtual environment of their own.
func (i Installer) Python(t *testing.T, packages ...string) string {
	t.Helper()
	name := strings.ReplaceAll(strings.Join(packages, "+"), "==", "-")
	bin := filepath.Join(Dir(t, name), "bin", "python")
	// A version manager goes by the working directory, and the environment lies outside the repository.
	base, err := exec.Command(cmp.Or(i.Interpreter, "python3"), "-c", "import sys; print(sys.executable)").Output()
	if err != nil {
		t.Fatalf("cannot run Python: %v", err)
	}
	i.Fetch(t, name, nil,
		[]string{strings.TrimSpace(string(base)), "-m", "venv", "--clear", "."},
		append([]string{bin, "-m", "pip", "install", "--quiet", "--disable-pip-version-check"}, packages...))
	return bin
}

// Node returns a Node.js command that finds one npm package.
func (i Installer) Node(t *testing.T, script, name, version string) *exec.Cmd {
	t.Helper()
	dir := i.Fetch(t, name+"-"+version, map[string]string{"package.json": "{}"},
		[]string{"npm", "install", "--silent", "--no-audit", "--no-fund", name + "@" + version})
	cmd := exec.Command("node", SourcePath(t, script))
	cmd.Env = append(os.Environ(), "NODE_PATH="+filepath.Join(dir, "node_modules"))
	return cmd
}

// JavaLibrary returns a folder with one of Apache Kafka's libraries and all that it needs.
func (i Installer) JavaLibrary(t *testing.T, artifact, version string) string {
	t.Helper()
	i.Require(t, artifact+"-"+version)
	return JavaLibrary(t, artifact, version)
}

// GoProgram builds a program that is a module of its own. Its go.sum pins the client.
func (i Installer) GoProgram(t *testing.T, module string) *exec.Cmd {
	t.Helper()
	bin := filepath.Join(Dir(t, "go-clients"), module) // kept, so that Go links it only after a change
	return i.buildGo(t, module, bin)
}

// GoDriverWith builds the Go libraries' driver with a file of weir user settings in place of one library's defaults.
func (i Installer) GoDriverWith(t *testing.T, l gauge.Library, settings string) *exec.Cmd {
	t.Helper()
	defaults := SourcePath(t, "gaps/"+strings.ToLower(strings.ReplaceAll(string(l), "-", ""))+"defaults.go")
	overlay := settings + ".json"
	text := fmt.Sprintf(`{"Replace": {%q: %q}}`, defaults, settings)
	if err := os.WriteFile(overlay, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return i.buildGo(t, "gaps", settings+".bin", "-overlay", overlay, "-ldflags=-s -w")
}

func (i Installer) buildGo(t *testing.T, module, bin string, flags ...string) *exec.Cmd {
	t.Helper()
	args := slices.Concat([]string{"build", "-buildvcs=false", "-o", bin}, flags, []string{"."})
	build := exec.CommandContext(t.Context(), "go", args...)
	build.Dir = SourcePath(t, module)
	build.Env = append(os.Environ(), "GOWORK=off")
	if !i.MayDownload {
		build.Env = append(build.Env, "GOPROXY=off")
	}
	if module == "librdkafka" || module == "serializers" {
		build.Env = append(build.Env, "CGO_ENABLED=1")
	}
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%s cannot be built (make interop-deps downloads it): %v\n%s", module, err, out)
	}
	return exec.Command(bin)
}
