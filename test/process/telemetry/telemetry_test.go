package telemetry

import (
	"bytes"
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/testcert"
	"weir/test/harness/testnode"
)

func start(t *testing.T, props map[string]string) *testnode.Node {
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(1, testnode.Member{}), Props: props})
	c.Start(t)
	return c.Node(1)
}

func TestNotListedWithoutACollector(t *testing.T) {
	res, err := kmsg.NewPtrApiVersionsRequest().RequestWith(t.Context(), start(t, nil).Client(t))
	if err != nil || len(res.ApiKeys) == 0 {
		t.Fatal(res, err)
	}
	for _, k := range res.ApiKeys {
		if key := kmsg.Key(k.ApiKey); key == kmsg.GetTelemetrySubscriptions || key == kmsg.PushTelemetry {
			t.Errorf("%s is listed", key.Name())
		}
	}
}

func TestPushesReachACollectorOverMutualTLS(t *testing.T) {
	bodies := make(chan []byte, 1)
	collector := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err == nil && bytes.Contains(body, []byte("org.apache.kafka.")) &&
			r.URL.Path == "/v1/metrics" && r.Header.Get("Authorization") == "Bearer hunter2" {
			select {
			case bodies <- body:
			default:
			}
		}
	}))
	ca := testcert.NewCA(t, "ca")
	collector.TLS = &tls.Config{
		Certificates: []tls.Certificate{ca.Issue(testcert.Spec{Name: "collector"}).TLS()},
		ClientAuth:   tls.RequireAndVerifyClientCert, ClientCAs: ca.Pool(),
	}
	collector.StartTLS()
	t.Cleanup(collector.Close)
	files := ca.Settings(testcert.PEM, testcert.Spec{Name: "broker"})
	n := start(t, map[string]string{
		"weir.telemetry.otlp.endpoint": collector.URL, "weir.telemetry.otlp.headers": "Authorization=Bearer%20hunter2",
		"weir.telemetry.otlp.ssl.keystore.location":   files["ssl.keystore.location"],
		"weir.telemetry.otlp.ssl.truststore.location": files["ssl.truststore.location"],
	})
	run := func(line string) string {
		out := testnode.Weir(t, "", append(strings.Fields(line), "--bootstrap-server", n.Addr)...)
		if out.Code != 0 {
			t.Fatalf("%s: %+v", line, out)
		}
		return out.Stdout
	}
	run("client-metrics --alter --name all --metrics org.apache.kafka. --interval 100 --match client_id=pusher")
	run("topics --create --topic t")
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Addr), kgo.ClientID("pusher"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	select {
	case body := <-bodies:
		for _, want := range []string{"client_instance_id", "pusher", "kgo", "127.0.0.1", "User:ANONYMOUS", "node_id"} {
			if !bytes.Contains(body, []byte(want)) {
				t.Errorf("%q is not in %q", want, body)
			}
		}
	case <-time.After(testnode.Patience):
		t.Fatalf("no metrics arrived\n%s", n.LogTail(20))
	}
	if shown := run("configs --describe --all --broker 1") + n.LogText(t); strings.Contains(shown, "hunter2") {
		t.Errorf("the secret is shown:\n%s", shown)
	}
}
