package interop

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/test/harness/testkdc"
	"weir/test/harness/testnode"
)

// The Java client, kcat and Weir's tools log in with GSSAPI, to a node whose broker logs in to its controller in the same way.
// The JAAS entries of node and tools come from a config provider.
func TestKerberos(t *testing.T) {
	kdc := testkdc.Start(t)
	t.Setenv("KAFKA_OPTS", kdc.KafkaOpts())
	t.Setenv("KAFKA_JVM", kdc.KafkaOpts())
	aliceKeys := kdc.Add(t, "alice", "+requires_preauth")
	kdc.Kinit(t, "alice", aliceKeys)
	t.Setenv("ALICE_JAAS", testkdc.JAAS("alice", aliceKeys))
	t.Setenv("BOB_JAAS", testkdc.JAAS("bob", kdc.Add(t, "bob")))
	t.Setenv("NODE_JAAS", testkdc.JAAS("kafka/localhost", kdc.Add(t, "kafka/localhost")))
	systems := []testnode.System{testnode.Ours}
	if testnode.Full() {
		systems = append(systems, testnode.Apache)
	}
	for _, system := range systems {
		t.Run(string(system), func(t *testing.T) {
			address := startKerberosNode(t, system)
			produce := []string{"--bootstrap-server", address, "--topic", "t", "--sync", "--command-config", kerberosClient(t, "ALICE")}
			for _, out := range []testnode.Output{
				testnode.Tool(t, "java\n", "kafka-console-producer", produce...),
				testnode.OwnToolFor(t, testnode.ToolLimit, "weir\n", "kafka-console-producer", produce...),
			} {
				if out.Code != 0 {
					t.Fatalf("%+v", out)
				}
			}

			ctx, cancel := context.WithTimeout(t.Context(), testnode.ToolLimit)
			defer cancel()
			kcat := exec.CommandContext(ctx, "kcat", "-b", address, "-C", "-t", "t", "-e", "-q", "-X", "broker.address.family=v4",
				"-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=GSSAPI", "-X", "sasl.kerberos.min.time.before.relogin=0")
			kcat.Env = append(os.Environ(), kdc.Env()...)
			if out, err := kcat.CombinedOutput(); err != nil || string(out) != "java\nweir\n" {
				t.Errorf("kcat: %v\n%s", err, out)
			}

			out := testnode.OwnToolFor(t, testnode.ToolLimit, "", "kafka-topics",
				"--bootstrap-server", address, "--create", "--topic", "u", "--command-config", kerberosClient(t, "BOB"))
			if out.Code == 0 || !strings.Contains(out.Stdout+out.Stderr, "Authorization failed") {
				t.Errorf("bob has no ACLs: %+v", out)
			}
		})
	}
}

const envProvider = "org.apache.kafka.common.config.provider.EnvVarConfigProvider"

func startKerberosNode(t *testing.T, system testnode.System) (address string) {
	n := testnode.New(t, testnode.Options{System: system, Security: &testnode.Security{Protocol: "SASL_PLAINTEXT"}, Props: map[string]string{
		"config.providers":                                 "env",
		"config.providers.env.class":                       envProvider,
		"listener.name.broker.sasl.enabled.mechanisms":     "GSSAPI,PLAIN",
		"listener.name.controller.sasl.enabled.mechanisms": "GSSAPI,PLAIN",
		"listener.name.broker.gssapi.sasl.jaas.config":     "${env:NODE_JAAS}",
		"listener.name.controller.gssapi.sasl.jaas.config": "${env:NODE_JAAS}",
		"sasl.mechanism.inter.broker.protocol":             "GSSAPI",
		"sasl.mechanism.controller.protocol":               "GSSAPI",
		"sasl.kerberos.service.name":                       "kafka",
		"super.users":                                      "User:kafka;User:alice;User:" + testnode.AdminUser,
	}})
	address = strings.Replace(n.Addr, "127.0.0.1", "localhost", 1) // kcat does not look up the name of an address
	n.SetProp(t, "advertised.listeners", testnode.BrokerListener+"://"+address)
	n.Start(t)
	if _, err := n.Admin(t).CreateTopic(t.Context(), 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	return address
}

func kerberosClient(t *testing.T, user string) (file string) {
	file = filepath.Join(t.TempDir(), "client.properties")
	text := "security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\nsasl.jaas.config=${env:" + user + "_JAAS}\n" +
		"config.providers=env\nconfig.providers.env.class=" + envProvider
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
