package kubernetes

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/internal/common/security/testcert"
	"weir/test/harness/clientlib"
	"weir/test/harness/gauge"
	"weir/test/harness/kube"
	"weir/test/harness/testnode"
)

const (
	topic     = "orders"
	password  = "admin-secret"
	drivers   = "../../kafka/clients/testdata/"
	waitLimit = 6 * time.Minute
)

// release is an installation named weir in a namespace of its own, with its clients.
type release struct {
	t         *testing.T
	cluster   *kube.Cluster
	namespace string
	ca        *testcert.CA // nil without TLS and SCRAM
	gauges    []*gauge.Gauge
}

func (r *release) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// try runs helm or kubectl in the release's namespace.
func (r *release) try(tool string, args ...string) (string, error) {
	cmd := r.cluster.Command(r.t.Context(), tool, append(args, "--namespace="+r.namespace)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s%s", tool, strings.Join(args, " "), err, out, &stderr)
	}
	return string(out), err
}

func (r *release) run(tool string, args ...string) string {
	r.t.Helper()
	out, err := r.try(tool, args...)
	r.must(err)
	return out
}

func (r *release) upgrade(flags ...string) error {
	_, err := r.try("helm", append([]string{"upgrade", "weir", chart, "--reuse-values", "--timeout=15m"}, flags...)...)
	return err
}

// weir runs a command in the first pod.
func (r *release) weir(args ...string) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), waitLimit)
	defer cancel()
	if out, err := r.cluster.Exec(ctx, r.namespace, "weir-0", append([]string{"weir"}, args...)...); err != nil {
		r.t.Fatalf("weir %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// await polls slowly, because most conditions start a program.
func (r *release) await(what string, check func() error) {
	r.t.Helper()
	tick := time.Tick(2 * time.Second)
	testnode.Until(r.t, waitLimit, what, func() error {
		err := check()
		if err != nil {
			<-tick
		}
		return err
	})
}

// listPods returns a field of each of the StatefulSet's pods.
func (r *release) listPods(field string) []string {
	return strings.Fields(r.run("kubectl", "get", "pods", "--selector=statefulset.kubernetes.io/pod-name", "-o", "jsonpath={.items[*]"+field+"}"))
}

func (r *release) awaitPods() {
	r.t.Helper()
	r.run("kubectl", "rollout", "status", "statefulset/weir", "--timeout="+waitLimit.String())
}

func (r *release) domain() string { return "weir." + r.namespace + ".svc.cluster.local" }

// issueCertificate creates or renews the secret weir-tls, as cert-manager does.
func (r *release) issueCertificate(names ...string) *testcert.Cert {
	cert := r.ca.Issue(testcert.Spec{Name: "weir", Hosts: names})
	secret, err := json.Marshal(map[string]any{
		"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/tls",
		"metadata": map[string]string{"name": "weir-tls", "namespace": r.namespace},
		"data":     map[string][]byte{"tls.key": cert.KeyPEM(), "tls.crt": cert.ChainPEM(), "ca.crt": r.ca.ChainPEM()},
	})
	r.must(err)
	cmd := r.cluster.Command(r.t.Context(), "kubectl", "apply", "--server-side", "-f", "-")
	cmd.Stdin = bytes.NewReader(secret)
	if out, err := cmd.CombinedOutput(); err != nil {
		r.t.Fatalf("kubectl apply: %v\n%s", err, out)
	}
	return cert
}

// awaitCertificate waits until every listener of every pod presents cert.
func (r *release) awaitCertificate(cert *testcert.Cert) {
	r.t.Helper()
	config := &tls.Config{RootCAs: r.ca.Pool(), ServerName: r.domain(), Certificates: []tls.Certificate{cert.TLS()}}
	for _, ip := range r.listPods(".status.podIP") {
		for _, port := range []string{":9092", ":9093", ":9094"} {
			r.await("the certificate at "+ip+port, func() error {
				conn, err := tls.DialWithDialer(&net.Dialer{Timeout: testnode.Patience}, "tcp", ip+port, config)
				if err != nil {
					return err
				}
				defer conn.Close()
				if got := conn.ConnectionState().PeerCertificates[0]; !got.Equal(cert.Leaf) {
					return fmt.Errorf("its serial number is %v, want %v", got.SerialNumber, cert.Leaf.SerialNumber)
				}
				return nil
			})
		}
	}
}

func (r *release) clientOptions() []kgo.Opt {
	options := []kgo.Opt{kgo.SeedBrokers(r.domain() + ":9092")}
	if r.ca == nil {
		return options
	}
	return append(options, kgo.DialTLSConfig(&tls.Config{RootCAs: r.ca.Pool()}), kgo.SASL(scram.Auth{User: "admin", Pass: password}.AsSha512Mechanism()))
}

func (r *release) connect(options ...kgo.Opt) *kadm.Client {
	admin, err := kadm.NewOptClient(append(options, kgo.MetadataMinAge(time.Second))...)
	r.must(err)
	return admin
}

// awaitBalance waits until all replicas of the topic are in sync, and the preferred ones lead.
func (r *release) awaitBalance() (m kadm.Metadata) {
	r.t.Helper()
	admin := r.connect(r.clientOptions()...)
	defer admin.Close()
	r.await("preferred leaders with full ISRs", func() (err error) {
		if m, err = admin.Metadata(r.t.Context(), topic); err != nil {
			return err
		}
		for _, p := range m.Topics[topic].Partitions {
			if len(p.ISR) != 3 || p.Leader != p.Replicas[0] {
				return fmt.Errorf("%+v", p)
			}
		}
		return m.Topics[topic].Err
	})
	return m
}

func (r *release) createTopic() {
	admin := r.connect(r.clientOptions()...)
	defer admin.Close()
	r.await("a new topic", func() error {
		_, err := admin.CreateTopic(r.t.Context(), 6, 3, nil, topic)
		return err
	})
}

// startClients starts a producer and a consumer of each library. Only Java's can log in.
func (r *release) startClients(libraries ...gauge.Library) {
	spec := gauge.Spec{
		Servers: []string{r.domain() + ":9092"}, Topic: topic, Interval: 250 * time.Millisecond,
		Partitions: int32(len(r.awaitBalance().Topics[topic].Partitions)),
	}
	if r.ca != nil {
		spec.Settings = []string{
			"security.protocol=SASL_SSL", "ssl.truststore.type=PEM", "ssl.truststore.certificates=" + string(r.ca.ChainPEM()),
			"sasl.mechanism=SCRAM-SHA-512", "sasl.jaas.config=" + testnode.JAAS("SCRAM-SHA-512", "admin", password),
		}
	}
	for _, spec.Library = range libraries {
		for _, spec.Role = range []gauge.Role{gauge.Producer, gauge.Consumer} {
			var program *exec.Cmd
			switch spec.Library {
			case gauge.Java:
				jars := clientlib.JavaLibrary(r.t, "kafka-clients", clientlib.JavaVersion)
				program = clientlib.JavaProgram(r.t, jars, "Gaps", []string{drivers + "java/Gaps.java"})
			case gauge.Librdkafka:
				program = exec.Command(filepath.Join(clientlib.Dir(r.t, "confluent-kafka-"+clientlib.LibrdkafkaVersion), "bin/python"), drivers+"gaps.py")
			}
			spec.Name = fmt.Sprintf("%s-%s", spec.Library, spec.Role)
			spec.OnPause = func(name string, partition int32, pause time.Duration) {
				r.cluster.Notef("%s: %s waited %.1f s for partition %d", r.namespace, name, pause.Seconds(), partition)
			}
			r.gauges = append(r.gauges, gauge.Start(r.t, spec, program))
		}
	}
	r.step("start the clients", func() {})
}

// step makes a change, and waits until the cluster has settled. It requires that no client got an error and that every acknowledged
// record is stored. It returns the longest pause of any client.
func (r *release) step(name string, change func()) (longest time.Duration) {
	r.t.Helper()
	r.cluster.Notef("%s: %s", r.namespace, name)
	start := time.Now()
	change()
	r.awaitPods()
	r.awaitBalance()
	gauge.AwaitProgress(r.t, waitLimit, r.gauges)
	gauge.CheckStored(r.t, waitLimit, r.gauges, r.clientOptions()...)
	var pauses []string
	for _, g := range r.gauges {
		g.CheckNoErrors(r.t)
		pause := slices.Max(g.TakeGaps())
		longest, pauses = max(longest, pause), append(pauses, fmt.Sprintf("%s %.1f", g.Name, pause.Seconds()))
	}
	r.t.Logf("%s (%.0f s); longest pauses in seconds: %s", name, time.Since(start).Seconds(), strings.Join(pauses, ", "))
	return longest
}
