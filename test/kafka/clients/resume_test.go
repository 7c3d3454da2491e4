package clients

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/test/harness/gauge"
	"weir/test/harness/testnode"
)

// beforeTimeouts ends before the request timeouts of Java and librdkafka, so a client that resumes within it was freed.
const beforeTimeouts = 20 * time.Second

// The README promises these pauses after a machine's death.
const (
	resumeLimit     = 3 * time.Second
	slowResumeLimit = 7 * time.Second // for Sarama and kafka-go
)

// retryLonger makes Sarama's producer and kafka-go's consumer follow the advice in docs/reference/client-libraries.md.
const retryLonger = "retry=longer"

// promisedPause returns the limit for a client that a prompt or the proxy frees.
func promisedPause(l gauge.Library) time.Duration {
	if l == gauge.Sarama || l == gauge.KafkaGo {
		return slowResumeLimit
	}
	return resumeLimit
}

// givesUpEarly reports whether a client's default retries can end before a leader or coordinator has moved.
func givesUpEarly(l gauge.Library, r gauge.Role) bool {
	return l == gauge.Sarama && r == gauge.Producer || l == gauge.KafkaGo && r == gauge.Consumer
}

// TestResumeAfterPrompts qualifies releases of Java, librdkafka and kafka-python for prompts.
// The package's comment says how.
func TestResumeAfterPrompts(t *testing.T) {
	c := startProxiedCluster(t, testnode.Ours)
	c.startFeed(t, recordInterval)
	freed := []*gauge.Gauge{
		c.startClient(t, gauge.Java, gauge.Consumer, false),
		c.startClient(t, gauge.KafkaPython, gauge.Consumer, false),
		c.startClient(t, gauge.Librdkafka, gauge.Consumer, false),
		c.startClient(t, gauge.Librdkafka, gauge.Producer, false),
		c.startClient(t, gauge.Librdkafka, gauge.Producer, false, gauge.Idempotence, "batch.num.messages=1"), // fills its pipeline
	}
	c.checkFaults(t, append(freed, c.startClient(t, gauge.Java, gauge.Producer, false)), freed)
}

// TestResumeBehindProxy runs all libraries behind the output of `weir cluster haproxy`.
func TestResumeBehindProxy(t *testing.T) {
	c := startProxiedCluster(t, testnode.Ours)
	c.startFeed(t, recordInterval)
	all := []*gauge.Gauge{c.startClient(t, gauge.Librdkafka, gauge.Producer, true, gauge.Idempotence)}
	for _, l := range libraries {
		for _, r := range []gauge.Role{gauge.Producer, gauge.Consumer} {
			var settings []string
			if givesUpEarly(l, r) {
				settings = []string{retryLonger}
			}
			all = append(all, c.startClient(t, l, r, true, settings...))
		}
	}
	c.checkFaults(t, all, all)
}

// TestResumeWithoutHealthChecks shows that a firewall before the health ports does not take the cluster from its clients.
func TestResumeWithoutHealthChecks(t *testing.T) {
	c := startProxiedCluster(t, testnode.Ours)
	defer dropResponses(t, "0.0.0.0/0", healthPort)()
	testnode.Until(t, testnode.Patience, "all checks fail", func() error {
		if n := strings.Count(c.proxyLog(), " is DOWN"); n < 9 {
			return fmt.Errorf("%d of 3 servers at each of 3 addresses are down", n)
		}
		return nil
	})
	g := c.startClient(t, gauge.FranzGo, gauge.Producer, true)
	gauge.AwaitProgress(t, gapPatience, []*gauge.Gauge{g})
	g.CheckNoErrors(t)
}

// checkFaults requires that no fault harms any client, and that the freed ones resume while a machine is dead.
func (c *proxiedCluster) checkFaults(t *testing.T, all, freed []*gauge.Gauge) {
	finish := func(fault string, n *testnode.Node) {
		c.settle(t)
		gauge.AwaitProgress(t, gapPatience, all)
		var pauses []string
		for _, g := range all {
			pauses = append(pauses, fmt.Sprintf("%s %.1f", g.Name, slices.Max(g.TakeGaps()).Seconds()))
			g.CheckNoErrors(t)
		}
		t.Logf("%s of node %d, pauses in seconds: %s", fault, n.ID, strings.Join(pauses, ", "))
	}
	for _, n := range c.Nodes {
		c.awaitSteady(t, all)
		host, _, _ := strings.Cut(n.Addr, ":")
		dropping := time.Now()
		restore := dropResponses(t, host, testnode.BrokerPort, proxiedPort)
		time.Sleep(2 * recordInterval) // the node stores records whose acknowledgements are lost
		c.Hosts.Disconnect(t, n.ID)
		beforeDeath := time.Since(dropping)
		restore()
		gauge.AwaitProgress(t, beforeTimeouts, freed)
		for _, g := range freed {
			what := fmt.Sprintf("%s after the death of node %d", g.Name, n.ID)
			testnode.CheckDuration(t, what, slices.Max(g.TakeGaps())-beforeDeath, promisedPause(g.Library))
		}
		c.Hosts.Heal(t)
		finish("return", n)
	}
	c.awaitSteady(t, all)
	c.Hosts.Disconnect(t, 1)
	time.Sleep(1500 * time.Millisecond) // the node returns at about the time when it is given up
	c.Hosts.Heal(t)
	finish("short absence", c.Node(1))
	for _, n := range c.Nodes {
		c.awaitSteady(t, all)
		n.Stop(t)
		gauge.AwaitProgress(t, gapPatience, all)
		n.Start(t)
		finish("restart", n)
	}
	gauge.CheckStored(t, gapPatience, all, c.Client(t).Opts()...)
}

// dropResponses drops what some ports of hosts send to the clients and the proxy. Other nodes still receive it.
func dropResponses(t *testing.T, hosts string, ports ...int) (restore func()) {
	for _, port := range ports {
		client(t, nil, "nft", fmt.Sprintf(
			"table ip responses { chain arriving { type filter hook input priority 0; ip saddr %s tcp sport %d drop; }; }", hosts, port))
	}
	return func() { client(t, nil, "nft", "delete table ip responses") }
}
