package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

func TestDoctorOnASecuredCluster(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := startWithDefaultTiming(t, testnode.ClusterOptions{
		Members:  testnode.Nodes(3, testnode.Member{}),
		Security: &testnode.Security{Users: []string{"nobody", "monitor", "partial"}},
	})
	s.topic(t, "open", 3, 3, "min.insync.replicas=2")
	s.topic(t, "secret-plans", 3, 3, "min.insync.replicas=2")
	deny := allow("partial", kmsg.ACLResourceTypeTopic, "secret-", kmsg.ACLOperationAll)
	deny.ResourcePatternType, deny.PermissionType = kmsg.ACLResourcePatternTypePrefixed, kmsg.ACLPermissionTypeDeny
	req := kmsg.NewPtrCreateACLsRequest()
	req.Creations = append(req.Creations, deny)
	for _, user := range []string{"monitor", "partial"} {
		req.Creations = append(req.Creations,
			allow(user, kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationDescribe),
			allow(user, kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationDescribeConfigs),
			allow(user, kmsg.ACLResourceTypeTopic, "*", kmsg.ACLOperationRead),
			allow(user, kmsg.ACLResourceTypeTopic, "*", kmsg.ACLOperationDescribeConfigs),
			allow(user, kmsg.ACLResourceTypeGroup, "*", kmsg.ACLOperationDescribe),
			allow(user, kmsg.ACLResourceTypeTransactionalId, "*", kmsg.ACLOperationDescribe))
	}
	if _, err := req.RequestWith(t.Context(), s.client); err != nil {
		t.Fatal(err)
	}
	s.topic(t, "later", 1, 3, "min.insync.replicas=2")
	for _, n := range s.Nodes {
		knows(t, n, "later") // and so the ACLs before it
	}
	check := func(user, command string, code int, want string) {
		t.Helper()
		out := testnode.Weir(t, "", append(strings.Fields(command),
			"--bootstrap-server", s.Node(1).Addr, "--command-config", s.Secured.ClientProperties(user))...)
		out = out.IgnoreHostDisk()
		if text := out.Stdout + out.Stderr; out.Code != code || !strings.Contains(text, want) {
			t.Errorf("%s as %s: exit code %d, want %d and %q:\n%s", command, user, out.Code, code, want, text)
		}
	}
	check("monitor", "doctor", 0, "3 of 3 brokers alive, 3 topics")
	check("monitor", "doctor partition secret-plans-0", 0, "secret-plans-0")
	check("monitor", "safe-to-stop 2", 0, "can be stopped")
	check("monitor", "rebalance", 0, "REPLICAS")
	check("partial", "doctor", 1, "may not describe the topics")
	check("partial", "safe-to-stop 2", 1, "secret-*")
	check("partial", "decommission 2", 1, "secret-*")
	check("nobody", "doctor", 1, "run weir doctor as a super user")
	check("nobody", "safe-to-stop 2", 1, "uthorization failed")

	frozen := int32(2)
	if s.WaitLeader(t, testnode.Patience, -1).Leader == frozen {
		frozen = 3
	}
	s.freezeUntilFenced(t, frozen, 1)
	check("monitor", "doctor --quick", 1, "is fenced and silent")
}

// The tools for ACLs, settings and tokens have tests of their own.
func TestToolsOnASecuredNode(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	n := testnode.New(t, testnode.Options{Security: &testnode.Security{}})
	n.Start(t)
	file := func(content string) string {
		path := filepath.Join(t.TempDir(), "input.json")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	expand := strings.NewReplacer(
		"BROKER", "--bootstrap-server "+n.Addr+" --command-config "+n.Secured.ClientProperties(testnode.AdminUser),
		"CONTROLLER", "--bootstrap-controller "+n.Controller+" --command-config "+n.Secured.ControllerProperties(testnode.AdminUser),
		"OFFSETS", file(`{"version":1,"partitions":[{"topic":"t","partition":0,"offset":1}]}`))
	for _, line := range []string{
		"topics BROKER --create --topic t",
		"console-producer BROKER --topic t",
		"console-consumer BROKER --topic t --from-beginning --max-messages 1 --group g",
		"producer-perf-test BROKER --topic t --num-records 5 --record-size 5 --throughput -1",
		"consumer-perf-test BROKER --topic t --num-records 5",
		"verifiable-producer BROKER --topic t --max-messages 1",
		"verifiable-consumer BROKER --topic t --group-id v --max-messages 1",
		"e2e-latency BROKER --topic t --num-records 2 --producer-acks all --record-size 5",
		"broker-api-versions BROKER",
		"cluster cluster-id BROKER",
		"consumer-groups BROKER --describe --group g",
		"groups BROKER --list",
		"share-groups BROKER --list",
		"streams-groups BROKER --list",
		"client-metrics BROKER --list",
		"delete-records BROKER --offset-json-file OFFSETS",
		"get-offsets BROKER --topic t",
		"leader-election BROKER --election-type preferred --all-topic-partitions",
		"log-dirs BROKER --describe",
		"features BROKER describe",
		"metadata-quorum BROKER describe --status",
		"metadata-quorum CONTROLLER describe --replication",
		"reassign-partitions BROKER --list",
		"transactions BROKER list",
		"streams-application-reset BROKER --application-id app --input-topics t --dry-run",
	} {
		if out := testnode.Weir(t, "record\n", strings.Fields(expand.Replace(line))...); out.Code != 0 {
			t.Errorf("%s: exit code %d\n%s%s", line, out.Code, out.Stdout, out.Stderr)
		}
	}
	testnode.Until(t, testnode.Patience, "replica-verification, which never ends by itself, reports", func() error {
		args := strings.Replace(expand.Replace("BROKER --report-interval-ms 50 --max-wait-ms 50"), "--bootstrap-server", "--broker-list", 1)
		out := testnode.OwnToolFor(t, 2*time.Second, "", "kafka-replica-verification", strings.Fields(args)...)
		if !strings.Contains(out.Stdout, "max lag is") {
			return errors.New(out.Stdout + out.Stderr)
		}
		return nil
	})
}
