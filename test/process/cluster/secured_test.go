package cluster

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/testcert"
	"weir/test/harness/testnode"
)

// checkNoRefusals fails if a node has logged a failed or timed-out login, or a denial.
func (s *cast) checkNoRefusals(t *testing.T) {
	t.Helper()
	refusal := regexp.MustCompile(`(?im)^.*(authentication failed|failed authentication|cannot authenticate|closed before authentication|denies|[ "]denied)`)
	for _, n := range s.Nodes {
		if line := refusal.FindString(n.LogText(t)); line != "" {
			t.Errorf("node %d logs: %s", n.ID, line)
		}
	}
}

func (s *cast) allLogs(t *testing.T) (text string) {
	for _, n := range s.Nodes {
		text += n.LogText(t)
	}
	return text
}

func brokersAndControllers(brokers, controllers int) []testnode.Member {
	return append(testnode.Nodes(brokers, testnode.Member{Roles: testnode.BrokerOnly}),
		testnode.Nodes(controllers, testnode.Member{Roles: testnode.ControllerOnly})...)
}

// The sessions are short, so that every connection between nodes is renewed under load.
func TestSecuredClusterFailsOver(t *testing.T) {
	t.Parallel()
	for name, members := range map[string][]testnode.Member{
		"combined":              testnode.Nodes(3, testnode.Member{}),
		"dedicated controllers": brokersAndControllers(3, testnode.Rounds(1, 3)),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startWithDefaultTiming(t, testnode.ClusterOptions{
				Members:  members,
				Security: &testnode.Security{Mechanisms: []string{"SCRAM-SHA-256"}},
				Props:    map[string]string{"connections.max.reauth.ms": "4000"},
			})
			x := s.scene(t, "strikes", 4)
			for range testnode.Rounds(1, 5) {
				killed := x.quorumLeader(t)
				if s.Node(killed).Roles() == testnode.ControllerOnly {
					killed = 1
				}
				x.kill(t, "kill -9", killed)
				frozen := s.brother(t, killed)
				says(t, s.Node(x.quorumLeader(t)), 0, "watching node for silence", fmt.Sprintf("node=%d role=broker", frozen))
				x.pause(t, "SIGSTOP", frozen)
				if !regexp.MustCompile(fmt.Sprintf(`broker %d (fenced, epoch \d+: )?silent for`, frozen)).MatchString(s.allLogs(t)) {
					t.Errorf("broker %d was not declared silent", frozen)
				}
			}
			x.probe.Stop()
			x.load.end(t)
			s.checkNoRefusals(t)
		})
	}
}

// A controller that knows nothing of the brokers' listener still notices an exit, and leaves no trace in their logs.
func TestControllerWithoutBrokerCredentials(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	for _, protocol := range []string{"SASL_SSL", "SSL", "SASL_PLAINTEXT"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			s := hire(t, testnode.ClusterOptions{
				Members:  brokersAndControllers(2, 1),
				Security: &testnode.Security{Protocol: protocol},
				Unset:    []string{"broker.session.timeout.ms", "broker.heartbeat.interval.ms"},
			})
			controller := s.Node(3)
			controller.UnsetProp(t, "inter.broker.listener.name")
			controller.Start(t, "--log-level", "debug")
			s.Node(1).Start(t)
			s.Node(2).Start(t)
			says(t, controller, 0, "connected", "node=1 ", "client=controller-3-liveness")
			says(t, controller, 0, "cannot log in at brokers", "inter.broker.listener.name")
			admin := s.Secured.ClientProperties(testnode.AdminUser)
			wantWeir(t, 1, []string{"doctor", "--quick", "--bootstrap-server", s.Node(2).Addr, "--command-config", admin},
				"controller 3 cannot query the brokers")
			s.Node(1).Kill(t)
			says(t, controller, 0, "a broker's process has ended", "broker=1 ")
			if n := strings.Count(controller.LogText(t), "cannot log in at brokers"); n != 1 {
				t.Errorf("the warning is logged %d times", n)
			}
			s.checkNoRefusals(t)
		})
	}
}

func TestMisconfiguredBrokerNamesTheCause(t *testing.T) {
	t.Parallel()
	const jaas = "listener.name.controller.plain.sasl.jaas.config"
	cases := []struct {
		props map[string]string
		cause string
	}{
		{map[string]string{jaas: testnode.JAAS("PLAIN", testnode.NodeUser, "not-the-password")}, "refused this node's PLAIN credentials"},
		{prefixed("listener.name.controller.", testcert.NewCA(t, "other").Settings(testcert.PKCS12, testcert.Spec{})), "unknown authority"},
		{map[string]string{"listener.security.protocol.map": "CONTROLLER:SASL_PLAINTEXT,BROKER:SASL_SSL"}, "TLS"},
		{map[string]string{"listener.security.protocol.map": "CONTROLLER:SSL,BROKER:SASL_SSL"}, "SASL"},
		{map[string]string{jaas: testnode.JAAS("PLAIN", "alice", testnode.Password("alice"))}, "super.users"},
	}
	members := brokersAndControllers(len(cases), 1)
	for i, c := range cases {
		members[i].Props = c.props
	}
	s := hire(t, testnode.ClusterOptions{Members: members, Security: &testnode.Security{Users: []string{"alice"}}})
	controller := s.Node(int32(len(members)))
	controller.Start(t)
	for i := range cases {
		s.Nodes[i].Launch(t)
	}
	for i, c := range cases {
		says(t, s.Nodes[i], 0, "another node", c.cause)
	}

	admin, err := kgo.NewClient(append(s.Secured.ControllerOptions(testnode.AdminUser), kgo.SeedBrokers(controller.Controller))...)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	req := kmsg.NewPtrCreateACLsRequest()
	req.Creations = []kmsg.CreateACLsRequestCreation{
		allow("alice", kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationClusterAction),
	}
	if res, err := req.RequestWith(t.Context(), admin.SeedBrokers()[0]); err != nil || res.Results[0].ErrorCode != 0 {
		t.Fatal(res, err)
	}
	s.Nodes[len(cases)-1].WaitReady(t)

	for i := range cases {
		n := s.Nodes[i]
		text := n.LogText(t)
		if count := len(regexp.MustCompile(`(?m)^.*another node.*(retrying|denies).*$`).FindAllString(text, -1)); count != 1 || !n.Running() {
			t.Errorf("node %d: running %v, with %d warnings", n.ID, n.Running(), count)
		}
		if strings.Contains(text, "not-the-password") || strings.Contains(text, testnode.Password(testnode.NodeUser)) {
			t.Errorf("node %d logs a password", n.ID)
		}
	}
}

func prefixed(prefix string, settings map[string]string) map[string]string {
	out := map[string]string{}
	for key, value := range settings {
		out[prefix+key] = value
	}
	return out
}

func allow(user string, kind kmsg.ACLResourceType, name string, op kmsg.ACLOperation) kmsg.CreateACLsRequestCreation {
	return kmsg.CreateACLsRequestCreation{
		ResourceType:        kind,
		ResourceName:        name,
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal:           "User:" + user,
		Host:                "*",
		Operation:           op,
		PermissionType:      kmsg.ACLPermissionTypeAllow,
	}
}

// connectionErrors is a hook that keeps the first error of a dial, a write or a read.
type connectionErrors struct{ first atomic.Pointer[error] }

func (c *connectionErrors) note(err error) {
	if err != nil {
		c.first.CompareAndSwap(nil, &err)
	}
}

func (c *connectionErrors) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	c.note(err)
}

func (c *connectionErrors) OnBrokerE2E(_ kgo.BrokerMetadata, _ int16, e kgo.BrokerE2E) {
	c.note(e.Err())
}

// produceOnNewConnections writes without retries until stop is called, each record from a new client at another broker.
func (s *cast) produceOnNewConnections(t *testing.T, topic string, partitions int32) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := int32(0); ctx.Err() == nil; i++ {
			var seen connectionErrors
			client, err := kgo.NewClient(append(s.login(), kgo.SeedBrokers(s.seeds()...), kgo.WithHooks(&seen), kgo.DisableIdempotentWrite(),
				kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordRetries(0), kgo.RequestRetries(0), kgo.DisableClientMetrics())...)
			if err != nil {
				t.Error(err)
				return
			}
			seen.note(client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Partition: i % partitions}).FirstErr())
			if err := seen.first.Load(); err != nil && t.Context().Err() == nil {
				t.Errorf("client %d: %v", i, *err)
			}
			client.Close()
			select {
			case <-ctx.Done():
			case <-time.After(50 * time.Millisecond):
			}
		}
	}()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	return stop
}

func TestCertificatesAndCAAreRotatedUnderLoad(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	s := hire(t, testnode.ClusterOptions{
		Members:  testnode.Nodes(3, testnode.Member{}),
		Security: &testnode.Security{ControllerProtocol: "SSL"}, // there the nodes' certificates are checked in both directions
	})
	s.Start(t)
	s.topic(t, "fresh", 3, 3)
	var lasting connectionErrors
	producer := s.Client(t, kgo.WithHooks(&lasting), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	load := s.burden(t, "load", 3)
	for _, n := range s.Nodes {
		knows(t, n, "fresh", "load")
	}
	stop := s.produceOnNewConnections(t, "fresh", 3)
	step := func(change func(*testnode.Node)) {
		t.Helper()
		since := map[*testnode.Node]int{}
		for _, n := range s.Nodes {
			since[n] = mark(t, n)
			change(n)
		}
		for n, at := range since {
			says(t, n, at, "reloaded TLS", "listener=BROKER")
			says(t, n, at, "reloaded TLS", "listener=CONTROLLER")
			lasting.note(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "fresh", Partition: n.ID - 1}).FirstErr())
		}
		load.AwaitProgress(t, testnode.Patience)
	}

	old, next := s.Secured.CA, testcert.NewCA(t, "next CA")
	s.Secured.Trust(&old.Cert, &next.Cert)
	step(func(n *testnode.Node) { n.ReplaceTruststore(t, &old.Cert, &next.Cert) })
	step(func(n *testnode.Node) { n.ReplaceCertificate(t, next) })
	s.Secured.Trust(&next.Cert)
	step(func(n *testnode.Node) { n.ReplaceTruststore(t, &next.Cert) })
	stop()
	if err := lasting.first.Load(); err != nil {
		t.Errorf("a client that stayed connected: %v", *err)
	}

	s.Node(1).Restart(t) // every connection to and from it is new, and only the new authority is trusted
	load.AwaitProgress(t, testnode.Patience)
	load.end(t)
	s.checkNoRefusals(t)
}

// Each system replicates from the other and follows it in the quorum, for longer than a SASL session lasts.
func TestSecuredClusterWithApacheKafka(t *testing.T) {
	testnode.NeedsInterop(t)
	for _, protocol := range []string{"SASL_SSL", "SSL", "SASL_PLAINTEXT"}[:testnode.Rounds(1, 3)] {
		t.Run(protocol, func(t *testing.T) {
			s := hire(t, testnode.ClusterOptions{
				Members:  []testnode.Member{{System: testnode.Apache}, {}, {}},
				Security: &testnode.Security{Protocol: protocol, Mechanisms: []string{"SCRAM-SHA-512"}},
				Props:    map[string]string{"connections.max.reauth.ms": "4000", "broker.session.timeout.ms": "9000"},
			})
			t.Setenv("KAFKA_LOG", "INFO") // the level of its failed authentications
			s.Start(t)
			s.place(t, "load", [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}, "min.insync.replicas=3")
			load := s.burdenOn(t, "load", 3)
			load.AwaitProgress(t, testnode.Patience)
			since := mark(t, s.Node(2))
			for end := time.Now().Add(9 * time.Second); time.Now().Before(end); {
				load.AwaitProgress(t, testnode.Patience)
			}
			if text := s.Node(2).LogText(t)[since:]; strings.Contains(text, "fetch from leader failed") {
				t.Errorf("a fetch failed while sessions were renewed:\n%s", text)
			}
			s.Node(3).Kill(t)
			s.back(t, 3, "load")
			load.AwaitProgress(t, testnode.Patience)
			load.end(t)
			s.checkNoRefusals(t)
		})
	}
}
