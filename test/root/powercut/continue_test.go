package powercut

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/loopfs"
	"weir/test/harness/testnode"
)

// expectTransactionSurvives commits a transaction that is open across an outage.
func (r *rig) expectTransactionSurvives(outage func()) {
	r.start()
	r.create(nil, "orders")
	p := r.newProducer("orders")
	p.commit("old")
	r.check(p.begin("open"))
	outage()
	p.end(kgo.TryCommit)
	p.commit("new")
	r.expectCommitted("orders", "old", "open", "new")
}

func TestFlushingFencesNoProducer(t *testing.T) {
	r := newRigOn(t, 1, loopfs.Ext4)
	n := r.cluster.Nodes[0]
	r.expectTransactionSurvives(func() { // cutPower would sync the logs itself
		n.Pause(t)
		r.volumes[0].LosePower(t)
		n.Kill(t)
		r.volumes[0].Remount(t)
		r.start()
	})
}

func TestKillInContainerFencesNoProducer(t *testing.T) {
	r := newRig(t, 1)
	n := r.cluster.Nodes[0]
	wrapper := filepath.Join(n.Dir, "in-new-namespace")
	r.check(os.WriteFile(wrapper, fmt.Appendf(nil, "#!/bin/sh\nexec unshare --mount %q \"$@\"\n", testnode.Binary(t)), 0o755))
	n.SetBinary(wrapper)
	r.expectTransactionSurvives(func() {
		n.Kill(t)
		r.start()
	})
}

// A container with a mapped port often cannot reach the address that it advertises.
func TestNodeThatCannotDialItself(t *testing.T) {
	r := newRig(t, 1)
	n := r.cluster.Nodes[0]
	n.SetProp(t, "listeners", fmt.Sprintf("%s,MAPPED://127.0.0.1:%d", n.Prop("listeners"), testnode.FreePort(t)))
	n.SetProp(t, "advertised.listeners", fmt.Sprintf("PLAINTEXT://%s,MAPPED://127.0.0.1:%d", n.Addr, testnode.FreePort(t)))
	n.SetProp(t, "listener.security.protocol.map", n.Prop("listener.security.protocol.map")+",MAPPED:PLAINTEXT")
	n.SetProp(t, "inter.broker.listener.name", "MAPPED")
	r.start()
	r.create(nil, "orders")
	p := r.newProducer("orders")
	r.check(p.begin("aborted"))
	r.writeBack()
	p.end(kgo.TryAbort)
	r.setOffset("orders", 2)
	r.cutPower("orders")
	r.write("orders", "new")
	r.expectOffset("orders", 1)
	r.expectCommitted("orders", "new")
}

func TestIdempotentProducerContinues(t *testing.T) {
	r := newRig(t, 1)
	r.start()
	topics := []string{"CreateTime", "LogAppendTime"}
	for _, topic := range topics {
		r.create(map[string]*string{"message.timestamp.type": &topic}, topic)
	}
	client := r.connect(kgo.StopProducerOnDataLossDetected()) // as librdkafka does
	send := func(value string) {
		for _, topic := range topics {
			r.check(client.ProduceSync(r.newContext(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
		}
	}
	send("old")
	r.writeBack()
	send("lost")
	r.cutPower(topics...)
	send("new 1")
	send("new 2")
	for _, topic := range topics {
		r.expectCommitted(topic, "old", "new 1", "new 2")
	}
}
