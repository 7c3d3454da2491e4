package clients

import (
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/test/harness/clientlib"
	"weir/test/harness/gauge"
	"weir/test/harness/testnode"
)

var deadMachineRuns = flag.Int("runs", 3, "how often TestDeadMachine disconnects a node of each cluster")

const (
	// otherResumeLimit is the promise for the libraries that are not quick.
	otherResumeLimit = 5 * time.Second
	// deathLength lets a client that has resumed pause again.
	deathLength = 8 * time.Second
)

// TestDeadMachine measures how long clients with the printed settings stall when a node's host drops all packets.
// The nodes die in turn, so that each client loses its coordinators too.
func TestDeadMachine(t *testing.T) {
	testnode.NeedsNamespaces(t)
	start := time.Now()
	pauses := map[string][]time.Duration{}
	var last *printedCluster
	measure := func(t *testing.T, c *printedCluster) {
		c.startClients(t)
		for run := range *deadMachineRuns {
			for name, pause := range c.measureDeath(t, c.Nodes[run%len(c.Nodes)], 0) {
				pauses[name] = append(pauses[name], pause)
			}
		}
		c.measureDeath(t, c.Node(1), 3*printedInterval)
		c.checkStored(t)
		last = c
	}
	t.Run("open", func(t *testing.T) { measure(t, startOpenCluster(t, false)) })
	t.Run("secured", func(t *testing.T) { measure(t, startSecuredCluster(t)) })
	if last != nil {
		clientlib.ShortTimeoutResult.Write(t, start, last.listSeries(pauses))
	}
}

// measureDeath returns each client's longest pause. Before the node dies, its responses are lost for a while, so that
// it stores records which the producers send again.
func (c *printedCluster) measureDeath(t *testing.T, n *testnode.Node, lossy time.Duration) map[string]time.Duration {
	var beforeDeath time.Duration
	if lossy > 0 {
		dropping := time.Now()
		restore := dropResponses(t, c.listHosts()[n.ID-1], testnode.BrokerPort)
		time.Sleep(lossy) // the node stores records whose acknowledgements are lost
		c.Hosts.Disconnect(t, n.ID)
		beforeDeath = time.Since(dropping)
		restore()
	} else {
		c.Hosts.Disconnect(t, n.ID)
	}
	time.Sleep(deathLength) // this is the fault
	pauses := map[string]time.Duration{}
	for _, g := range c.gauges {
		pause := max(slices.Max(g.TakeGaps()), g.OngoingPause()) - beforeDeath
		pauses[g.Name] = pause.Round(10 * time.Millisecond)
		limit := otherResumeLimit
		if isQuick(g.Library) {
			limit = resumeLimit
		}
		testnode.CheckDuration(t, fmt.Sprintf("%s after the death of node %d", g.Name, n.ID), pause, limit)
	}
	gauge.AwaitProgress(t, beforeTimeouts-deathLength, c.gauges) // default timeouts would not free them so soon
	c.Hosts.Heal(t)
	c.awaitCalm(t)
	return pauses
}

// TestPrintedSettingsAtAStart starts applications while the machine of the first broker and registry is dead.
func TestPrintedSettingsAtAStart(t *testing.T) {
	c := startSecuredCluster(t)
	java, module := c.printSettings(t, gauge.Java), c.printSettings(t, gauge.Librdkafka)
	register := clientlib.JavaProgram(t, flinkAvroLibraries(t), "Register", []string{"testdata/settings/Register.java"})
	c.Hosts.Disconnect(t, 1)
	defer c.Hosts.Heal(t)
	const script = `import runpy, sys
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
settings = runpy.run_path(sys.argv[1])
SchemaRegistryClient(settings["registry"]).register_schema("python-value", Schema('"string"', "AVRO"))`
	for _, args := range [][]string{
		{python(t, settingsPython...), "-c", script, module},
		append(register.Args, java, "java-value"),
	} {
		start := time.Now()
		// Without limits of their own, these clients wait a minute or more for the first registry.
		c.runCommand(t, exec.Command("timeout", append([]string{"30"}, args...)...))
		testnode.CheckDuration(t, "the first registration with "+args[0], time.Since(start), 10*time.Second)
	}
	subjects := c.runWeir(t, "schema", "list")
	if !strings.Contains(subjects, "python-value") || !strings.Contains(subjects, "java-value") {
		t.Errorf("the registry has only:\n%s", subjects)
	}
}
