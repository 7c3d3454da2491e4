package compat

import (
	"bytes"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// Each file lists what the release offered. The current binary may offer more, never less.
func TestReleasedInterfacesRemain(t *testing.T) {
	t.Parallel() // after any fixtures are generated
	for _, r := range releases {
		if r.generating() {
			t.Run("generate", func(t *testing.T) {
				binary := r.binary(t)
				r.record(t, r.interfacesOf(t, binary))
				r.record(t, commandLineOf(t, binary))
			})
		}
	}
	t.Run("commands", func(t *testing.T) {
		t.Parallel()
		current := commandLineOf(t, testnode.Binary(t))
		for _, r := range releases {
			r.expectOffered(t, current)
		}
	})
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			current := r.interfacesOf(t, testnode.Binary(t))
			r.expectOffered(t, current)
			for _, path := range unreleasedConsolePages {
				if r.extended() && !slices.Contains(current["console.txt"], "GET "+path+" 200") {
					t.Errorf("the console no longer offers %s", path)
				}
			}
		})
	}
}

func (r release) record(t *testing.T, files map[string]facts) {
	for name, lines := range files {
		slices.Sort(lines)
		r.writeLines(t, name, slices.Compact(lines))
	}
}

func (r release) expectOffered(t *testing.T, files map[string]facts) {
	for name, got := range files {
		for _, line := range r.readLines(t, name) {
			if !slices.Contains(got, line) {
				t.Errorf("%s: no longer offered: %s", r.testdata(name), line)
			}
		}
	}
}

func commandLineOf(t *testing.T, binary string) map[string]facts {
	return map[string]facts{"commands.txt": append(commands(t, binary), toolNames(t, binary)...)}
}

// interfacesOf observes a node on the release's data from the outside and returns the lines of each file.
func (r release) interfacesOf(t *testing.T, binary string) map[string]facts {
	c := fixture{release: r, layout: staticVoter}.restore(t, binary)
	c.setWeirKeys(t)
	s := c.start(t, "--log-format", "json")
	s.state() // waits for the coordinators to load
	files := map[string]facts{
		"protocol.txt": append(protocolVersions(t, "broker", s.node.Addr), protocolVersions(t, "controller", s.node.Controller)...),
		"keys.txt":     s.keys(),
	}
	if r.extended() {
		files["console.txt"] = s.consoleRoutes()
		s.resumeShareGroup() // for its metrics
	}
	files["json.txt"] = s.jsonFields(binary)
	files["http.txt"] = routesAndMetrics(t, s.node.Prop("weir.metrics.listener")) // last: some metrics appear only after traffic
	return files
}

// run returns a command's standard output. It accepts an exit code with output, since doctor and safe-to-stop report by it.
func run(t *testing.T, binary string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), binary, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil && len(out) == 0 {
		t.Errorf("weir %s: %v\n%s", strings.Join(args, " "), err, &stderr)
	}
	return string(out)
}

var (
	helpCommand = regexp.MustCompile(`^  ([a-z][\w-]*(?:, [a-z][\w-]*)*)( |,?$)`)
	helpFlags   = regexp.MustCompile(`^ {2,6}(-[\w.-]+)(?:(?: \S+)?, (-[\w.-]+))?`)
)

// help returns a command's help. Like Apache Kafka's, some tools print it to standard error and exit with code 1.
func help(t *testing.T, binary string, path []string) string {
	out, err := exec.CommandContext(t.Context(), binary, slices.Concat(path, []string{"--help"})...).CombinedOutput()
	if len(out) == 0 {
		t.Fatalf("weir %s --help printed nothing: %v", strings.Join(path, " "), err)
	}
	return string(out)
}

// commands lists a command, its flags and its subcommands by their help, which is generated from the parsers' definitions.
func commands(t *testing.T, binary string, path ...string) facts {
	name := strings.TrimSpace("weir " + strings.Join(path, " "))
	if len(path) > 1 && (path[0] == "zookeeper-shell" || path[0] == "zkCli") {
		return facts{name} // a shell's commands have no help, and the shell would try to connect to a server
	}
	f, listsCommands := facts{name}, false
	for line := range strings.SplitSeq(help(t, binary, path), "\n") {
		if !strings.HasPrefix(line, " ") {
			listsCommands = len(path) == 0 || strings.HasSuffix(strings.ToLower(line), "commands:")
		}
		if m := helpCommand.FindStringSubmatch(line); m != nil && listsCommands && m[1] != "weir" {
			for sub := range strings.SplitSeq(m[1], ", ") {
				f = append(f, commands(t, binary, slices.Concat(path, []string{sub})...)...)
			}
		}
		if m := helpFlags.FindStringSubmatch(line); m != nil {
			for _, flag := range strings.Fields(m[1] + " " + m[2]) {
				f.addf("%s %s", name, flag)
			}
		}
	}
	return f
}

func toolNames(t *testing.T, binary string) (f facts) {
	dir := t.TempDir()
	run(t, binary, "install-tools", dir)
	links, err := os.ReadDir(dir)
	check(t, err)
	for _, link := range links {
		f = append(f, link.Name())
	}
	return f
}

func protocolVersions(t *testing.T, listener, addr string) (f facts) {
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	check(t, err)
	defer client.Close()
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "compat", "1"
	res, err := req.RequestWith(t.Context(), client.SeedBrokers()[0])
	check(t, err)
	for _, api := range res.ApiKeys {
		for v := api.MinVersion; v <= api.MaxVersion; v++ {
			f.addf("%s %s v%d", listener, kmsg.NameForKey(api.ApiKey), v)
		}
	}
	for _, feature := range res.SupportedFeatures {
		for v := feature.MinVersion; v <= feature.MaxVersion; v++ {
			f.addf("%s %s=%d", listener, feature.Name, v)
		}
	}
	return f
}
