package kubernetes

import (
	"crypto/tls"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/security/testcert"
	"weir/test/harness/gauge"
	"weir/test/harness/kube"
	"weir/test/harness/released"
	"weir/test/harness/testnode"
)

const (
	chartFolder   = "packaging/helm/weir"
	chart         = "../../../" + chartFolder
	currentImage  = "weir:current"
	releasedImage = "weir:" + released.Last
	pauseLimit    = 3 * time.Second
)

func TestChart(t *testing.T) {
	testnode.NeedsNamespaces(t)
	images := map[string]string{currentImage: testnode.Binary(t), releasedImage: released.Binary(t)}
	scenarios := map[string]func(*release){
		"secured":            operateSecuredSample,
		"released":           upgradeReleasedChart,
		"named-rights":       installWithNamedRights,
		"access":             addAccessToReleasedChart,
		"backup":             restoreLostRelease,
		"template":           reinstallFromTemplate,
		"changing-addresses": func(r *release) { measureUpdates(r, false) },
		"stable-addresses":   func(r *release) { measureUpdates(r, true) },
	}
	cluster := kube.Start(t, images, "../../out/kubernetes")
	for name, scenario := range scenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := &release{t: t, cluster: cluster, namespace: name}
			r.run("kubectl", "create", "namespace", name)
			r.run("kubectl", "label", "namespace", name, "pod-security.kubernetes.io/enforce=restricted")
			scenario(r)
			r.run("helm", "uninstall", "weir")
		})
	}
}

func operateSecuredSample(r *release) {
	stableNames := "*." + r.namespace + ".svc.cluster.local"
	r.ca = testcert.NewCA(r.t, "authority")
	r.issueCertificate(stableNames)
	r.run("kubectl", "create", "secret", "generic", "weir-admin", "--from-literal=password="+password)
	r.run("helm", "install", "weir", chart, "--values="+chart+"/samples/secured.yaml", "--set=image="+currentImage, "--wait")
	for _, b := range r.awaitBalance().Brokers {
		if want := fmt.Sprint("zone-", b.NodeID); b.Rack == nil || *b.Rack != want {
			r.t.Errorf("broker %d is not in the rack %s", b.NodeID, want)
		}
	}
	r.startClients(gauge.Java)

	r.stepInPlace("refuse a bad setting", func() { r.checkRefusal("log.retention.hours", `--set=config.log\.retention\.hours=7d`) })
	r.stepInPlace("refuse an unknown image", func() { r.checkRefusal("weir-check", "--set=image=weir:mistyped", "--timeout=15s") })
	r.updateSetting()
	r.stepInPlace("renew the certificate", func() { r.awaitCertificate(r.issueCertificate(stableNames)) })
	r.stepInPlace("scale up", func() {
		r.must(r.upgrade("--set=replicas=4", "--wait"))
		r.weir("rebalance", "--execute")
	})
	r.stepInPlace("refuse to remove a broker with replicas", func() { r.checkRefusal("weir decommission 3", "--set=replicas=3") })
	r.stepInPlace("scale down", func() {
		r.weir("decommission", "3", "--execute")
		r.must(r.upgrade("--set=replicas=3"))
		r.run("kubectl", "wait", "--for=delete", "pod/weir-3", "--timeout="+waitLimit.String())
		r.weir("cluster", "unregister", "--id", "3")
		r.run("kubectl", "delete", "pvc/data-weir-3")
	})
	r.loseVolume()
	r.weir("doctor")
}

func upgradeReleasedChart(r *release) {
	r.ca = testcert.NewCA(r.t, "authority")
	cert := r.issueCertificate(r.domain(), "*."+r.domain())
	oldChart := filepath.Join(released.Source(r.t, chartFolder), chartFolder)
	r.run("helm", "install", "weir", oldChart, "--values=testdata/released.yaml", "--set=image="+releasedImage, "--wait")
	node := r.connect(kgo.SeedBrokers(r.domain()+":9094"), kgo.DialTLSConfig(&tls.Config{RootCAs: r.ca.Pool(), Certificates: []tls.Certificate{cert.TLS()}}))
	defer node.Close()
	r.await("the first user", func() error {
		user := kadm.UpsertSCRAM{User: "admin", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}
		results, err := node.AlterUserSCRAMs(r.t.Context(), nil, []kadm.UpsertSCRAM{user})
		return errors.Join(err, results.Error())
	})
	r.createTopic()
	r.startClients(gauge.Java)

	identify := func() []any {
		m := r.awaitBalance()
		return []any{m.Cluster, fmt.Sprint(m.Brokers), m.Topics[topic].ID, r.run("kubectl", "get", "pvc", "-o", "jsonpath={..uid}")}
	}
	before := identify()
	checkRelease := func(image string) {
		r.checkEqual("images", slices.Repeat([]string{image}, 3), r.listPods(".spec.containers[0].image"))
		r.checkEqual("cluster id, brokers, topic id and claims", before, identify())
		r.awaitCertificate(cert)
	}
	r.step("upgrade", func() { r.must(r.upgrade("--set=image=" + currentImage)) })
	checkRelease(currentImage)
	r.stepInPlace("renew the certificate", func() {
		cert = r.issueCertificate(cert.Leaf.DNSNames...)
		r.awaitCertificate(cert)
	})
	r.step("roll back", func() {
		r.run("helm", "rollback", "weir")
		r.awaitPods()
		// The released controller would take five minutes to return the leaderships that its predecessor was holding back.
		r.await("an election", func() error {
			_, err := node.ElectLeaders(r.t.Context(), kadm.ElectPreferredReplica, nil)
			return err
		})
	})
	checkRelease(releasedImage)
}

func measureUpdates(r *release, stable bool) {
	r.run("helm", "install", "weir", chart, "--set=allowAnonymous=true,image="+currentImage,
		fmt.Sprint("--set=stableAddresses=", stable), "--wait")
	r.createTopic()
	r.startClients(gauge.Java, gauge.Librdkafka, gauge.FranzGo)
	r.updateSetting()
	r.update(fmt.Sprint("stableAddresses=", !stable))
	for _, b := range r.awaitBalance().Brokers {
		r.checkEqual(b.Host+" is a stable name", !stable, strings.HasPrefix(b.Host, "weir-node-"))
	}
}

func (r *release) update(value string) {
	pause := r.step("set "+value, func() { r.must(r.upgrade("--set=" + value)) })
	testnode.CheckDuration(r.t, "the longest pause", pause, pauseLimit)
}

func (r *release) updateSetting() {
	r.update(`config.num\.partitions=7`)
	admin := r.connect(r.clientOptions()...)
	defer admin.Close()
	brokers, err := admin.DescribeBrokerConfigs(r.t.Context(), 0, 1, 2)
	r.must(err)
	var values []string
	for _, broker := range brokers {
		for _, c := range broker.Configs {
			if c.Key == "num.partitions" {
				values = append(values, c.MaybeValue())
			}
		}
	}
	r.checkEqual("num.partitions", []string{"7", "7", "7"}, values)
}

// loseVolume ends when the emptied broker leads again, so the records are read from its new copies.
func (r *release) loseVolume() {
	readClaim := func() string { return r.run("kubectl", "get", "pvc/data-weir-1", "-o", "jsonpath={.metadata.uid}") }
	old := readClaim()
	r.step("lose a volume", func() { r.run("kubectl", "delete", "pvc/data-weir-1", "pod/weir-1") })
	if readClaim() == old {
		r.t.Error("the pod has kept its volume")
	}
}

// stepInPlace is a step that must neither replace nor restart the first three pods.
func (r *release) stepInPlace(name string, change func()) {
	r.t.Helper()
	before := r.listPods(".metadata.uid")[:3]
	testnode.CheckDuration(r.t, "the longest pause", r.step(name, change), pauseLimit)
	r.checkEqual(name+": pods", before, r.listPods(".metadata.uid")[:3])
	r.checkEqual(name+": restarts", []string{"0", "0", "0"}, r.listPods("..restartCount")[:3])
}

// checkRefusal requires that an upgrade fails, that Helm prints the reason, and that the StatefulSet is unchanged.
func (r *release) checkRefusal(reason string, flags ...string) {
	r.t.Helper()
	readSpec := func() string { return r.run("kubectl", "get", "statefulset/weir", "-o", "jsonpath={.spec}") }
	before := readSpec()
	if err := r.upgrade(flags...); err == nil || !strings.Contains(err.Error(), reason) {
		r.t.Errorf("want a refusal with %q, got: %v", reason, err)
	}
	r.checkEqual("the StatefulSet", before, readSpec())
}

func (r *release) checkEqual(what string, want, got any) {
	r.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		r.t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}
