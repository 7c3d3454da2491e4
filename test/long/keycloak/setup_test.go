package keycloak

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/oauth2"

	"weir/internal/common/base/platform"
	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

const (
	version      = "26.4.7"
	password     = "password"
	aliceID      = "30922887-fa81-4000-8000-000000000001"
	tokenSeconds = 10
)

type object = map[string]any

// site is the manual's setup, with loopback addresses.
type site struct {
	t        *testing.T
	dir      string
	manual   string
	keycloak string // URL
	console  string // URL
	node     *testnode.Node
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newSite(t *testing.T) *site {
	s := &site{t: t, dir: testnode.TempDir(t)}
	s.keycloak = fmt.Sprint("http://127.0.0.1:", testnode.FreePort(t))
	s.console = fmt.Sprint("http://127.0.0.1:", testnode.FreePort(t))
	s.node = testnode.NewCluster(t, testnode.ClusterOptions{
		Members:  testnode.Nodes(1, testnode.Member{}),
		Security: &testnode.Security{Protocol: "SASL_PLAINTEXT", Mechanisms: []string{"SCRAM-SHA-512"}},
	}).Node(1)
	page, err := os.ReadFile("../../../docs/operate/single-sign-on.md")
	check(t, err)
	s.manual = strings.NewReplacer(
		"https://login.example.com", s.keycloak,
		"--proxy-url https://console.example.com", "--listen "+strings.TrimPrefix(s.console, "http://"),
		"https://console.example.com", s.console,
		"kafka1:9092", s.node.Addr,
		"admin.properties", s.node.Secured.ClientProperties(testnode.AdminUser),
		"listener.name.client.", "listener.name.broker.",
		"SASL_SSL", "SASL_PLAINTEXT",
		"\\\n", "",
	).Replace(string(page))
	return s
}

// findBlock returns the manual's first code block that contains a text.
func (s *site) findBlock(text string) string {
	for i, block := range strings.Split(s.manual, "```") {
		if i%2 == 1 && strings.Contains(block, text) {
			_, body, _ := strings.Cut(block, "\n")
			return body
		}
	}
	s.t.Fatalf("the manual has no code block with %q", text)
	return ""
}

func (s *site) writeFile(name, text string) string {
	path := filepath.Join(s.dir, name)
	check(s.t, os.MkdirAll(filepath.Dir(path), 0o700))
	check(s.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (s *site) startProcess(cmd *exec.Cmd) {
	log, err := os.CreateTemp(s.dir, "log")
	check(s.t, err)
	defer log.Close()
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, log, log
	wait, err := platform.StartChild(cmd)
	check(s.t, err)
	s.t.Cleanup(func() {
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			s.t.Error(err)
		}
		result := wait()
		text, err := os.ReadFile(log.Name())
		check(s.t, err)
		s.t.Logf("%s has ended (%v):\n%s", cmd.Path, result, text)
	})
}

func (s *site) startNode() {
	for line := range strings.Lines(s.findBlock("jwks.endpoint.url")) {
		key, value, _ := strings.Cut(line, "=")
		s.node.SetProp(s.t, key, strings.TrimSpace(value))
	}
	s.node.Start(s.t)
}

// buildRealm adds a user and short lifetimes to the manual's realm, and lets a Kafka client use that user's password.
func (s *site) buildRealm() string {
	var realm object
	check(s.t, json.Unmarshal([]byte(s.findBlock(`"realm"`)), &realm))
	realm["accessTokenLifespan"] = tokenSeconds
	realm["clients"].([]any)[0].(object)["directAccessGrantsEnabled"] = true
	realm["users"] = append(realm["users"].([]any), object{
		"id": aliceID, "username": "alice", "enabled": true, "groups": []string{"billing"},
		"firstName": "A", "lastName": "B", "email": "a@example.com",
		"credentials": []object{{"type": "password", "value": password}},
	})
	text, err := json.Marshal(realm)
	check(s.t, err)
	return string(text)
}

func (s *site) startKeycloak() {
	const artifact = "-Dartifact=org.keycloak:keycloak-quarkus-dist:" + version + ":tar.gz"
	download := []string{"mvn", "-q", "-B", "dependency:copy", artifact, "-DoutputDirectory=."}
	cache := clientlib.Install(s.t, "keycloak-"+version, nil, download)
	archive := filepath.Join(cache, "keycloak-quarkus-dist-"+version+".tar.gz")
	clientlib.RunWithRetries(s.t, s.dir, "tar", "--strip-components=1", "-xf", archive)
	s.writeFile("data/import/company-realm.json", s.buildRealm())
	cmd := exec.Command(filepath.Join(s.dir, "bin/kc.sh"), "start-dev", "--import-realm",
		"--http-host=127.0.0.1", "--http-port="+strings.TrimPrefix(s.keycloak, "http://127.0.0.1:"))
	cmd.Env = append(os.Environ(), "KC_BOOTSTRAP_ADMIN_USERNAME=admin", "KC_BOOTSTRAP_ADMIN_PASSWORD="+password,
		"JAVA_OPTS_APPEND=-XX:TieredStopAtLevel=1")
	s.startProcess(cmd)
	testnode.Until(s.t, 10*time.Minute, "Keycloak", func() error {
		_, err := s.fetchToken("master", "admin-cli", "", "admin")
		return err
	})
}

func (s *site) startConsole() {
	s.writeFile("console.properties", "security.protocol=SASL_PLAINTEXT")
	s.writeFile("secret.txt", "CONSOLE-SECRET")
	s.startProcess(exec.Command(testnode.Binary(s.t), strings.Fields(s.findBlock("weir console"))[1:]...))
	testnode.Until(s.t, time.Minute, "the console", func() error {
		resp, err := http.Get(s.console)
		if err != nil {
			return err
		}
		return resp.Body.Close()
	})
}

func (s *site) fetchToken(realm, client, secret, user string) (*oauth2.Token, error) {
	endpoint := oauth2.Endpoint{TokenURL: s.keycloak + "/realms/" + realm + "/protocol/openid-connect/token"}
	config := oauth2.Config{ClientID: client, ClientSecret: secret, Endpoint: endpoint}
	return config.PasswordCredentialsToken(s.t.Context(), user, password)
}

// send returns the body of the response, after any redirects.
func (s *site) send(c *http.Client, method, address, form string) string {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), method, address, strings.NewReader(form))
	check(s.t, err)
	req.Header.Set("Sec-Fetch-Site", "same-origin")
	if form != "" {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := c.Do(req)
	check(s.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	check(s.t, err)
	return string(body)
}

// administer calls Keycloak's administration API for the manual's realm.
func (s *site) administer(method, path string) string {
	token, err := s.fetchToken("master", "admin-cli", "", "admin")
	check(s.t, err)
	admin := oauth2.NewClient(s.t.Context(), oauth2.StaticTokenSource(token))
	return s.send(admin, method, s.keycloak+"/admin/realms/company"+path, "")
}
