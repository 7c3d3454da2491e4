package clients

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weir/test/harness/clientlib"
	"weir/test/harness/gauge"
	"weir/test/harness/testnode"
)

const springBootVersion = "4.2.1"

// springLibraries returns the folder of Spring Boot's starter for Kafka.
func springLibraries(t *testing.T) string {
	starter := clientlib.Artifact{
		Group: "org.springframework.boot", Name: "spring-boot-starter-kafka", Version: springBootVersion,
	}
	installer().Require(t, starter.Name+"-"+starter.Version)
	return clientlib.JavaLibraries(t, starter)
}

// TestClientsPage runs the programs of docs/use/clients.md with the settings that the page's commands write.
func TestClientsPage(t *testing.T) {
	testnode.NeedsInterop(t)
	open := start(t)
	for _, section := range []string{"Java", "Python", "Go", "Spring Boot"} {
		t.Run(section, func(t *testing.T) { runSection(t, section, "-b", open.Addr) })
	}
	t.Run("Spring Boot with a login", func(t *testing.T) {
		n := testnode.New(t, testnode.Options{Security: &testnode.Security{Mechanisms: []string{"SCRAM-SHA-512"}}})
		n.Start(t)
		t.Setenv("PASSWORD", appPassword)
		cluster := []string{"-b", n.Addr, "--command-config", n.Secured.ClientProperties(testnode.AdminUser)}
		login := append([]string{appUser, "--password-env", "PASSWORD"}, cluster...)
		client(t, nil, testnode.Binary(t), append([]string{"user", "create"}, login...)...)
		allow := []string{"acl", "allow", appUser, "all", "--topic", "greetings", "--group", "hello-spring", "--yes"}
		client(t, nil, testnode.Binary(t), append(allow, cluster...)...)
		runSection(t, "Spring Boot", login...)
	})
}

func runSection(t *testing.T, heading string, connection ...string) {
	root, err := testnode.Root()
	failOn(t, err)
	page, err := os.ReadFile(filepath.Join(root, "docs/use/clients.md"))
	failOn(t, err)
	_, section, _ := strings.Cut(string(page), "\n### "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	dir := t.TempDir()
	args := strings.Fields(regexp.MustCompile("`weir (user settings [^`]+)`").FindStringSubmatch(section)[1])
	settings := exec.Command(testnode.Binary(t), append(args, connection...)...)
	settings.Dir, settings.Stderr = dir, t.Output()
	failOn(t, settings.Run())
	names := map[string]string{
		"java": "Hello.java", "python": "hello.py", "go": "hello.go", "properties": "application.properties",
	}
	for _, block := range regexp.MustCompile("(?s)```(\\w+)\n(.*?)```").FindAllStringSubmatch(section, -1) {
		failOn(t, os.WriteFile(filepath.Join(dir, names[block[1]]), []byte(block[2]), 0o600))
	}
	program := buildSection(t, heading, root, dir)
	output, err := os.Create(filepath.Join(dir, "output"))
	failOn(t, err)
	defer output.Close()
	program.Dir, program.Stdout = dir, output
	log := gauge.StartProcess(t, "hello", program)
	testnode.Until(t, gapPatience, "the program prints its greeting", func() error {
		text, err := os.ReadFile(output.Name())
		if err != nil || strings.Contains(string(text), "hello from "+heading) {
			return err
		}
		return fmt.Errorf("it has printed:\n%s%s", text[max(0, len(text)-4000):], log())
	})
}

func buildSection(t *testing.T, heading, root, dir string) *exec.Cmd {
	sources := []string{filepath.Join(dir, "Hello.java")}
	switch heading {
	case "Java":
		return clientlib.JavaProgram(t, javaLibrary(t, "kafka-clients", javaNow), "Hello", sources)
	case "Spring Boot":
		return clientlib.JavaProgram(t, springLibraries(t), "hello.Hello", sources)
	case "Python":
		return exec.Command(python(t, confluentKafka), "-u", "hello.py")
	}
	bin := filepath.Join(dir, "hello") // Weir's module has franz-go
	client(t, nil, "go", "build", "-C", root, "-o", bin, bin+".go", filepath.Join(dir, "settings.go"))
	return exec.Command(bin)
}
