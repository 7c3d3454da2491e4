package sizing

import (
	"slices"
	"testing"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/standing"
)

// newImage registers a cluster's brokers, with their drains.
func newImage(t *testing.T, c *Cluster) *image.Image {
	d := image.NewDelta(image.New())
	for _, b := range c.Brokers {
		registration := records.NewRegisterBrokerRecord()
		registration.BrokerID, registration.Fenced = b.ID, false
		list := []records.Versioned{{Record: &registration}}
		if b.IsDrained {
			cluster := image.Resource{Type: image.ResourceBroker}
			list = append(list, image.ConfigRecord(cluster, image.DrainKey(b.ID), new("manual")))
		}
		for _, record := range list {
			if err := d.Replay(record); err != nil {
				t.Fatal(err)
			}
		}
	}
	return d.Image()
}

// The plan has no metadata image, so it has its own form of the rule. This tries each leader, ISR and set of drains.
func TestElectsAsTheControllerDoes(t *testing.T) {
	replicas := []int32{3, 1, 4, 2}
	subset := func(bits int) []int32 {
		return slices.DeleteFunc([]int32{1, 2, 3, 4}, func(id int32) bool { return bits>>(id-1)&1 == 0 })
	}
	for bits := range 1 << 8 {
		isr, drained := subset(bits), subset(bits>>4)
		c := newCluster("", "", "", "")
		for _, id := range drained {
			c.Brokers[id-1].IsDrained = true
		}
		p, img := c.add(0, 10, replicas...), newImage(t, c)
		for _, leader := range isr {
			p.Leader, p.ISR = leader, isr
			got := image.NoLeader
			if survivor := Assess(c, Options{}).lossOf(leader).Survivor; survivor.After > 0 {
				got = survivor.Broker
			}
			want := standing.NextLeader(img, &image.Partition{Leader: leader, Replicas: replicas, ISR: isr})
			if got != want {
				t.Errorf("leader %d, ISR %v, drained %v: got %d, want %d", leader, isr, drained, got, want)
			}
		}
	}
}
