package compat

import (
	"testing"

	"weir/test/harness/drains"
)

// writeDrains leaves two drained brokers. The first still leads a partition, and the second is down.
func (r release) writeDrains(t *testing.T, binary string) {
	c, second := fixture{release: r, layout: drained}.startWithSecondBroker(t, binary)
	s := c.connect(t)
	s.createTopicOn("shared", 2, 1)
	s.produce(s.client, "shared", "before", []byte("v"))
	s.runTool("drain 2 --yes")
	s.runTool("drain 1 --yes")
	second.Stop(t)
	c.stop(t)
	c.save(t)
}

func (r release) keepAndEndDrains(t *testing.T, binary string) (f facts) {
	s := fixture{release: r, layout: drained}.restore(t, binary).start(t)
	addDrains := func(when string) {
		report, err := drains.Read(t.Context(), s.client, s.node.ID)
		check(t, err)
		f.addf("%s: drained %v, unable %v", when, report.Drained, report.Unable)
	}
	addDrains("at the start")
	s.produce(s.client, "shared", "after", []byte("v"))
	s.runTool("drain 1 --undo")
	addDrains("after --undo")
	s.awaitKeys("shared", "before", "after")
	return f
}
