package broker

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/base/loggers"
	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
	"weir/internal/replication"
	"weir/internal/replication/handover"
	"weir/internal/replication/partition"
	"weir/internal/replication/watchdog"
)

// observeDisks must be called before any file is opened.
func (b *Broker) observeDisks() {
	b.disks = watchdog.Observe(b.o.FS, append([]string{b.o.Node.MetadataDir}, b.o.Node.LogDirs...)...)
	b.counters.TimeFlushes(b.disks, b.clock)
	b.o.FS = b.disks
}

func (b *Broker) openWatchdog() {
	o := watchdog.Options{
		ClusterID:         b.dirs.ClusterID(),
		NodeID:            b.o.Node.NodeID,
		FS:                b.disks,
		Interval:          handover.Interval,
		Image:             b.quorum.Images().Image,
		Log:               b.metalog,
		Clock:             b.clock,
		Logger:            b.log(loggers.Replication),
		ConnectBroker:     b.peers.ForWatchdog(b.peers.Addresses, b.peers.Brokers()),
		ConnectController: b.peers.ForWatchdog(b.quorum.ControllerAddresses, b.peers.Controllers()),
	}
	data, meta := b.dirs.Dirs(), b.dirs.MetadataDir()
	for _, d := range data {
		o.Dirs = append(o.Dirs, watchdog.Dir{Path: d.Path, ID: d.ID, Data: true, Metadata: d == meta})
	}
	if !slices.Contains(data, meta) {
		o.Dirs = append(o.Dirs, watchdog.Dir{Path: meta.Path, ID: meta.ID, Metadata: true})
	}
	if b.o.Node.Broker {
		o.Replicas, o.Epoch = b.replicas, func() int64 { return b.lifecycle.Epoch() }
		o.OnChange = func() {
			b.lifecycle.Wake()
			if b.watchdog.State().HandedOver() && b.watchdog.Health().BadDisk() {
				b.clients.DisconnectAll() // or clients would wait for their request timeout
			}
		}
	}
	b.watchdog = watchdog.New(o.WithSettings(b.o.Static))
}

// servedReplicas is the replica manager as request handlers see it. A broker with a bad disk may be unable to apply the
// metadata that ends its leaderships, so the watchdog's state takes precedence.
type servedReplicas struct {
	*replication.Manager
	watchdog *watchdog.Watchdog
	self     int32
}

func (b *Broker) servedReplicas() servedReplicas {
	return servedReplicas{b.replicas, b.watchdog, b.o.Node.NodeID}
}

// Replica refuses a replica that is handed over but still acts as the leader.
func (s servedReplicas) Replica(topic uuid.UUID, p int32) (*partition.Replica, error) {
	r, err := s.Manager.Replica(topic, p)
	if state := s.watchdog.State(); err == nil && state.Covers(image.PartitionID{Topic: topic, Partition: p}) && r.Status().Leading {
		return nil, &replication.OfflineError{Topic: r.Topic(), Partition: p, Err: errors.New(state.Cause)}
	}
	return r, err
}

// fencedItself reports whether the broker is this one and has asked to be fenced.
func (s servedReplicas) fencedItself(b *image.Broker) bool {
	return b.ID == s.self && s.watchdog.WantFence()
}

// Gone keeps a fenced broker from naming itself as a leader.
func (s servedReplicas) Gone(leader *image.Broker) bool {
	return s.fencedItself(leader) || s.Manager.Gone(leader)
}

// DescribeDirs shows the watchdog's verdicts to other brokers and to tools.
func (s servedReplicas) DescribeDirs() []replication.LogDir {
	list := s.Manager.DescribeDirs()
	for _, d := range s.watchdog.Health().Dirs {
		switch i := slices.IndexFunc(list, func(l replication.LogDir) bool { return l.Path == d.Path }); {
		case i < 0 || list[i].Err != nil:
		case d.Stalling:
			list[i].Err = kerr.RequestTimedOut
		case d.Fault == handover.Full:
			list[i].Free = 0
		}
	}
	return list
}
