package clientsettings

import (
	"go/format"
	"strings"
	"testing"

	"weir/internal/config"
	"weir/internal/security/jaas"
)

const authority = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"

func loginWith(password string) login {
	return login{
		servers: []string{"a:1", "[::1]:2"}, protocol: "SASL_SSL", authority: authority, mechanism: "SCRAM-SHA-512",
		user: "zoë", password: password, registry: []string{"https://a:3"},
	}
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
			_, err := loginWith(c.password).format(library, "ca.pem")
			if (err == nil) != want || err != nil && strings.Contains(err.Error(), "secret") {
				t.Errorf("%s with %q: %v", library, c.password, err)
			}
		}
	}
}

func TestGoImportsWhatItUses(t *testing.T) {
	full := loginWith("`\"")
	systemTrust, plain, bare := full, full, full
	systemTrust.authority = ""
	plain.protocol, plain.authority = "SASL_PLAINTEXT", ""
	bare.registry = nil
	for _, l := range []login{full, systemTrust, plain, bare} {
		text := l.formatFranzGo()
		if formatted, err := format.Source([]byte(text)); err != nil || string(formatted) != text {
			t.Errorf("%v in:\n%s", err, text)
		}
		for name, use := range map[string]string{"tls": "tls.Config", "x509": "x509.New", "sr": "sr.URLs"} {
			if strings.Contains(text, "/"+name+`"`) != strings.Contains(text, use) {
				t.Errorf("the import of %s does not match its use in:\n%s", name, text)
			}
		}
	}
}
