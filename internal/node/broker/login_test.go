package broker_test

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	kgoplain "github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/node/broker"
)

// marker is part of every secret in these tests.
const marker = "MARKER"

const saslNodeProperties = `
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:0,USERS://127.0.0.1:0,CONTROLLER://127.0.0.1:0
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT,EXTRA:SASL_PLAINTEXT
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:9093
log.dirs=/data/a
connection.failed.authentication.delay.ms=0
sasl.enabled.mechanisms=PLAIN,OAUTHBEARER
listener.name.users.plain.sasl.jaas.config=PlainLoginModule required user_jo="MARKER-old";
listener.name.users.oauthbearer.sasl.jaas.config=OAuthBearerLoginModule required;
listener.name.users.oauthbearer.sasl.server.callback.handler.class=\
org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler
`

func exchangeRequest(conn net.Conn, req kmsg.Request) (kmsg.Response, error) {
	if _, err := conn.Write(new(kmsg.RequestFormatter).AppendRequest(nil, req, 1)); err != nil {
		return nil, err
	}
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	frame, res := make([]byte, size), req.ResponseKind()
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil, err
	}
	return res, res.ReadFrom(frame[4:])
}

// logIn authenticates at the listener USERS and returns the lifetime of the session.
func logIn(t *testing.T, b *broker.Broker, m sasl.Mechanism) (lifetimeMs int64, err error) {
	t.Helper()
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", b.Addresses()[1].Port))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	session, message, err := m.Authenticate(t.Context(), "localhost")
	if err = errors.Join(err, conn.SetDeadline(time.Now().Add(time.Minute))); err != nil {
		t.Fatal(err)
	}
	if _, err := exchangeRequest(conn, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: m.Name()}); err != nil {
		t.Fatal(err)
	}
	for {
		response, err := exchangeRequest(conn, &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: message})
		if err != nil {
			return 0, err
		}
		res := response.(*kmsg.SASLAuthenticateResponse)
		if res.ErrorCode != 0 {
			return 0, fmt.Errorf("%w %s", kerr.ErrorForCode(res.ErrorCode), *res.ErrorMessage)
		}
		var done bool
		if done, message, err = session.Challenge(res.SASLAuthBytes); done || err != nil {
			return res.SessionLifetimeMillis, err
		}
	}
}

func plainLogin(password string) sasl.Mechanism {
	return kgoplain.Auth{User: "jo", Pass: password}.AsMechanism()
}

// rawLogin sends one message, and acknowledges a challenge as an OAUTHBEARER client does.
type rawLogin struct {
	name    string
	message string
}

func (r rawLogin) Name() string                         { return r.name }
func (rawLogin) Challenge([]byte) (bool, []byte, error) { return false, []byte{1}, nil }
func (r rawLogin) Authenticate(context.Context, string) (sasl.Session, []byte, error) {
	return r, []byte(r.message), nil
}

func TestLoginKeysReachTheListener(t *testing.T) {
	t.Parallel()
	const delay = 300 * time.Millisecond
	b, _ := startTLSNode(t, saslNodeProperties+`connection.failed.authentication.delay.ms=300
connections.max.reauth.ms=70000
listener.name.users.plain.connections.max.reauth.ms=50000
listener.name.users.sasl.server.max.receive.size=1000`)
	encode := base64.RawURLEncoding.EncodeToString
	token := encode([]byte(`{"alg":"none"}`)) + "." + encode([]byte(`{"sub":"jo","exp":99999999999}`)) + "."
	for want, m := range map[int64]sasl.Mechanism{50000: plainLogin(marker + "-old"), 70000: oauth.Auth{Token: token}.AsMechanism()} {
		if got, err := logIn(t, b, m); got != want || err != nil {
			t.Errorf("%s: a session of %d ms, %v", m.Name(), got, err)
		}
	}
	started := time.Now()
	_, err := logIn(t, b, plainLogin(strings.Repeat("x", 900)))
	if !errors.Is(err, kerr.SaslAuthenticationFailed) || time.Since(started) < delay {
		t.Errorf("a wrong password: %v after %s", err, time.Since(started))
	}
	if _, err := logIn(t, b, plainLogin(strings.Repeat("x", 1000))); err == nil || errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("a message above the limit was read: %v", err)
	}
}

func writeKeytab(t *testing.T) string {
	t.Helper()
	keys, path := keytab.New(), filepath.Join(t.TempDir(), "keytab")
	err := keys.AddEntry("kafka/localhost", "TEST", marker, time.Now(), 1, etypeID.AES128_CTS_HMAC_SHA1_96)
	content, marshalErr := keys.Marshal()
	if err := errors.Join(err, marshalErr, os.WriteFile(path, content, 0o600)); err != nil {
		t.Fatal(err)
	}
	return path
}

// startKerberosNode starts a node that has a realm and logs at debug level. A listener never contacts its KDC.
func startKerberosNode(t *testing.T, properties string) (*broker.Broker, *logBuffer) {
	t.Helper()
	static, node := settings(t, properties)
	logs := new(logBuffer)
	b, err := broker.Start(t.Context(), broker.Options{
		Static: static, Node: node, FS: formatted(t, properties), Clock: clock.System{}, OpenFiles: 100,
		Loggers:        loggers.New(slog.NewTextHandler(logs, &slog.HandlerOptions{Level: slog.LevelDebug}), slog.LevelDebug),
		JavaProperties: map[string]string{"java.security.krb5.realm": "TEST", "java.security.krb5.kdc": "kdc.invalid"},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stopNode(t, b) })
	return b, logs
}

func TestSecretsStayOutOfTheDebugLog(t *testing.T) {
	t.Parallel()
	properties := saslNodeProperties + `sasl.enabled.mechanisms=PLAIN,OAUTHBEARER,SCRAM-SHA-256,SCRAM-SHA-512,GSSAPI
delegation.token.secret.key=MARKER-secret
listener.name.users.scram-sha-256.sasl.jaas.config=ScramLoginModule required username=jo password=MARKER;
listener.name.users.scram-sha-512.sasl.jaas.config=ScramLoginModule required;
listener.name.users.gssapi.sasl.jaas.config=Krb5LoginModule required useKeyTab=true principal="kafka/localhost@TEST" keyTab="` +
		writeKeytab(t) + `";`
	b, logs := startKerberosNode(t, properties)
	c := newClient(t, b)
	defer c.Close()
	user := kadm.UpsertSCRAM{User: "jo", Mechanism: kadm.ScramSha256, Iterations: 4096, Salt: []byte(marker), SaltedPassword: []byte(marker)}
	if altered, err := kadm.NewClient(c).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{user}); err != nil || !altered.Ok() {
		t.Fatal(altered, err)
	}
	const key = "plain.sasl.jaas.config"
	refused := alterTLSNode(t.Context(), c, "listener.name.users.", map[string]string{key: "PlainLoginModule required user_jo=a MARKER;"})
	stored := alterTLSNode(t.Context(), c, "listener.name.users.", map[string]string{key: "PlainLoginModule required user_jo=MARKER;"})
	described, err := kadm.NewClient(c).DescribeBrokerConfigs(t.Context(), 1)
	if refused == nil || stored != nil || err != nil {
		t.Fatal(refused, stored, err)
	}
	seen := refused.Error()
	for _, config := range described[0].Configs {
		seen += config.MaybeValue()
	}
	failing := []sasl.Mechanism{
		plainLogin(marker + "-wrong"),
		kgoplain.Auth{User: marker, Pass: marker}.AsMechanism(),
		rawLogin{"PLAIN", marker},
		scram.Auth{User: "jo", Pass: marker}.AsSha256Mechanism(),
		scram.Auth{User: marker, Pass: marker, IsToken: true}.AsSha512Mechanism(),
		rawLogin{"SCRAM-SHA-256", "n,," + marker + ",r=" + marker},
		rawLogin{"OAUTHBEARER", "n,,\x01auth=Bearer " + marker + "." + marker + ".\x01\x01"},
		rawLogin{"OAUTHBEARER", marker},
		rawLogin{"GSSAPI", marker},
	}
	for _, m := range failing {
		_, err := logIn(t, b, m)
		if seen += fmt.Sprint(err); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			t.Errorf("%s: %v", m.Name(), err)
		}
	}
	if got := strings.Count(logs.String(), `msg="Authentication failed"`); got != len(failing) {
		t.Errorf("%d failures are logged, want %d:\n%s", got, len(failing), logs)
	}
	for line := range strings.Lines(seen + "\n" + logs.String()) {
		if strings.Contains(line, marker) {
			t.Errorf("a secret is in %s", line)
		}
	}
}

func awaitLog(t *testing.T, logs *logBuffer, text string) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); !strings.Contains(logs.String(), text); {
		if time.Now().After(deadline) {
			t.Fatalf("no %s in:\n%s", text, logs)
		}
		time.Sleep(10 * time.Millisecond) // the response can precede the change
	}
}

func TestDynamicLoginSettingsAreValidated(t *testing.T) {
	t.Parallel()
	b, _ := startKerberosNode(t, saslNodeProperties)
	c := newClient(t, b)
	defer c.Close()
	const added = "PLAINTEXT://127.0.0.1:0,USERS://127.0.0.1:0,CONTROLLER://127.0.0.1:0,EXTRA://127.0.0.1:0"
	for want, values := range map[string]map[string]string{
		"EXTRA: mechanism PLAIN has no JAAS": {"listeners": added},
		"expected a control flag":            {"plain.sasl.jaas.config": "rubbish"},
		"must be listed in -D":               {"oauthbearer.sasl.oauthbearer.jwks.endpoint.url": "file:///missing"},
		"not a regular file": {
			"sasl.enabled.mechanisms": "GSSAPI",
			"gssapi.sasl.jaas.config": `Krb5LoginModule required useKeyTab=true principal="kafka@TEST" keyTab="` + t.TempDir() + `";`,
		},
		"the broker's log has the cause": {"plain.sasl.jaas.config": "${p:key}"},
	} {
		err := alterTLSNode(t.Context(), c, "listener.name.users.", values)
		if !errors.Is(err, kerr.InvalidRequest) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	everywhere := []kadm.AlterConfig{{Name: "listener.name.users.sasl.server.max.receive.size", Value: new("0")}}
	if res, err := kadm.NewClient(c).AlterBrokerConfigs(t.Context(), everywhere); err != nil || !errors.Is(res[0].Err, kerr.InvalidRequest) {
		t.Errorf("a default for all brokers: %v, %v", res, err)
	}
}

func TestStoredLoginSettingsApplyAtOnceAndAtTheNextStart(t *testing.T) {
	t.Parallel()
	const prefix, key = "listener.name.users.", "plain.sasl.jaas.config"
	disk := formatted(t, saslNodeProperties)
	// run starts the node, makes a change, and waits until it accepts only one password.
	run := func(more, valid, invalid string, change func(*kgo.Client, *logBuffer) error) {
		t.Helper()
		logs := new(logBuffer)
		b, err := startNode(t, saslNodeProperties+more, disk, logs)
		if err != nil {
			t.Fatal(err)
		}
		defer stopNode(t, b)
		c := newClient(t, b)
		defer c.Close()
		if err := change(c, logs); err != nil {
			t.Fatal(err)
		}
		awaitRefusal(t, b, plainLogin(marker+invalid))
		if _, err := logIn(t, b, plainLogin(marker+valid)); err != nil {
			t.Errorf("password %s: %v", valid, err)
		}
	}
	run("", "-new", "-old", func(c *kgo.Client, _ *logBuffer) error {
		return alterTLSNode(t.Context(), c, prefix, map[string]string{key: "PlainLoginModule required user_jo=MARKER-new;"})
	})
	run("", "-new", "-old", func(c *kgo.Client, logs *logBuffer) error {
		if strings.Contains(logs.String(), "has no effect") {
			t.Errorf("a warning of a setting that is in use:\n%s", logs)
		}
		// This works now, but not once the file has changed.
		return alterTLSNode(t.Context(), c, prefix, map[string]string{"sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER"})
	})
	const changed = "sasl.enabled.mechanisms=PLAIN\nlistener.name.users.oauthbearer.sasl.jaas.config=\n"
	const repair = "weir.dynamic.security.enable=false"
	if b, err := startNode(t, saslNodeProperties+changed, disk, new(logBuffer)); err == nil {
		stopNode(t, b)
		t.Fatal("started without its stored settings")
	} else if !strings.Contains(err.Error(), "OAUTHBEARER has no JAAS") || !strings.Contains(err.Error(), repair) {
		t.Error(err)
	}
	run(changed+repair, "-old", "-new", func(c *kgo.Client, _ *logBuffer) error {
		remove := []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: prefix + "sasl.enabled.mechanisms"}}
		_, err := kadm.NewClient(c).AlterBrokerConfigs(t.Context(), remove, 1)
		return err
	})
	run(changed, "-new", "-old", func(*kgo.Client, *logBuffer) error { return nil })
}

func awaitRefusal(t *testing.T, b *broker.Broker, m sasl.Mechanism) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for range time.Tick(5 * time.Millisecond) {
		if _, err := logIn(t, b, m); err != nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal("the login still works")
		}
	}
}

func TestRemovedMechanismStopsWorking(t *testing.T) {
	t.Parallel()
	b, err := startNode(t, saslNodeProperties, formatted(t, saslNodeProperties), new(logBuffer))
	if err != nil {
		t.Fatal(err)
	}
	defer stopNode(t, b)
	c := newClient(t, b)
	defer c.Close()
	if _, err := logIn(t, b, plainLogin(marker+"-old")); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{
		"listener.name.USERS.plain.sasl.jaas.config", "listener.name.users.PLAIN.sasl.jaas.config",
		"listener.name.users.sasl.jaas.config", "sasl.jaas.config",
	} {
		err := alterTLSNode(t.Context(), c, "", map[string]string{key: "PlainLoginModule required user_kim=x;"})
		if err == nil || !strings.Contains(err.Error(), "would have no effect") {
			t.Errorf("%s: %v", key, err)
		}
	}
	err = alterTLSNode(t.Context(), c, "", map[string]string{"sasl.enabled.mechanisms": "OAUTHBEARER"})
	if err != nil {
		t.Fatal(err)
	}
	awaitRefusal(t, b, plainLogin(marker+"-old"))
}

func TestLoginChangeBetweenNodesIsRefused(t *testing.T) {
	t.Parallel()
	const jaas = `PlainLoginModule required username="jo" password="MARKER-old" user_jo="MARKER-old";`
	const properties = saslNodeProperties + "inter.broker.listener.name=USERS\n" +
		"sasl.mechanism.inter.broker.protocol=PLAIN\nlistener.name.users.plain.sasl.jaas.config=" + jaas + "\n"
	b, err := startNode(t, properties, formatted(t, properties), new(logBuffer))
	if err != nil {
		t.Fatal(err)
	}
	defer stopNode(t, b)
	c := newClient(t, b)
	defer c.Close()
	const key = "sasl.enabled.mechanisms"
	err = alterTLSNode(t.Context(), c, "listener.name.users.", map[string]string{key: "PLAIN"})
	if err == nil || !strings.Contains(err.Error(), "only from the configuration file") {
		t.Errorf("a change that the listener would ignore: %v", err)
	}
	for prefix, value := range map[string]string{"users": "PLAIN,OAUTHBEARER", "extra": "PLAIN"} {
		if err := alterTLSNode(t.Context(), c, "listener.name."+prefix+".", map[string]string{key: value}); err != nil {
			t.Errorf("%s=%s for listener %s: %v", key, value, prefix, err)
		}
	}
}
