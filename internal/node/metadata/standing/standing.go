// Package standing says which brokers may lead a partition or take new replicas, and which of them leads next.
//
// The controller elects by these rules, and brokers predict its elections by them.
package standing

import "weir/internal/node/metadata/image"

// Standing is how far the cluster relies on a broker.
type Standing uint8

// The standings, from the lowest to the highest.
const (
	Absent  Standing = iota // unregistered, fenced or shutting down
	Drained                 // it copies its partitions, but leads only those that no other broker can lead
	Full
)

// Of returns the standing of a broker.
func Of(img *image.Image, broker int32) Standing {
	b, isRegistered := img.Broker(broker)
	switch {
	case !isRegistered || !b.Active():
		return Absent
	case img.IsDrained(broker):
		return Drained
	}
	return Full
}

// TakesReplicas reports whether the controller may move or add replicas to a broker without being asked to.
func TakesReplicas(img *image.Image, broker int32) bool {
	b, _ := img.Broker(broker)
	return Of(img, broker) == Full && !b.AllDirsCordoned()
}

// IsOnline reports whether a broker is not absent, and the directory of its replica of a partition has not failed.
func IsOnline(img *image.Image, p *image.Partition, broker int32) bool {
	b, isRegistered := img.Broker(broker)
	return isRegistered && b.Active() && b.HasOnlineDir(p.Directory(broker))
}
