// Package zklistener decides what a node tells ZooKeeper clients of its quorum, when it serves them, and whether they may write.
package zklistener

import (
	"weir/internal/addon/zookeeper"
	"weir/internal/addon/zookeeper/view"
	"weir/internal/node/metrics"
)

// Listener serves the cluster's metadata to ZooKeeper clients.
type Listener struct {
	Backend *view.Backend
	Server  *zookeeper.Server
}

// RegisterMetrics adds the metrics of the listener.
func (z *Listener) RegisterMetrics(r *metrics.Registry) {
	r.Gauge("weir_zookeeper_connections", "Open connections of ZooKeeper clients.", func() float64 { return float64(z.Server.Connections()) })
	r.Gauge("weir_zookeeper_serving", "1 while the metadata is recent enough to serve ZooKeeper clients, else 0.", func() float64 {
		if z.Backend.Serving() {
			return 1
		}
		return 0
	})
	r.Counter("weir_zookeeper_writes_total", "Changes of the cluster made by ZooKeeper clients.", func() float64 {
		committed, _ := z.Backend.Writes()
		return float64(committed)
	})
	r.Counter("weir_zookeeper_refused_writes_total", "Writes of ZooKeeper clients that were refused.", func() float64 {
		_, refused := z.Backend.Writes()
		return float64(refused)
	})
}
