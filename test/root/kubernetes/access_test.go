package kubernetes

import (
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/internal/common/security/testcert"
	"weir/test/harness/released"
)

// addAccessToReleasedChart upgrades a release with topics, first its chart and then its image, and declares a user.
func addAccessToReleasedChart(r *release) {
	r.ca = testcert.NewCA(r.t, "authority")
	r.issueCertificate(r.domain(), "*."+r.domain())
	r.run("kubectl", "create", "secret", "generic", "weir-admin", "--from-literal=password="+password)
	r.run("kubectl", "create", "secret", "generic", "shop", "--from-literal=password=first\n", "--from-literal=b=next")
	oldChart := filepath.Join(released.Source(r.t, chartFolder), chartFolder)
	r.run("helm", "install", "weir", oldChart, "--set=replicas=1,controllers=1,image="+releasedImage,
		"--set=tls.secretName=weir-tls,auth.adminSecretName=weir-admin",
		`--set-json=topics={"orders": {"partitions": 2, "config": {"retention.ms": "14d"}}, "audit": {}}`)
	r.must(r.upgrade())

	checkPartitions := func(user, password string, want map[string]int) {
		r.t.Helper()
		admin := r.connect(
			kgo.SeedBrokers(r.domain()+":9092"),
			kgo.DialTLSConfig(&tls.Config{RootCAs: r.ca.Pool()}),
			kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()),
		)
		defer admin.Close()
		topics, err := admin.ListTopics(r.t.Context())
		r.must(err)
		got := map[string]int{}
		for name, t := range topics {
			got[name] = len(t.Partitions)
		}
		r.checkEqual("the partitions that "+user+" sees", want, got)
	}
	r.must(r.upgrade("--set=topics.orders.partitions=3,access.users.shop.secretName=shop,image="+currentImage,
		`--set-json=access.acls=[{"principal": "User:shop", "topic": "orders", "allow": ["read"]}]`))
	checkPartitions("admin", password, map[string]int{"orders": 3, "audit": 1})
	checkPartitions("shop", "first", map[string]int{"orders": 3})

	r.must(r.upgrade("--set=access.users.shop.secretKey=b",
		`--set-json=access.acls=[{"principal": "User:shop", "topic": "audit", "allow": ["read"]}]`))
	checkPartitions("shop", "next", map[string]int{"orders": 3, "audit": 1})

	r.checkMetricsLogin()
}

// checkMetricsLogin scrapes as the PodMonitor says. The upgrade also makes the Jobs read a pod that hides its names.
func (r *release) checkMetricsLogin() {
	r.run("kubectl", "apply", "-f", "testdata/podmonitors.yaml")
	r.run("kubectl", "wait", "--for=condition=Established", "crd/podmonitors.monitoring.coreos.com")
	r.run("kubectl", "create", "secret", "generic", "scraper", "--from-literal=password=scrape")
	r.must(r.upgrade(`--set=podMonitor.enabled=true,podMonitor.secretName=scraper,config.num\.partitions=2`))
	serverName := r.run("kubectl", "get", "podmonitor/weir", "-o", "jsonpath={..tlsConfig.serverName}")
	user := r.run("kubectl", "get", "secret/weir-metrics-user", "-o", "go-template={{base64decode .data.username}}")
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: r.ca.Pool(), ServerName: serverName}}
	client := http.Client{Transport: transport, Timeout: waitLimit}
	defer client.CloseIdleConnections()
	for start, named := range map[string]bool{"http://": false, "https://" + user + ":scrape@": true} {
		response, err := client.Get(start + r.listPods(".status.podIP")[0] + ":9404/metrics")
		r.must(err)
		body, err := io.ReadAll(response.Body)
		r.must(errors.Join(err, response.Body.Close()))
		r.checkEqual(start+" status", http.StatusOK, response.StatusCode)
		r.checkEqual(start+" names a topic", named, strings.Contains(string(body), `topic="audit"`))
	}
}
