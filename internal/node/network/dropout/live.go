package dropout

import (
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// LiveBrokers returns the addresses in a response, except those of brokers whose replicas in it are all out of sync. A silent broker
// stays listed until its session ends if some partition needs it, but its other partitions fail over at once.
func LiveBrokers(m *kmsg.MetadataResponse) (addresses []string) {
	inSync := map[int32]bool{}
	for _, t := range m.Topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				inSync[id] = inSync[id] || id == p.Leader || slices.Contains(p.ISR, id)
			}
		}
	}
	for _, b := range m.Brokers {
		if live, hasReplicas := inSync[b.NodeID]; live || !hasReplicas {
			addresses = append(addresses, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
		}
	}
	return addresses
}
