package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/protocol/reach"
	"weir/internal/node/broker"
)

func TestBrokerReportsThatItsPasswordIsRefused(t *testing.T) {
	t.Parallel()
	address := findFreeAddresses(t, 1)[0]
	start := func(id int, password, lines string) *broker.Broker {
		file := lines + fmt.Sprintf(`node.id=%d
controller.listener.names=C
controller.quorum.voters=1@%s
listener.security.protocol.map=C:PLAINTEXT,IN:SASL_PLAINTEXT
inter.broker.listener.name=IN
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.in.plain.sasl.jaas.config=PlainLoginModule required username="jo" password=%q user_jo=%q;
connection.failed.authentication.delay.ms=0
log.dirs=/data/a`, id, address, password, marker)
		b, err := startNode(t, file, formatForCluster(t, file, sharedClusterID), new(logBuffer))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { b.Kill() })
		return b
	}
	start(1, marker, "process.roles=broker,controller\nlisteners=IN://127.0.0.1:0,C://"+address+"\n")
	stale := start(2, marker+"-old", "process.roles=broker\nlisteners=IN://127.0.0.1:0\n")
	client := newClient(t, stale, kgo.SASL(plainLogin(marker)))
	defer client.Close()
	res, err := reach.NewRequest(2).RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	attempts, err := reach.Read(res)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, a := range attempts {
		got = append(got, fmt.Sprintf("%s %d: %s", a.Role, a.To, a.Outcome))
		if strings.Contains(a.Cause, marker) {
			t.Errorf("the report has the password: %s", a.Cause)
		}
	}
	if !slices.Equal(got, []string{"controller 1: connected", "broker 2: connected", "broker 1: rejected"}) {
		t.Errorf("got %+v", attempts)
	}
}
