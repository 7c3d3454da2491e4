package clientsettings

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"go/format"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/internal/common/config"
	"weir/internal/common/security/jaas"
	"weir/internal/common/security/testcert"
)

const authority = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"

func loginWith(password string) settings {
	return settings{
		Servers: []string{"a:1", "[::1]:2"}, Protocol: "SASL_SSL", Authority: authority, Mechanism: "SCRAM-SHA-512",
		User: "zoë", Password: password, Registry: []string{"https://a:3", "https://b:3"}, Timeout: MinTimeout,
	}
}

func mustFormat(t *testing.T, s settings, library Library) string {
	t.Helper()
	text, err := s.format(library)
	if err != nil {
		t.Fatalf("%s: %v", library, err)
	}
	return text
}

// listVariants returns settings with each part present and absent.
func listVariants() (all []settings) {
	for _, protocol := range []string{"SASL_SSL", "SSL", "SASL_PLAINTEXT", "PLAINTEXT"} {
		s := loginWith("`\"")
		s.Protocol = protocol
		if !s.usesSASL() {
			s.User, s.Password, s.Mechanism = "", "", ""
		}
		if s.UsesTLS() {
			all = append(all, s)
		}
		s.Authority = ""
		all = append(all, s)
		s.Registry = nil
		all = append(all, s)
	}
	return all
}

func TestJavaKeepsAnyPassword(t *testing.T) {
	for _, password := range []string{" a ", `\`, `a\"b\n`, "\t#!=:;", "é密\u00a0🔑", `\u0041`} {
		props, err := config.Properties("f", loginWith(password).formatJava())
		if err != nil {
			t.Fatal(err)
		}
		got := jaas.FindOptions(props["sasl.jaas.config"])
		if got["password"] != password || got["username"] != "zoë" {
			t.Errorf("%q became %q", password, got)
		}
		if got := props["basic.auth.user.info"]; got != "zoë:"+password {
			t.Errorf("%q became %q for the registry", password, got)
		}
		if got := props["ssl.truststore.certificates"]; got+"\n" != authority {
			t.Errorf("the authority became %q", got)
		}
	}
}

func TestPasswordsThatLibrdkafkaWouldChangeAreRefused(t *testing.T) {
	for _, c := range []struct {
		password       string
		inFile, inDict bool
	}{
		{`a b\c"#=:é`, true, true},
		{" secret", false, false},
		{"secret ", false, true},
		{`secret\:`, false, true},
		{`secret\=`, false, true},
		{strings.Repeat("secret", 90), false, true},
	} {
		for library, want := range map[Library]bool{Librdkafka: c.inFile, ConfluentKafka: c.inDict} {
			_, err := loginWith(c.password).format(library)
			if (err == nil) != want || err != nil && strings.Contains(err.Error(), "secret") {
				t.Errorf("%s with %q: %v", library, c.password, err)
			}
		}
	}
}

func TestLoginsThatOtherLibrariesWouldChangeAreRefused(t *testing.T) {
	for _, c := range []struct {
		user, password string
		refusedBy      Library
	}{
		{"app", "secret${x}", SpringBoot},
		{"CN=app", "secret", KafkaPython},
		{"app", "secret\u00a0", KafkaGo},
		{"app\u00ad", "secret", KafkaGo},
	} {
		s := loginWith(c.password)
		s.User = c.user
		for _, library := range Libraries() {
			_, err := s.format(Library(library))
			if (err != nil) != (Library(library) == c.refusedBy) {
				t.Errorf("%s with %q and %q: %v", library, c.user, c.password, err)
			}
		}
	}
}

func TestGoImportsWhatItUses(t *testing.T) {
	uses := map[string]string{
		"tls": "tls.Config", "x509": "x509.New", "sr": "sr.URLs", "scram": "scram.", "sasl": "sasl.Mechanism",
	}
	for _, library := range []Library{FranzGo, Sarama, KafkaGo} {
		for _, s := range listVariants() {
			text := mustFormat(t, s, library)
			if formatted, err := format.Source([]byte(text)); err != nil || string(formatted) != text {
				t.Fatalf("%v in:\n%s", err, text)
			}
			for name, use := range uses {
				if strings.Contains(text, "/"+name+`"`) != strings.Contains(text, use) {
					t.Fatalf("the import of %s does not match its use in:\n%s", name, text)
				}
			}
		}
	}
}

func TestSettingsWithoutAUserHaveNoLogin(t *testing.T) {
	login := regexp.MustCompile(`(?i)sasl|scram|password|auth\.`)
	for _, s := range listVariants() {
		for _, library := range Libraries() {
			if text := mustFormat(t, s, Library(library)); login.MatchString(text) != (s.User != "") {
				t.Errorf("%s for the user %q:\n%s", library, s.User, text)
			}
		}
	}
}

func TestSettingsAreSafeAndFollowTheTimeout(t *testing.T) {
	const goTimeout = "kafkaTimeout = 4000 *"
	s := loginWith("secret")
	s.Timeout = 4 * time.Second
	for library, parts := range map[Library][]string{
		Java: {
			"\nacks=all", "\nenable.idempotence=true", "\nrequest.timeout.ms=4000", "setup.timeout.ms=2000",
			"http.connect.timeout.ms=4000", "http.read.timeout.ms=12000",
		},
		SpringBoot: {"producer.acks=all", "idempotence=true", "kafka.properties.request.timeout.ms=4000"},
		Librdkafka: {"\nacks=all", "\nenable.idempotence=true", "socket.timeout.ms=4100", "interval.ms=2000"},
		ConfluentKafka: {
			`"enable.idempotence": "true"`, `"socket.timeout.ms": "4100"`, `"timeout": 12,`, `"max.retries": 0`,
		},
		KafkaPython: {`"acks": "all"`, `"enable_idempotence": True`, "TCP_USER_TIMEOUT, 4000", `"timeout": 12,`},
		FranzGo:     {"AllISRAcks", goTimeout},
		Sarama:      {"WaitForAll", "Idempotent = true", goTimeout},
		KafkaGo:     {"RequireAll", goTimeout},
		KafkaJS:     {"timeout = 4000"},
	} {
		text := mustFormat(t, s, library)
		for _, part := range parts {
			if !strings.Contains(text, part) {
				t.Errorf("%s lacks %q:\n%s", library, part, text)
			}
		}
	}
}

func TestASingleRegistryKeepsItsRetries(t *testing.T) {
	s := loginWith("secret")
	s.Registry = s.Registry[:1]
	if text := mustFormat(t, s, ConfluentKafka); strings.Contains(text, "max.retries") {
		t.Error(text)
	}
}

func TestAuthoritiesThatALibraryRefusesGetAWarning(t *testing.T) {
	root := testcert.NewCA(t, "root")
	encode := func(c *x509.Certificate) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
	}
	issuing := encode(root.Intermediate("issuing").Chain[0])
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	spec := &x509.Certificate{IsCA: true, BasicConstraintsValid: true}
	plain, err := x509.CreateCertificate(rand.Reader, spec, spec, public, private)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		authority string
		library   Library
		want      string
	}{
		{issuing, Librdkafka, "without its root"},
		{issuing, KafkaJS, "without its root"},
		{issuing, Java, ""},
		{issuing + encode(root.Chain[0]), ConfluentKafka, ""},
		{encode(&x509.Certificate{Raw: plain}), KafkaPython, "no key usage"},
		{encode(&x509.Certificate{Raw: plain}), Librdkafka, ""},
	} {
		s := loginWith("secret")
		s.Authority = c.authority
		got := strings.Join(s.listWarnings(c.library), "\n")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", c.library, got, c.want)
		}
	}
}
