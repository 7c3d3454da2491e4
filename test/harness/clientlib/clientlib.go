// Package clientlib installs client libraries, and compiles Java programs, into a cache that tests share.
package clientlib

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

// JavaVersion is the current release of Apache Kafka's Java libraries.
const JavaVersion = "4.4.0"

// LibrdkafkaVersion is the current release of librdkafka and of its Python package.
const LibrdkafkaVersion = "2.17.0"

// The current releases of the other libraries that no go.mod pins.
const (
	KafkaPythonVersion = "3.0.13"
	KafkaJSVersion     = "2.2.4"
)

// Dir is a folder below SUITES_HOME or the user's cache for one client.
func Dir(t *testing.T, name string) string {
	t.Helper()
	testnode.NeedsInterop(t)
	home := os.Getenv("SUITES_HOME")
	if home == "" {
		dir, err := os.UserCacheDir()
		if err != nil {
			t.Fatalf("no cache folder: %v", err)
		}
		home = dir
	}
	return filepath.Join(home, "weir-tests", name)
}

// installLimit ends an installation that hangs.
const installLimit = 5 * time.Minute

// installing keeps tests that run at the same time from installing the same.
var installing sync.Mutex

// Install runs commands in a new folder, unless they have been run to a good end before, and returns the folder. The
// folder's name must tell the versions of all that goes into it.
func Install(t *testing.T, name string, files map[string]string, commands ...[]string) string {
	t.Helper()
	installing.Lock()
	defer installing.Unlock()
	dir := Dir(t, name)
	if Installed(t, name) {
		return dir
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for file, text := range files {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range commands {
		RunWithRetries(t, dir, args...)
	}
	if err := os.WriteFile(filepath.Join(dir, ".complete"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	return dir
}

// Installed reports whether Install has completed the folder.
func Installed(t *testing.T, name string) bool {
	t.Helper()
	_, err := os.Stat(filepath.Join(Dir(t, name), ".complete"))
	return err == nil
}

// RunWithRetries runs a command in dir, up to three times.
func RunWithRetries(t *testing.T, dir string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), installLimit)
	defer cancel()
	for attempt := 1; ; attempt++ {
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err == nil {
			return
		}
		if attempt == 3 {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
}

const pom = `<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>weir</groupId><artifactId>clients</artifactId><version>1</version><packaging>pom</packaging>
<dependencies>%s</dependencies></project>
`

const dependency = `<dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></dependency>`

// Artifact names a library in Maven's repository.
type Artifact struct{ Group, Name, Version string }

// JavaLibrary downloads one of Apache Kafka's libraries and all that it needs, and returns their folder.
func JavaLibrary(t *testing.T, artifact, version string) string {
	t.Helper()
	return JavaLibraries(t, Artifact{"org.apache.kafka", artifact, version})
}

// JavaLibraries downloads libraries and all that they need into one folder, and returns it.
func JavaLibraries(t *testing.T, artifacts ...Artifact) string {
	t.Helper()
	var names []string
	var dependencies strings.Builder
	for _, a := range artifacts {
		names = append(names, a.Name+"-"+a.Version)
		fmt.Fprintf(&dependencies, dependency, a.Group, a.Name, a.Version)
	}
	return Install(t, strings.Join(names, "+"), map[string]string{"pom.xml": fmt.Sprintf(pom, dependencies.String())},
		[]string{"mvn", "-q", "-B", "-U", "dependency:copy-dependencies", "-DoutputDirectory=.", "-DincludeScope=runtime"})
}

// JavaProgram compiles sources against the folder of a JavaLibrary; the command runs one of their classes.
func JavaProgram(t *testing.T, libs, class string, sources []string, args ...string) *exec.Cmd {
	t.Helper()
	sum := sha256.New()
	compile := []string{"javac", "-nowarn", "-cp", filepath.Join(libs, "*"), "-d", "."}
	for _, source := range sources {
		text, err := os.ReadFile(source)
		if err != nil {
			t.Fatal(err)
		}
		sum.Write(text)
		path, err := filepath.Abs(source)
		if err != nil {
			t.Fatal(err)
		}
		compile = append(compile, path)
	}
	classes := Install(t, fmt.Sprintf("java-%s-%s-%x", strings.ToLower(class), filepath.Base(libs), sum.Sum(nil)[:6]), nil, compile)
	args = append([]string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m", "-cp", classes + ":" + filepath.Join(libs, "*"), class}, args...)
	return exec.Command("java", args...)
}
