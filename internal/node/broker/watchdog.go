package broker

import (
	"path/filepath"
	"slices"

	"weir/internal/common/base/loggers"
	"weir/internal/common/base/vfs"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/network"
	"weir/internal/node/replication/handover"
	"weir/internal/node/replication/served"
	"weir/internal/node/replication/watchdog"
)

// observeDisks must be called before any file is opened.
func (b *Broker) observeDisks() {
	dirs := append([]string{b.o.Node.MetadataDir}, b.o.Node.LogDirs...)
	b.disks = watchdog.Observe(b.o.FS, b.clock, dirs...)
	b.counters.TimeFlushes(b.disks)
	// Neither the watchdog's probes nor the metadata log may wait behind clients, or a busy disk would seem to hang.
	b.o.FS = vfs.Queued(b.disks, append(dirs, filepath.Join(b.o.Node.MetadataDir, metalog.PartitionDir))...)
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
		o.WakeHeartbeat = func() { b.lifecycle.Wake() }
		o.DisconnectSlowProducers = b.disconnectSlowProducers
		o.OnChange = func() {
			b.lifecycle.Wake()
			if b.watchdog.State().HandedOver() && b.watchdog.Health().BadDisk() {
				b.clients.DisconnectDiskUsers() // or clients would wait for their request timeout
			}
		}
	}
	b.watchdog = watchdog.New(adjust(b, o.WithSettings(b.o.Static)))
	if b.o.Node.Broker {
		b.openMarkers()
	}
}

func (b *Broker) disconnectSlowProducers() {
	if server, ok := b.clients.(*network.Server); ok { // a simulated node receives each request whole
		server.DisconnectSlowProducers()
	}
}

// hasFencedItself is for parts that are made before the watchdog.
func (b *Broker) hasFencedItself() bool { return b.watchdog.WantFence() }

func (b *Broker) servedReplicas() served.Replicas {
	return served.New(b.replicas, b.watchdog, b.o.Node.NodeID)
}
