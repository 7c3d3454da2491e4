package cutover

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

func TestDescribingATopicAsksForNoRightOnTheCluster(t *testing.T) {
	t.Parallel()
	n := site{testnode.New(t, testnode.Options{Security: &testnode.Security{Users: []string{"owner"}}}), t}
	n.Start(t)
	as := func(user string) string { return " --command-config " + n.Secured.ClientProperties(user) }
	n.ok("acls --add --allow-principal User:owner --operation All --topic orders" + as(testnode.AdminUser))
	n.create("orders")
	n.eventually("topic describe orders"+as("owner"), "Topic orders")
	for line := range strings.Lines(n.LogText(t)) {
		if strings.Contains(line, "User:owner") && strings.Contains(line, "kafka-cluster") {
			t.Errorf("the cluster was asked for: %s", line)
		}
	}
}

func TestReversalAbortsAnOpenTransaction(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	main, backup := startSites(t, testnode.Options{})
	main.create("orders")
	main.create("audit")
	backup.ok(dr + "--create --source-bootstrap-server " + main.Addr + " --topics orders")
	backup.eventually(dr+"--failover --execute", "failed-over")
	txn := main.begin("orders", "order")
	main.send(txn, "audit", "half")
	main.ok(dr+"--reverse --execute --yes --quiet-period 10ms --source-bootstrap-server "+backup.Addr,
		"Reversed 1 topic")
	if err := txn.EndTransaction(t.Context(), kgo.TryCommit); !errors.Is(err, kerr.ProducerFenced) {
		t.Fatalf("the commit ended with %v", err)
	}
	check(t, main.begin("audit", "order").EndTransaction(t.Context(), kgo.TryCommit)) // the same transactional id waits for the abort
	main.wantRecords("audit", "2:order")
}

func TestBadCredentialsAreNotQuoted(t *testing.T) {
	t.Parallel()
	const secret = "hunter2"
	main, backup := startSites(t, testnode.Options{})
	const plain = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule "
	const oauth = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.client.credentials.client.id=a\n" +
		"sasl.oauthbearer.client.credentials.client.secret=" + secret + "\nsasl.oauthbearer.token.endpoint.url="
	for _, settings := range []string{
		plain + `required username="a" password="` + secret + `";`,
		plain + `required username="a" password="` + secret,
		plain + `required username="a" password=x ` + secret + `;`,
		plain + `password="` + secret + `";`,
		oauth + "http://a:" + secret + "@" + main.Addr + "/token",
		oauth + "http://a:" + secret + "@" + main.Addr + "/%zz",
		"security.protocol=SSL\nssl.keystore.type=PEM\nssl.keystore.certificate.chain=" + secret + "\nssl.keystore.key=" + secret,
	} {
		file := filepath.Join(testnode.TempDir(t), "source.properties")
		check(t, os.WriteFile(file, []byte(settings), 0o600))
		out := testnode.Weir(t, "", strings.Fields(dr+"--create --topics x -b "+backup.Addr+" --source-bootstrap-server "+main.Addr+" --source-command-config "+file)...)
		if t.Log(out.Stderr); out.Code == 0 || strings.Contains(out.Stdout+out.Stderr+backup.LogText(t), secret) {
			t.Errorf("with %s\nthe link was created, or the secret shown: %+v", settings, out)
		}
	}
}
