package compat

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/security/testcert"
)

// setWeirKeys sets every released weir.* key, because a broker describes them only then. This also turns on the optional
// parts, and a TLS listener, so that their metrics appear.
func (c *cluster) setWeirKeys(t *testing.T) {
	n := c.broker
	props := map[string]string{"weir.internal.topics.auto.raise": "false"}
	if c.extended() {
		collector := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		t.Cleanup(collector.Close)
		ca := testcert.NewCA(t, "test CA")
		spec := testcert.Spec{Name: "node", Hosts: []string{"127.0.0.1"}}
		cert, pem := ca.Issue(spec), filepath.Join(t.TempDir(), "node.pem")
		check(t, os.WriteFile(pem, append(cert.KeyPEM(), cert.ChainPEM()...), 0o600))
		maps.Copy(props, ca.Settings(testcert.PKCS12, spec))
		maps.Copy(props, map[string]string{
			"listeners":                                   n.Prop("listeners") + ",SSL://" + freeAddress(t),
			"listener.security.protocol.map":              n.Prop("listener.security.protocol.map") + ",SSL:SSL",
			"weir.auto.balance.bytes.per.second":          "1000000",
			"weir.auto.balance.dead.broker.timeout.ms":    "3600000",
			"weir.auto.balance.delay.ms":                  "3600000",
			"weir.auto.balance.enable":                    "true",
			"weir.disk.timeout.ms":                        "30000",
			"weir.dynamic.security.enable":                "true",
			"weir.fast.failure.detection.enable":          "true",
			"weir.metrics.offsets.limit":                  "1000",
			"weir.metrics.pprof.enable":                   "true",
			"weir.scrub.bytes.per.second":                 "1000000",
			"weir.telemetry.otlp.endpoint":                collector.URL,
			"weir.telemetry.otlp.headers":                 "name=value",
			"weir.telemetry.otlp.ssl.keystore.location":   pem,
			"weir.telemetry.otlp.ssl.truststore.location": pem,
			"weir.telemetry.otlp.timeout.ms":              "5000",
			"weir.telemetry.queue.bytes":                  "8388608",
			"weir.truncated.retention.bytes":              "1000000",
			"weir.unclean.recovery.timeout.ms":            "60000",
			"weir.zookeeper.chroot":                       chroot,
			"weir.zookeeper.listener":                     freeAddress(t),
			"weir.zookeeper.writes.enable":                "false",
		})
	}
	if c.hasFormat3() { // the tiered fixture has weir.remote.storage.url
		maps.Copy(props, map[string]string{
			"weir.clock.max.skew.ms":           "600000",
			"weir.delegation.tokens.max.bytes": "8388608",
			"weir.groups.max.bytes":            "8388608",
			"weir.min.insync.racks":            "1",
			"weir.min.insync.racks.strict":     "false",
			"weir.mirror.credentials.dir":      t.TempDir(),
			"weir.producer.ids.max":            "100000",
			"weir.transactional.ids.max.bytes": "8388608",
		})
	}
	if c.hasFormat4() {
		maps.Copy(props, map[string]string{
			"weir.address.change.wait.ms":          "0",
			"weir.failover.prompts.enable":         "true",
			"weir.quorum.wait.for.all.voters":      "false",
			"weir.registry.listener":               freeAddress(t),
			"weir.registry.security.listener.name": "PLAINTEXT",
		})
	}
	if c.hasFormat5() { // the fixture with policies has the rules for topics
		props["weir.group.disconnect.timeout.ms"] = "60000"
		props["weir.remote.storage.keep.objects"] = "true"
	}
	if c.hasFormat6() {
		props["weir.admin.log.access.enable"] = "true"
		props[groupsClaimKey] = "groups"
	}
	if c.hasFormat7() {
		props["weir.auto.drain.enable"] = "true"
	}
	for key, value := range props {
		n.SetProp(t, key, value)
	}
}

// keys lists the configuration keys that the broker knows: its own, a topic's and a group's.
func (s *session) keys() (f facts) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(s.node.ID)},
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "events"},
		{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "consumer"},
	}
	res, err := req.RequestWith(s.t.Context(), s.client)
	check(s.t, err)
	for _, resource := range res.Resources {
		check(s.t, kerr.ErrorForCode(resource.ErrorCode))
		for _, c := range resource.Configs {
			switch known := c.Value != nil || c.ConfigType != 0; { // an unknown key has neither
			case known && strings.HasPrefix(c.Name, "weir."):
				f.addf("%s %s", c.Name, c.Source)
			case known:
				f.addf("%s %s", resource.ResourceType, c.Name)
			}
		}
	}
	return f
}
