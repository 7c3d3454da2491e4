package cluster

import (
	"fmt"
	"strings"
	"testing"

	"weir/test/harness/drains"
	"weir/test/harness/testnode"
)

// checkOutput returns an error unless a command has ended with the code, and has printed the texts.
func checkOutput(out testnode.Output, code int, texts ...string) error {
	for _, text := range texts {
		if out.Code != code || !strings.Contains(out.Stdout+out.Stderr, text) {
			return fmt.Errorf("got %+v, want exit code %d and %q", out, code, text)
		}
	}
	return nil
}

func TestToolsWithADrainedOrUnreachableBroker(t *testing.T) {
	t.Parallel()
	const protocols = "PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT"
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{}, {Roles: testnode.BrokerOnly}},
		Props:   map[string]string{"listener.security.protocol.map": protocols},
	})
	// As in a container, only the first broker's published port exists.
	var published []string
	for _, n := range c.Nodes {
		address := fmt.Sprint("127.0.0.1:", testnode.FreePort(t))
		n.SetProp(t, "listeners", n.Prop("listeners")+",HOST://"+address)
		published = append(published, address)
	}
	second := c.Node(2)
	closed := fmt.Sprint("127.0.0.1:", testnode.FreePort(t))
	second.SetProp(t, "advertised.listeners", "PLAINTEXT://"+second.Addr+",HOST://"+closed)
	c.Start(t)
	run := func(address, line string) testnode.Output {
		return testnode.Weir(t, "", append(strings.Fields(line), "--bootstrap-server", address)...)
	}
	testnode.Until(t, testnode.Patience, "the health check passes", func() error {
		const tool = "kafka-broker-api-versions"
		out := testnode.OwnToolFor(t, testnode.Patience, "", tool, "--bootstrap-server", published[0])
		return checkOutput(out, 0, "isFenced: false) -> (", "(id: 2 rack: null isFenced: false) -> ERROR")
	})
	if out := run(published[0], "broker-api-versions"); out.Code != 1 {
		t.Errorf("under Weir's name: %+v", out)
	}

	first := c.Node(1).Addr
	if err := checkOutput(run(first, "topics --create --topic t --replica-assignment 2:1"), 0, "Created"); err != nil {
		t.Fatal(err)
	}
	if err := drains.Begin(t.Context(), c.Client(t).Broker(1), 2); err != nil {
		t.Fatal(err)
	}
	testnode.Until(t, testnode.Patience, "the election names the drain", func() error {
		out := run(first, "leader-election --election-type preferred --topic t --partition 0")
		return checkOutput(out, 1, "broker 2, is drained", "weir drain 2 --return")
	})
}

func TestRebalanceNamesTheRightsThatItNeeds(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{
		Security: &testnode.Security{Protocol: "SASL_PLAINTEXT", Users: []string{"ops"}},
	})
	n.Start(t)
	out := testnode.Weir(t, "", "rebalance", "-b", n.Addr, "--command-config", n.Secured.ClientProperties("ops"))
	if err := checkOutput(out, 1, "DESCRIBE_CONFIGS on the cluster"); err != nil {
		t.Error(err)
	}
}
