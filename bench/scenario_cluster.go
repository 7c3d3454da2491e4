package bench

import (
	"fmt"
	"time"
)

// threeBrokers has two producers at each broker, with three partitions each as those of one node have.
var threeBrokers = shape{partitions: 18, replicas: members, clients: 2}

// askEvery is how often a cluster is asked for the state of many partitions, which costs it something.
const askEvery = 20 * time.Millisecond

// clusterLimit is how long it may take until all partitions of a cluster are as they should be.
const clusterLimit = 4 * time.Minute

// preferred elects the preferred leaders and waits until they lead, as they say themselves.
func (b *Bench) preferred(sys trio, names []string) {
	b.Helper()
	var elected time.Time
	pollEvery(b.T, askEvery, clusterLimit, "preferred leaders lead", func() error {
		// An election does nothing if the controller does not count the replica as in sync yet.
		if time.Since(elected) > 5*time.Second {
			if err := sys.electPreferred(); err != nil {
				return err
			}
			elected = time.Now()
		}
		return each(sys, names, func(tp topic, p int) error {
			if !tp.preferred[p] {
				return fmt.Errorf("%s-%d: another leads", tp.name, p)
			}
			return nil
		})
	})
	pollEvery(b.T, askEvery, clusterLimit, "preferred leaders answer", func() error { return sys.lead(names) })
}

// each looks at every partition of some topics, as one of the nodes tells of it.
func each(sys trio, names []string, look func(tp topic, partition int) error) error {
	topics, err := sys.topics(names)
	if err != nil {
		return err
	}
	for _, tp := range topics {
		for p := range tp.leaders {
			if err := look(tp, p); err != nil {
				return err
			}
		}
	}
	return nil
}
