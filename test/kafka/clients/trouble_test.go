package clients

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// troubleLength is many times the printed timeouts.
const troubleLength = 12 * time.Second

// TestPrintedSettingsBesideTrouble requires that short timeouts fail no application while its cluster is only slow.
func TestPrintedSettingsBesideTrouble(t *testing.T) {
	c := startOpenCluster(t, true)
	c.startClients(t)
	t.Run("a slow disk", func(t *testing.T) {
		c.slowDisks(t, "400ms", 1)
		c.slowDisks(t, "1s", 2)
	})
	t.Run("three slow disks", func(t *testing.T) { c.slowDisks(t, "300ms", 1, 2, 3) })
	t.Run("a full quota", func(t *testing.T) {
		c.runWeir(t, "quota", "set", "--client-id", "test", "producer_byte_rate=1GB", "consumer_byte_rate=1GB")
		c.runWeir(t, "quota", "set", "--default-client-id", "--yes", "producer_byte_rate=300", "consumer_byte_rate=300")
		time.Sleep(troubleLength) // this is the fault
		c.runWeir(t, "quota", "unset", "--default-client-id", "producer_byte_rate", "consumer_byte_rate")
		if longest := c.finishTrouble(t); longest < 2*time.Second {
			t.Errorf("the quota held up no client for more than %v", longest)
		}
	})
	t.Run("a rolling restart", func(t *testing.T) {
		for _, n := range c.Nodes {
			n.Stop(t)
			time.Sleep(2 * time.Second) // the clients meet refused connections
			n.Start(t)
			c.settle(t)
		}
		c.finishTrouble(t)
	})
	c.checkStored(t)
}

func (c *printedCluster) slowDisks(t *testing.T, delay string, nodes ...int32) {
	for _, id := range nodes {
		c.Node(id).Faults(t, "sync * "+delay, "write * "+delay)
	}
	time.Sleep(troubleLength) // this is the fault
	for _, id := range nodes {
		c.Node(id).Faults(t)
	}
	c.finishTrouble(t)
}

// finishTrouble waits for all clients, which may have had no error, and returns their longest pause.
func (c *printedCluster) finishTrouble(t *testing.T) (longest time.Duration) {
	gaps := c.lookAll(t)
	var pauses []string
	for _, g := range c.gauges {
		pause := slices.Max(gaps[g.Name])
		longest = max(longest, pause)
		pauses = append(pauses, fmt.Sprintf("%s %.1f", g.Name, pause.Seconds()))
	}
	t.Logf("pauses in seconds: %s", strings.Join(pauses, ", "))
	c.awaitCalm(t)
	return longest
}
