package security

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/common/config"
	"weir/internal/common/security/testcert"
	"weir/test/harness/testnode"
)

// test/kafka/clients gives the output to the real libraries.
func TestUserSettingsHoldOnlyTheUsersSecret(t *testing.T) {
	t.Parallel()
	const user = "app"
	n := testnode.New(t, testnode.Options{
		Security: &testnode.Security{Mechanisms: []string{"SCRAM-SHA-256"}, Users: []string{user}},
	})
	n.EnableRegistry(t)
	n.Start(t)
	ca, secret := n.Secured.CA, testnode.Password(testnode.AdminUser)
	settings := func(password string, more map[string]string, args ...string) testnode.Output {
		props := map[string]string{
			"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-256",
			"sasl.jaas.config":            testnode.JAAS("SCRAM-SHA-256", testnode.AdminUser, secret),
			"ssl.truststore.type":         "PEM",
			"ssl.truststore.certificates": strings.ReplaceAll(string(ca.ChainPEM()), "\n", " "),
		}
		maps.Copy(props, more)
		var text strings.Builder
		for key, value := range props {
			text.WriteString(key + "=" + value + "\n")
		}
		profile := writeLoginFile(t, []byte(text.String()))
		common := []string{"user", "settings", "-b", n.Addr, "--command-config", profile, "--password-file", "-"}
		return testnode.Weir(t, password, append(common, args...)...)
	}
	// The listener lacks the stronger of the user's mechanisms.
	added := testnode.Weir(t, testnode.Password(user), "user", "set-password", user,
		"--mechanism", "SCRAM-SHA-512", "--yes", "--password-file", "-",
		"-b", n.Addr, "--command-config", n.Secured.ClientProperties(testnode.AdminUser))
	if added.Code != 0 {
		t.Fatal(added.Stderr)
	}

	own := "https://" + n.RegistryAddr()
	withLogin := "https://admin:" + secret + "@" + n.RegistryAddr()
	key := ca.Issue(testcert.Spec{Name: testnode.AdminUser}).Keystore(testcert.PEM)
	for name, c := range map[string]struct {
		profile  map[string]string
		registry string
	}{
		"inline authority":  {nil, own},
		"authority file":    {ca.Truststore(testcert.PKCS12), own},
		"client key":        {key, own},
		"password in a URL": {map[string]string{"schema.registry.url": withLogin}, own},
		"foreign registry":  {map[string]string{"schema.registry.url": "https://registry.invalid"}, ""},
	} {
		out := settings(testnode.Password(user), c.profile, user, "--client", "java")
		got, err := config.Properties("output", out.Stdout)
		if err != nil || out.Code != 0 {
			t.Fatalf("%s: %v: %s", name, err, out.Stderr)
		}
		if got["sasl.mechanism"] != "SCRAM-SHA-256" ||
			got["ssl.truststore.certificates"]+"\n" != string(ca.ChainPEM()) ||
			got["schema.registry.url"] != c.registry || strings.Contains(out.Stderr, "left out") != (c.registry == "") {
			t.Errorf("%s:\n%s%s", name, out.Stdout, out.Stderr)
		}
		for _, part := range []string{secret, "keystore", "PRIVATE"} {
			if strings.Contains(out.Stdout+out.Stderr, part) {
				t.Errorf("%s: the output has %q", name, part)
			}
		}
	}

	file := filepath.Join(t.TempDir(), "app.properties")
	refuse := func(want, password string, args ...string) {
		t.Helper()
		out := settings(password, nil, args...)
		if out.Code == 0 || out.Stdout != "" || !strings.Contains(out.Stderr, want) {
			t.Errorf("%v: code %d, want %q:\n%s%s", args, out.Code, want, out.Stdout, out.Stderr)
		}
	}
	refuse("refuses this password", "wrong", user, "--client", "java", "--file", file)
	refuse("no SCRAM user nobody", "x", "nobody", "--client", "java", "--file", file)
	refuse("add --file", testnode.Password(user), user, "--client", "librdkafka")
	refuse("must be one of", testnode.Password(user), user, "--client", "cobol")
	refuse("needs a USER", testnode.Password(user), "--client", "java")
	refuse("USER is empty", testnode.Password(user), "", "--client", "java")
	refuse("from 1s to 30s", testnode.Password(user), user, "--client", "java", "--request-timeout", "999ms")
	refuse("from 1s to 30s", testnode.Password(user), user, "--client", "java", "--request-timeout", "31s")
	out := settings(testnode.Password(user), nil, user, "--client", "java", "--file", file)
	info, err := os.Stat(file)
	if err != nil || info.Mode() != 0o600 || strings.Contains(out.Stdout+out.Stderr, testnode.Password(user)) {
		t.Fatalf("%v, %v:\n%s%s", info, err, out.Stdout, out.Stderr)
	}
	refuse("exists already", testnode.Password(user), user, "--client", "java", "--file", file)

	for _, args := range [][]string{
		{"topic", "create", "t"}, {"acl", "allow", user, "produce", "consume", "--topic", "t"},
	} {
		args = append(args, "-b", n.Addr, "--command-config", n.Secured.ClientProperties(testnode.AdminUser))
		if out := testnode.Weir(t, "", args...); out.Code != 0 {
			t.Fatal(out.Stderr)
		}
	}
	for _, args := range [][]string{{"produce", "t", "hello"}, {"consume", "t"}} {
		out := testnode.Weir(t, "", append(args, "--command-config", file)...)
		if out.Code != 0 || strings.Contains(out.Stderr, "hint") {
			t.Errorf("weir %s objects to the settings: %s", args[0], out.Stderr)
		}
	}
}

func TestSettingsWithoutAUserHoldNoSecret(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{Security: &testnode.Security{Mechanisms: []string{"SCRAM-SHA-256"}}})
	n.EnableRegistry(t)
	n.Start(t)
	out := testnode.Weir(t, "", "user", "settings", "--client", "java", "--request-timeout", "5s",
		"-b", n.Addr, "--command-config", n.Secured.ClientProperties(testnode.AdminUser))
	if out.Code != 0 || strings.Contains(out.Stdout, testnode.Password(testnode.AdminUser)) ||
		!strings.Contains(out.Stdout, "request.timeout.ms=5000") || !strings.Contains(out.Stderr, "needs a login") {
		t.Errorf("%+v", out)
	}
}
