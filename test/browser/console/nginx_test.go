package console

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/common/base/platform"
	"weir/internal/common/security/testcert"
	"weir/test/harness/testnode"
)

// nginxSettings keep nginx in one process, and its files in one folder.
const nginxSettings = `daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
	access_log off;
	client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi;
	uwsgi_temp_path uwsgi; scgi_temp_path scgi;
	include example.conf;
}`

// readNginxExample returns the manual's configuration, with each of the given texts replaced.
func readNginxExample(t *testing.T, replacements map[string]string) string {
	t.Helper()
	manual, err := os.ReadFile("../../../docs/use/console.md")
	mustSucceed(t, err)
	_, example, _ := strings.Cut(string(manual), "```nginx\n")
	example, _, _ = strings.Cut(example, "```")
	for old, replacement := range replacements {
		if !strings.Contains(example, old) {
			t.Fatalf("the manual's example for nginx lacks %q", old)
		}
		example = strings.ReplaceAll(example, old, replacement)
	}
	return example
}

// startBehindNginx runs two replicas of a console behind nginx, as the manual describes.
func startBehindNginx(t *testing.T, flags ...string) (replicas []*process) {
	t.Helper()
	dir, front := t.TempDir(), fmt.Sprint("127.0.0.1:", testnode.FreePort(t))
	replacements := map[string]string{"listen 443": "listen " + front, "/etc/nginx": dir}
	for _, name := range []string{"console1:9080", "console2:9080"} {
		address := fmt.Sprint("127.0.0.1:", testnode.FreePort(t))
		replacements[name] = address
		args := []string{"console", "--listen", address, "--proxy-url", "https://" + front + "/kafka"}
		replicas = append(replicas, startProcess(t, append(args, flags...)...))
	}
	cert := testcert.SelfSigned(t, testcert.Spec{Name: "proxy", Hosts: []string{"127.0.0.1"}})
	for name, content := range map[string][]byte{
		"nginx.conf": []byte(nginxSettings), "example.conf": []byte(readNginxExample(t, replacements)),
		"tools.crt": cert.ChainPEM(), "tools.key": cert.KeyPEM(),
	} {
		mustSucceed(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	startNginx(t, dir, front)
	return replicas
}

func startNginx(t *testing.T, dir, address string) {
	t.Helper()
	program, err := exec.LookPath("nginx")
	if err != nil {
		program = "/usr/sbin/nginx" // only root has this folder in PATH
	}
	cmd := exec.Command(program, "-p", dir, "-c", filepath.Join(dir, "nginx.conf"))
	cmd.Stderr = t.Output()
	wait, err := platform.StartChild(cmd)
	if err != nil {
		t.Fatalf("this test needs nginx (Debian: apt-get install nginx): %v", err)
	}
	t.Cleanup(func() {
		mustSucceed(t, cmd.Process.Kill())
		t.Logf("nginx has ended: %v", wait())
	})
	testnode.Until(t, testnode.Patience, "nginx to listen", func() error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}
