package compat

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"weir/test/harness/testnode"
)

const (
	groupsClaimKey = "weir.sasl.oauthbearer.groups.claim.name"
	exportedYAML   = "exported.yaml"
)

// declarations has every section of the files of weir apply, and both of Strimzi's resources.
const declarations = `
x-kept: &kept {retention.ms: 36500d}
topics:
  events: {partitions: 2, replicas: 1, protected: true, config: {<<: *kept, retention.bytes: 10GiB}}
  emptied: {config: *kept}
  compacted: {config: {cleanup.policy: compact}}
protectedPrefixes: [billing.]
users:
  alice: {password: {file: password}, iterations: 8192, mechanisms: [SCRAM-SHA-256]}
acls:
  - {principal: "Group:readers", topicPrefix: e, allow: [read, describe-configs]}
  - {principal: "Group:interns", topic: emptied, deny: [all], host: 127.0.0.1}
  - {principal: "User:alice", groupPrefix: shop-, allow: [read]}
  - {principal: "User:alice", transactionalId: "*", allow: [write]}
  - {principal: "User:alice", cluster: true, allow: [describe]}
quotas:
  - {user: alice, producer_byte_rate: 10MiB, request_percentage: 50}
  - {user: "<default>", clientId: batch, consumer_byte_rate: 1MB, controller_mutation_rate: 10}
  - {ip: 192.0.2.1, connection_creation_rate: 5}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata: {name: orders}
spec: {partitions: 3, replicas: 1, config: {segment.bytes: 1073741824}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaUser
metadata: {name: shop}
spec:
  authentication: {type: tls}
  authorization:
    type: simple
    acls: [{resource: {type: topic, name: orders}, operations: [Write]}]
  quotas: {producerByteRate: 1000000}
`

// writeApplyFile returns the path of the declarations.
func writeApplyFile(t *testing.T) string {
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "password"), []byte(testnode.Password("alice")), 0o600))
	path := filepath.Join(dir, "cluster.yaml")
	check(t, os.WriteFile(path, []byte(declarations), 0o600))
	return path
}

// writeDeclarations leaves a cluster to which the declarations were applied, and its export.
func (r release) writeDeclarations(t *testing.T, binary string) {
	c := fixture{release: r, layout: declared}.newCluster(t, binary)
	s := c.start(t)
	s.runTool("apply --yes", writeApplyFile(t))
	s.awaitMetadata("marker")
	check(t, os.WriteFile(r.testdata(exportedYAML), []byte(s.runTool("export")), 0o644))
	c.stop(t)
	c.save(t)
}

// awaitMetadata waits until the broker has applied all earlier changes, by writing to a new topic.
func (s *session) awaitMetadata(newTopic string) {
	s.createTopic(newTopic, 1, nil)
	s.produce(s.client, newTopic, "k", nil)
}

// keepDeclarations checks that the files still mean what the release stored, and that the ACLs for groups apply.
func (r release) keepDeclarations(t *testing.T, binary string) facts {
	c := fixture{release: r, layout: declared}.restore(t, binary)
	c.broker.SetProp(t, groupsClaimKey, "groups")
	c.broker.SetProp(t, "sasl.enabled.mechanisms", c.broker.Prop("sasl.enabled.mechanisms")+",OAUTHBEARER")
	c.broker.SetProp(t, "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config",
		"org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;")
	c.broker.SetProp(t, "listener.name.sasl_plaintext.oauthbearer.sasl.server.callback.handler.class",
		"org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler")
	s := c.start(t)
	s.runTool("apply --check", writeApplyFile(t), "--prune-acls")
	s.runTool("apply --check", r.testdata(exportedYAML), "--prune-acls")

	claims := fmt.Appendf(nil, `{"sub":"carol","exp":%d,"groups":["readers","interns"]}`, time.Now().Unix()+3600)
	encode := base64.RawURLEncoding.EncodeToString
	unsigned := encode([]byte(`{"alg":"none"}`)) + "." + encode(claims) + "."
	check(t, s.checkAccess(s.login(oauth.Auth{Token: unsigned}.AsMechanism())))

	return s.accessState()
}

// applyExport builds a new cluster from the release's export.
func (r release) applyExport(t *testing.T, binary string) facts {
	s := fixture{release: r, layout: declared}.newCluster(t, binary).start(t)
	password := filepath.Join(filepath.Dir(writeApplyFile(t)), "password") // an export has none
	s.runTool("user create alice --mechanism SCRAM-SHA-256 --iterations 8192", "--password-file", password)
	s.awaitMetadata("after-user")
	s.runTool("apply --yes", r.testdata(exportedYAML))
	s.awaitMetadata("after-export")
	s.runTool("apply --check", writeApplyFile(t), "--prune-acls")
	return s.accessState()
}
