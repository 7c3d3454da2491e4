package broker_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/node/broker"
)

func TestBrokersUserCannotBeDeleted(t *testing.T) {
	t.Parallel()
	for _, roles := range []string{"broker", "broker,controller"} {
		address := findFreeAddresses(t, 1)[0]
		start := func(id int, lines string) *broker.Broker {
			file := lines + fmt.Sprintf(`node.id=%d
controller.listener.names=C
controller.quorum.voters=1@%s
listener.security.protocol.map=C:PLAINTEXT,OPEN:PLAINTEXT,IN:SASL_PLAINTEXT
log.dirs=/data/a`, id, address)
			b, err := startNode(t, file, formatForCluster(t, file, sharedClusterID), new(logBuffer))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { b.Kill() })
			return b
		}
		id, listeners := 1, "OPEN://127.0.0.1:0,IN://127.0.0.1:0"
		if roles == "broker" {
			start(1, "process.roles=controller\nlisteners=C://"+address+"\n")
			id = 2
		} else {
			listeners += ",C://" + address
		}
		client := newClient(t, start(id, fmt.Sprintf(`process.roles=%s
listeners=%s
inter.broker.listener.name=IN
sasl.enabled.mechanisms=SCRAM-SHA-256
sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256
listener.name.in.scram-sha-256.sasl.jaas.config=ScramLoginModule required username="nodes" password="first";
`, roles, listeners)))
		t.Cleanup(client.Close)
		r := revocation{T: t, admin: kadm.NewClient(client)}
		r.setPassword("nodes", kadm.ScramSha256, "first")
		r.setPassword("nodes", kadm.ScramSha512, "first")
		r.setPassword("jo", kadm.ScramSha256, "first")

		both := []kadm.DeleteSCRAM{
			{User: "nodes", Mechanism: kadm.ScramSha256}, {User: "jo", Mechanism: kadm.ScramSha256},
		}
		altered, err := r.admin.AlterUserSCRAMs(t.Context(), both, nil)
		r.check(err)
		if len(altered) != 2 || !errors.Is(altered["nodes"].Err, kerr.PolicyViolation) || altered["jo"].Err != nil {
			t.Errorf("%s: got %+v", roles, altered)
		}
		r.remove("nodes", kadm.ScramSha512) // no node logs in with this one
		left, err := r.admin.DescribeUserSCRAMs(t.Context())
		r.check(err)
		if len(left) != 1 || len(left["nodes"].CredInfos) != 1 {
			t.Errorf("%s: the users are %+v", roles, left)
		}
	}
}
