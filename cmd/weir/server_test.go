package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weir/internal/common/config"
)

func TestFormatAdviceFitsTheQuorum(t *testing.T) {
	for name, x := range map[string]struct {
		node              config.Node
		standalone, joins bool
	}{
		"broker":        {node: config.Node{QuorumBootstrap: make([]config.HostPort, 1)}},
		"static voter":  {node: config.Node{Controller: true, QuorumVoters: make([]config.Voter, 3)}},
		"dynamic voter": {node: config.Node{Controller: true}, standalone: true, joins: true},
	} {
		got := formatAdvice(&x.node, "my file")
		if strings.Contains(got, "--standalone") != x.standalone || strings.Contains(got, "--no-initial-controllers") != x.joins ||
			!strings.Contains(got, "-c 'my file' -t CLUSTER_ID") {
			t.Errorf("%s: %s", name, got)
		}
		if x.node.Controller && !strings.HasPrefix(got, `if a disk was lost, read "Replace a disk"`) {
			t.Errorf("%s: the warning must precede the command that starts a new cluster: %s", name, got)
		}
	}
}

func TestStartReportsAllFileErrors(t *testing.T) {
	dir := t.TempDir()
	err := runServer(t.Context(), serverFlags{logLevel: "error", logFormat: "text"}, []string{writeSettings(t, dir, `
process.roles=broker
node.id=1
controller.listener.names=C
controller.quorum.voters=2@127.0.0.1:1
listeners=SSL://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0
listener.security.protocol.map=C:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT
inter.broker.listener.name=SSL
sasl.enabled.mechanisms=PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=SEKRET
ssl.keystore.password=SEKRET
ssl.keystore.location=`+dir+`/missing.jks
log.dirs=`+dir)})
	if err == nil || strings.Contains(err.Error(), "SEKRET") {
		t.Fatal(err)
	}
	for _, want := range []string{"no meta.properties", "missing.jks", "sasl.jaas.config"} {
		if strings.Count(err.Error(), want) != 1 {
			t.Errorf("want %q once in:\n%v", want, err)
		}
	}
}

func writeSettings(t *testing.T, dir, text string) string {
	name := filepath.Join(dir, "server.properties")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestReadOnlyDirectoryUnderSystemd(t *testing.T) {
	for id, hints := range map[string]bool{"": false, "1": true} {
		t.Setenv("INVOCATION_ID", id)
		err := advise(&fs.PathError{Op: "open", Path: "/data/.lock", Err: syscall.EROFS}, &config.Node{}, nil)
		if strings.Contains(err.Error(), "ReadWritePaths") != hints {
			t.Errorf("INVOCATION_ID=%s: %v", id, err)
		}
	}
}
