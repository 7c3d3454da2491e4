package broker_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/protocol/logend"
	"weir/internal/node/broker"
)

func askForObstacles(t *testing.T, client *kgo.Client) []logend.Obstacle {
	t.Helper()
	res, err := logend.NewObstaclesRequest(2).RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	found, err := logend.ReadObstacles(res)
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestBrokerReportsWhyAControllerCannotAskForLogEnds(t *testing.T) {
	login := func(user, password string) string {
		return fmt.Sprintf(`inter.broker.listener.name=IN
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.in.plain.sasl.jaas.config=PlainLoginModule required username=%q password=%q user_jo="MARKER" user_guest="MARKER";
`, user, password)
	}
	for name, c := range map[string]struct{ lines, cause string }{
		"no login":       {"", "inter.broker.listener.name"},
		"wrong password": {login("jo", marker+"-old"), "authentication failed"},
		"no rights":      {login("guest", marker), "DESCRIBE"},
		"complete":       {login("jo", marker), ""},
	} {
		t.Run(name, func(t *testing.T) {
			address := findFreeAddresses(t, 1)[0]
			start := func(id int, lines string) *broker.Broker {
				file := lines + withAuthorizer + fmt.Sprintf(`super.users=User:jo;User:ANONYMOUS
node.id=%d
controller.listener.names=C
controller.quorum.voters=9@%s
listener.security.protocol.map=C:PLAINTEXT,IN:SASL_PLAINTEXT
connection.failed.authentication.delay.ms=0
log.dirs=/data/a`, id, address)
				b, err := startNode(t, file, formatForCluster(t, file, sharedClusterID), new(logBuffer))
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { b.Kill() })
				return b
			}
			start(9, c.lines+"process.roles=controller\nlisteners=C://"+address+"\n")
			asBroker := login("jo", marker) + "process.roles=broker\nlisteners=IN://127.0.0.1:0\n"
			start(1, asBroker)
			client := newClient(t, start(2, asBroker), kgo.SASL(plainLogin(marker)))
			defer client.Close()
			if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 2, nil, "orders"); err != nil {
				t.Fatal(err)
			}
			found := askForObstacles(t, client)
			for deadline := time.Now().Add(10 * time.Second); c.cause != "" && len(found) == 0 && time.Now().Before(deadline); {
				time.Sleep(10 * time.Millisecond) // the controller responds before its image shows the topic
				found = askForObstacles(t, client)
			}
			if c.cause == "" && len(found) != 0 || c.cause != "" && len(found) != 2 {
				t.Fatalf("got %v", found)
			}
			for _, o := range found {
				if o.Controller != 9 || !strings.Contains(o.Cause, c.cause) || strings.Contains(o.Cause, marker) {
					t.Errorf("got %+v", o)
				}
			}
		})
	}
}
