package security

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"

	"weir/internal/common/security/testcert"
	"weir/test/harness/clientlib"
	"weir/test/harness/testkdc"
	"weir/test/harness/testnode"
)

// runLoginProgram gives a program of testdata its cases as a JSON array, and reads a JSON line for each.
func runLoginProgram(t *testing.T, cmd *exec.Cmd, client string, cases []loginCase,
	settings func(*testing.T, loginCase) map[string]string,
) map[loginCase]loginResult {
	var input []map[string]any
	byTopic := map[string]loginCase{}
	for _, c := range cases {
		byTopic[loginTopic(client, c)] = c
		input = append(input, map[string]any{"topic": loginTopic(client, c), "goal": c.goal, "settings": settings(t, c)})
	}
	text, err := json.Marshal(input)
	if err != nil {
		t.Fatal(err)
	}
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = bytes.NewReader(text), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Errorf("%v: %v\n%s", cmd.Args, err, stderr.Bytes())
	}
	results := map[loginCase]loginResult{}
	for line := range bytes.Lines(out) {
		var r struct {
			Topic   string
			Records int64
			Refused bool
			Detail  string
		}
		if err := json.Unmarshal(line, &r); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		results[byTopic[r.Topic]] = loginResult{records: r.Records, refused: r.Refused, detail: r.Detail}
	}
	return results
}

func javaLoginCommand(t *testing.T, mode string) *exec.Cmd {
	cmd := loginCommand(t, testnode.Oracle(t), "testdata/Logins.java", mode)
	cmd.Env = append(os.Environ(), "KAFKA_FAST=1", "KAFKA_HEAP=-Xmx384m", "KAFKA_LOG=OFF")
	return cmd
}

func runJavaLogins(t *testing.T, n *loginNode, cases []loginCase) map[loginCase]loginResult {
	return runLoginProgram(t, javaLoginCommand(t, "clients"), "java", cases, n.javaSettings)
}

func runToolLogins(t *testing.T, n *loginNode, cases []loginCase) map[loginCase]loginResult {
	return runLoginProgram(t, javaLoginCommand(t, "tools"), "tools", cases, n.javaSettings)
}

func (n *loginNode) javaSettings(_ *testing.T, c loginCase) map[string]string {
	cred := n.credential(c)
	settings := map[string]string{"bootstrap.servers": n.addresses[c.listener()], "security.protocol": c.protocol()}
	if c.tls {
		settings["ssl.truststore.type"], settings["ssl.truststore.location"] = "PEM", n.caFile
	}
	jaas := testnode.JAAS(c.method.mechanism(), cred.user, cred.password)
	switch c.method {
	case byCertificate:
		maps.Copy(settings, cred.cert.Keystore(testcert.PKCS12))
		return settings
	case byToken:
		jaas = strings.TrimSuffix(jaas, ";") + " tokenauth=true;"
	case byUnsignedJWT:
		jaas = fmt.Sprintf("%s required unsecuredLoginStringClaim_sub=%q unsecuredLoginStringClaim_scope=%q;",
			oauthModule, cred.user, cred.scope)
	case bySignedJWT:
		jaas = fmt.Sprintf("%s required clientId=%q clientSecret=%q;", oauthModule, cred.user, cred.password)
		settings["sasl.login.callback.handler.class"] = oauthPackage + "OAuthBearerLoginCallbackHandler"
		settings["sasl.oauthbearer.token.endpoint.url"] = n.issuer.URL + "/token"
	case byKerberos:
		jaas = testkdc.JAAS(cred.user, n.realm.userKeytab)
		settings["sasl.kerberos.service.name"] = cred.service
	}
	settings["sasl.mechanism"], settings["sasl.jaas.config"] = c.method.mechanism(), jaas
	return settings
}

func (n *loginNode) librdkafkaSettings(t *testing.T, c loginCase) map[string]string {
	cred := n.credential(c)
	settings := map[string]string{"bootstrap.servers": n.addresses[c.listener()], "security.protocol": c.protocol()}
	settings["broker.address.family"] = "v4"
	if c.tls {
		settings["ssl.ca.location"] = n.caFile
	}
	switch c.method {
	case byCertificate:
		settings["ssl.certificate.location"] = writeLoginFile(t, cred.cert.ChainPEM())
		settings["ssl.key.location"] = writeLoginFile(t, cred.cert.KeyPEM())
		return settings
	case byUnsignedJWT:
		settings["enable.sasl.oauthbearer.unsecure.jwt"] = "true"
		settings["sasl.oauthbearer.config"] = "principal=" + cred.user + " scope=" + cred.scope
	case bySignedJWT:
		settings["sasl.oauthbearer.method"], settings["sasl.oauthbearer.token.endpoint.url"] = "oidc", n.issuer.URL+"/token"
		settings["sasl.oauthbearer.client.id"], settings["sasl.oauthbearer.client.secret"] = cred.user, cred.password
	case byKerberos:
		settings["sasl.kerberos.service.name"], settings["sasl.kerberos.min.time.before.relogin"] = cred.service, "0"
	default:
		settings["sasl.username"], settings["sasl.password"] = cred.user, cred.password
	}
	settings["sasl.mechanism"] = c.method.mechanism()
	return settings
}

func runPythonLogins(t *testing.T, n *loginNode, cases []loginCase) map[loginCase]loginResult {
	python := clientlib.Installer{MayDownload: true}.Python(t, "confluent-kafka=="+clientlib.LibrdkafkaVersion)
	return runLoginProgram(t, loginCommand(t, python, "testdata/logins.py"), "confluent-kafka-python", cases, n.librdkafkaSettings)
}

// runEachLogin runs the cases at the same time.
func runEachLogin(cases []loginCase, run func(loginCase) loginResult) map[loginCase]loginResult {
	var running sync.WaitGroup
	var mu sync.Mutex
	results := map[loginCase]loginResult{}
	for _, c := range cases {
		running.Go(func() {
			result := run(c)
			mu.Lock()
			defer mu.Unlock()
			results[c] = result
		})
	}
	running.Wait()
	return results
}

var kcatRefusal = regexp.MustCompile(`SASL authentication error|SSL alert number`)

func runKcatLogins(t *testing.T, n *loginNode, cases []loginCase) map[loginCase]loginResult {
	const records = 100
	var lines strings.Builder
	for i := range records {
		fmt.Fprintln(&lines, i)
	}
	return runEachLogin(cases, func(c loginCase) loginResult {
		args := []string{"-t", loginTopic("kcat", c), "-m", "30"}
		for key, value := range n.librdkafkaSettings(t, c) {
			args = append(args, "-X", key+"="+value)
		}
		kcat := func(stdin string, mode ...string) (string, error) {
			cmd := loginCommand(t, "kcat", append(mode, args...)...)
			if n.realm != nil {
				cmd.Env = append(os.Environ(), n.realm.Env()...)
			}
			var stderr strings.Builder
			cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), &stderr
			out, err := cmd.Output()
			if err != nil {
				return "", fmt.Errorf("%w: %s", err, stderr.String())
			}
			return string(out), nil
		}
		if _, err := kcat(lines.String(), "-P"); err != nil {
			return loginResult{refused: kcatRefusal.MatchString(err.Error()), detail: err.Error()}
		}
		if out, err := kcat("", "-C", "-e", "-q"); out != lines.String() {
			return loginResult{detail: fmt.Sprintf("consumed %q: %v", out, err)}
		}
		return loginResult{records: records}
	})
}
