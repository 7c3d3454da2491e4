package login

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	kgosasl "github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/jaas"
	"weir/internal/common/security/sasl"
)

type settings = map[string]string

const (
	plainLine = kafkaSecurity + "plain.PlainLoginModule required "
	oauthLine = kafkaSecurity + "oauthbearer.OAuthBearerLoginModule required "
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func newEnvironment(properties settings) Environment {
	return Environment{Properties: properties, Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler)}
}

// logIn returns the name under which the server accepts the client.
func logIn(t *testing.T, server sasl.Mechanism, client kgosasl.Mechanism) (string, error) {
	exchange := server.Begin()
	session, message, err := client.Authenticate(t.Context(), "node:9092")
	for err == nil {
		var result sasl.Result
		if result, err = exchange.Step(t.Context(), message); err != nil || result.Done {
			return result.Principal.Name, err
		}
		_, message, err = session.Challenge(result.Reply)
	}
	return "", err
}

func TestJAASPrecedence(t *testing.T) {
	module := func(user string) string {
		return fmt.Sprintf("%susername=%s password=pw user_%[2]s=pw;", plainLine, user)
	}
	file := writeFile(t, "KafkaServer { ScramLoginModule required username=scram password=x; "+module("shared")+" };\n"+
		"inner.KafkaServer { "+module("section")+" };")
	env := newEnvironment(settings{jaas.FileProperty: file})
	for _, c := range []struct{ listener, key, want string }{
		{"INNER", "plain.sasl.jaas.config", "key"},
		{"INNER", "sasl.jaas.config", "section"},
		{"OUTER", "scram-sha-256.sasl.jaas.config", "shared"},
	} {
		s := settings{"sasl.enabled.mechanisms": "PLAIN", c.key: module("key")}
		servers, err := Server(c.listener, s, env)
		check(t, err)
		peer, err := Peer(c.listener, "PLAIN", s, env)
		check(t, err)
		if got, err := logIn(t, servers[0], peer); got != c.want {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}

func TestServerRefusesWhatCannotWork(t *testing.T) {
	const plainKey, oauthKey = "plain.sasl.jaas.config", "oauthbearer.sasl.jaas.config"
	const signed, handler = kafkaSecurity + signedValidator, "oauthbearer." + serverHandlerKey
	users := plainLine + `user_a="hunter2";`
	for _, c := range []struct {
		mechanisms string
		settings   settings
		want       string
	}{
		{"", settings{}, "sasl.enabled.mechanisms is empty"},
		{"CRAM-MD5", settings{}, `"CRAM-MD5" is not supported`},
		{"SCRAM-SHA-512", settings{}, "set listener.name.l.scram-sha-512.sasl.jaas.config"},
		{"PLAIN", settings{jaasKey: users}, "without the listener and mechanism prefix"},
		{"PLAIN", settings{plainKey: users + users}, "found 2 login modules"},
		{"PLAIN", settings{plainKey: strings.TrimSuffix(users, ";")}, "listener.name.l.plain.sasl.jaas.config: line 1: expected"},
		{"PLAIN", settings{plainKey: "hunter2 required;"}, "cannot load Java classes"},
		{"PLAIN", settings{plainKey: oauthLine + ";"}, "needs a PlainLoginModule"},
		{"PLAIN", settings{plainKey: users, "plain." + serverHandlerKey: "com.example.Ldap"}, serverHandlerKey + "=com.example.Ldap"},
		{"GSSAPI", settings{"gssapi." + jaasKey: users}, "Krb5LoginModule"},
		{"OAUTHBEARER", settings{oauthKey: users}, "found 0 modules of class OAuthBearerLoginModule"},
		{"OAUTHBEARER", settings{oauthKey: oauthLine + ";", jwksKey: "file:///keys"}, "has no validator"},
		{"OAUTHBEARER", settings{oauthKey: oauthLine + ";"}, "has no validator"},
		{"OAUTHBEARER", settings{oauthKey: oauthLine + ";", handler: " "}, "has no validator"},
		{"OAUTHBEARER", settings{oauthKey: oauthLine + ";", handler: signed}, jwksKey + " must be set"},
		{"OAUTHBEARER", settings{oauthKey: oauthLine + ";", handler: signed, jwksKey: "file:///other"}, "not listed in -D" + allowedURLs},
		{
			"OAUTHBEARER",
			settings{oauthKey: oauthLine + ";", handler: signed, jwksKey: "file:///keys", issuerKey: "idp"},
			"no such file",
		},
		{"OAUTHBEARER", settings{oauthKey: oauthLine + ";", handler: signed, validatorKey: kafkaSecurity + clientValidator}, "no signature"},
		{"OAUTHBEARER", settings{
			oauthKey: oauthLine + "unsecuredValidatorAllowableClockSkewMs=-1;",
			handler:  kafkaSecurity + unsecuredValidator,
		}, "a whole number"},
	} {
		c.settings["sasl.enabled.mechanisms"] = c.mechanisms
		_, err := Server("L", c.settings, newEnvironment(settings{allowedURLs: "file:///keys"}))
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%v: %v, want %q", c.settings, err, c.want)
		}
	}
}

func TestUnsecuredTokens(t *testing.T) {
	var log bytes.Buffer
	env := newEnvironment(nil)
	env.Logger = slog.New(slog.NewTextHandler(&log, nil))
	servers, err := Server("L", settings{
		"sasl.enabled.mechanisms": "OAUTHBEARER",
		serverHandlerKey:          kafkaSecurity + unsecuredValidator,
		"oauthbearer." + jaasKey:  oauthLine + `unsecuredValidatorPrincipalClaimName=who unsecuredValidatorRequiredScope="a b";`,
	}, env)
	check(t, err)
	for scopes, want := range map[string]string{"|a|b": "bob", "|a": ""} {
		options := `unsecuredLoginPrincipalClaimName=who unsecuredLoginStringClaim_who=bob unsecuredLoginListClaim_scope="` + scopes + `"`
		client, err := Client(settings{"sasl.mechanism": "OAUTHBEARER", jaasKey: oauthLine + options}, env)
		check(t, err)
		if got, err := logIn(t, servers[0], client); got != want {
			t.Errorf("%s: %q, %v", scopes, got, err)
		}
	}
	if strings.Count(log.String(), "do not use this in production") != 1 {
		t.Errorf("want one warning, got %s", &log)
	}
}
