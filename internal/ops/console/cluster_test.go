package console

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/config"
	"weir/internal/common/security/testcert"
)

const plainLogin = `org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="node-pw";`

func lines(settings map[string]string) string {
	var b strings.Builder
	for key, value := range settings {
		b.WriteString(key + "=" + value + "\n")
	}
	return b.String()
}

func checkNoIdentity(t *testing.T, c Cluster) {
	t.Helper()
	for key := range c.props {
		if strings.Contains(key, "sasl.") || strings.Contains(key, "ssl.key") {
			t.Errorf("viewers would connect with %s", key)
		}
	}
}

func TestClusterOfTool(t *testing.T) {
	ca := testcert.NewCA(t, "CA")
	truststore, keystore := lines(ca.Truststore(testcert.PEM)), lines(ca.Issue(testcert.Spec{Name: "operator"}).Keystore(testcert.PEM))
	const credentials = "sasl.mechanism=PLAIN\nsasl.jaas.config=" + plainLogin + "\n"
	for name, c := range map[string]struct {
		file    string
		force   bool
		mode    accessMode
		refusal string
	}{
		"plaintext":            {"", false, anonymous, ""},
		"encrypted":            {truststore + "security.protocol=SSL", false, anonymous, ""},
		"certificate":          {keystore + "security.protocol=ssl", false, ownCredentials, ""},
		"password":             {credentials + "security.protocol=SASL_SSL", false, ownCredentials, ""},
		"no password":          {keystore + truststore + "security.protocol=SASL_SSL", false, signIn, ""},
		"forced":               {keystore + credentials + "security.protocol=SASL_SSL", true, signIn, ""},
		"forced without SASL":  {keystore + "security.protocol=SSL", true, 0, "--sign-in needs"},
		"misspelt protocol":    {"security.protocol=SASL", false, 0, "it can be PLAINTEXT"},
		"missing a truststore": {"security.protocol=SASL_SSL\nssl.truststore.location=" + t.TempDir() + "/none", false, 0, "none"},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := ClusterOfTool(noCluster, writeFile(t, c.file), c.force, slog.New(slog.DiscardHandler))
			if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) || err == nil && got.mode != c.mode {
				t.Fatalf("mode %d, error %v", got.mode, err)
			}
			if got.mode == signIn {
				checkNoIdentity(t, got)
			}
		})
	}
}

func TestNodeNeverLendsItsIdentity(t *testing.T) {
	base := testcert.NewCA(t, "CA").Settings(testcert.PEM, testcert.Spec{Name: "node"})
	maps.Copy(base, map[string]string{
		"process.roles": "broker,controller", "node.id": "1", "log.dirs": t.TempDir(), "controller.quorum.voters": "1@127.0.0.1:3",
		"listeners": "INTERNAL://127.0.0.1:1,CLIENT://127.0.0.1:2,CONTROLLER://127.0.0.1:3", "controller.listener.names": "CONTROLLER",
		"inter.broker.listener.name": "INTERNAL", "sasl.enabled.mechanisms": "PLAIN,GSSAPI", "sasl.mechanism.inter.broker.protocol": "PLAIN",
		"sasl.mechanism.controller.protocol": "PLAIN", "sasl.jaas.config": plainLogin, "listener.name.client.plain.sasl.jaas.config": plainLogin,
	})
	const authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	for name, c := range map[string]struct {
		internal string
		client   string
		override string
		listener string // "" if the console is refused
		mode     accessMode
	}{
		"open":                           {"PLAINTEXT", "PLAINTEXT", "", "INTERNAL", anonymous},
		"only encrypted":                 {"SSL", "SSL", "", "INTERNAL", anonymous},
		"SASL beside an open listener":   {"PLAINTEXT", "SASL_SSL", "", "CLIENT", signIn},
		"SASL everywhere":                {"SASL_SSL", "SASL_SSL", authorizer, "CLIENT", signIn},
		"SASL only between brokers":      {"SASL_SSL", "PLAINTEXT", authorizer, "INTERNAL", signIn},
		"anonymous with ACLs":            {"PLAINTEXT", "PLAINTEXT", authorizer, "", 0},
		"certificates":                   {"SSL", "SSL", "ssl.client.auth=requested", "", 0},
		"certificates for clients":       {"PLAINTEXT", "SSL", "listener.name.client.ssl.client.auth=required", "", 0},
		"Kerberos for clients":           {"PLAINTEXT", "SASL_PLAINTEXT", "listener.name.client.sasl.enabled.mechanisms=GSSAPI", "", 0},
		"SASL that requires certificate": {"PLAINTEXT", "SASL_SSL", "listener.name.client.ssl.client.auth=required", "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			protocols := "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,INTERNAL:" + c.internal + ",CLIENT:" + c.client + "\n"
			static, _, err := config.Load("server.properties", []byte(lines(base)+protocols+c.override), nil)
			check(t, err)
			node, err := static.Node()
			check(t, err)
			got, listener, err := ClusterOfNode(static, node, slog.New(slog.DiscardHandler))
			if listener != c.listener || got.mode != c.mode || (err != nil) != (c.listener == "") {
				t.Fatalf("listener %q, mode %d, error %v", listener, got.mode, err)
			}
			checkNoIdentity(t, got)
			if got.mode == signIn && !slices.Equal(got.mechanisms, []string{plainMechanism}) {
				t.Errorf("mechanisms %v", got.mechanisms)
			}
		})
	}
}
