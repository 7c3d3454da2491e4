package broker_test

import (
	"errors"
	"net"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/security/testcert"
	"weir/internal/node/broker"
)

func TestStoredProtocolSurvivesARestart(t *testing.T) {
	t.Parallel()
	const others, client = "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0", ",CLIENT://127.0.0.1:0"
	const mapKey, protocols = "listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENT:"
	ca := testcert.NewCA(t, "ca")
	file := tlsProperties(ca.Settings(testcert.PEM, testcert.Spec{}), "ssl.client.auth=required", "inter.broker.listener.name=PLAINTEXT",
		"listeners="+others+client, mapKey+"="+protocols+"PLAINTEXT", "")
	const hidden = "advertised.listeners=PLAINTEXT://127.0.0.1:0\n"
	disk := formatted(t, file+hidden)
	run := func(more string, use func(*broker.Broker, *logBuffer)) {
		t.Helper()
		logs := new(logBuffer)
		b, err := startNode(t, file+more, disk, logs)
		if err != nil {
			t.Fatal(err)
		}
		defer stopNode(t, b)
		use(b, logs)
	}
	run(hidden, func(b *broker.Broker, logs *logBuffer) {
		c := newClient(t, b)
		defer c.Close()
		if err := alterTLSNode(t.Context(), c, "", map[string]string{"listeners": others}); err != nil {
			t.Fatal(err)
		}
		awaitLog(t, logs, "listener closed")
		values := map[string]string{"listeners": others + client, mapKey: protocols + "SASL_SSL"}
		if err := alterTLSNode(t.Context(), c, "", values); !errors.Is(err, kerr.InvalidRequest) {
			t.Errorf("a listener without a JAAS entry: %v", err)
		}
		values[mapKey] = protocols + "SSL"
		if err := alterTLSNode(t.Context(), c, "", values); err != nil {
			t.Fatal(err)
		}
	})
	run(hidden, func(_ *broker.Broker, logs *logBuffer) {
		opened := regexp.MustCompile(`listener opened.* address=(\S+)`).FindAllStringSubmatch(logs.String(), -1)
		if opened == nil {
			t.Fatalf("the listener is still the file's:\n%s", logs)
		}
		address := opened[len(opened)-1][1]
		if _, err := connectTLS(t, address, tlsClient(ca, ca.Issue(testcert.Spec{}))); err != nil {
			t.Error(err)
		}
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if apiVersionsOver(conn) == nil {
			t.Error("a plaintext client is served")
		}
	})
	// Now the file advertises the listener, so it is registered as PLAINTEXT.
	const repair = "weir.dynamic.security.enable=false"
	if b, err := startNode(t, file, disk, new(logBuffer)); err == nil {
		stopNode(t, b)
		t.Fatal("started without the stored protocol")
	} else if !strings.Contains(err.Error(), "listener CLIENT is SSL") || !strings.Contains(err.Error(), repair) {
		t.Error(err)
	}
	run(repair, func(b *broker.Broker, _ *logBuffer) {
		c := newClient(t, b)
		defer c.Close()
		res, err := kadm.NewClient(c).AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: mapKey}}, 1)
		if err != nil || res[0].Err != nil {
			t.Fatal(res, err)
		}
	})
	run("", func(*broker.Broker, *logBuffer) {})
	// The stored listeners lack one that the file has gained, but they restrict none of the file's.
	const added = ",NEW://127.0.0.1:0"
	run("listeners="+others+client+added+"\n"+mapKey+"="+protocols+"PLAINTEXT,NEW:PLAINTEXT\n"+strings.TrimSpace(hidden)+added,
		func(_ *broker.Broker, logs *logBuffer) { awaitLog(t, logs, "do not fit the configuration file") })
}
