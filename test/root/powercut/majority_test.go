package powercut

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/loopfs"
	"weir/test/harness/testnode"
)

func TestTwoOfThreeFlushedReplicasRecover(t *testing.T) {
	r := newRigOn(t, 3, loopfs.Ext4)
	nodes := r.cluster.Nodes
	for _, n := range nodes {
		n.SetProp(t, "min.insync.replicas", "2")
		n.SetProp(t, "transaction.state.log.min.isr", "2")
	}
	r.start()
	r.create(nil, "t")
	p := r.newProducer("t")
	p.commit("committed")
	r.setOffset("t", 1)
	r.check(p.begin("open"))
	for _, n := range nodes {
		n.Pause(t)
	}
	for i, n := range nodes {
		r.volumes[i].LosePower(t)
		n.Kill(t)
		r.volumes[i].Remount(t)
	}
	r.cluster.Nodes = nodes[:2]
	r.start()
	testnode.Until(t, timeout, "both survivors in every ISR", func() error {
		topics, err := r.admin.ListTopicsWithInternal(t.Context())
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if !slices.Equal(slices.Sorted(slices.Values(p.ISR)), []int32{1, 2}) {
				err = fmt.Errorf("got %+v", p)
			}
		})
		return err
	})
	// franz-go gives up without reaching any broker if it asks the dead one for the coordinator, and then tries a
	// connection from before the cut.
	r.check(p.client.UpdateSeedBrokers(nodes[0].Addr, nodes[1].Addr))
	testnode.Until(t, timeout, "the producer to forget the dead broker", func() error {
		p.client.ForceMetadataRefresh()
		if known := len(p.client.DiscoveredBrokers()); known != 2 {
			return fmt.Errorf("it knows %d brokers", known)
		}
		return nil
	})
	p.end(kgo.TryCommit)
	r.expectCommitted("t", "committed", "open")
	r.expectOffset("t", 1)
}
