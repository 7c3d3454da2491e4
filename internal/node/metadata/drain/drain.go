// Package drain says what it means that a broker is drained: it runs and copies its partitions, but clients do not
// wait for it.
//
// A drain is one stored config, image.DrainKey. Three parties obey it:
//
//   - The controller elects the broker only if no other replica can lead.
//   - Leaders keep it out of their ISRs, unless those would become too small (package isr).
//   - The broker hands over what it leads, once its followers have all that it has acknowledged (package watchdog).
package drain

import (
	"slices"

	"weir/internal/common/base/meaning"
	"weir/internal/common/base/sorted"
	"weir/internal/node/metadata/image"
)

// Origin says who has drained a broker. It is the value of the stored config.
type Origin string

// The origins. Only the controller stores Automatic, and only such a drain ends by itself.
const (
	Manual    Origin = "manual"
	Automatic Origin = "automatic"
)

// AutomaticKey is the setting that lets the controller drain a slow broker.
const AutomaticKey = "weir.auto.drain.enable"

// Feature is listed by the registration of a node that obeys drains. It is never finalized.
func Feature() image.FeatureRange { return image.FeatureRange{Name: meaning.FeatureDrain, Max: 1} }

// ListUnable returns the nodes that are not known to obey drains, in order.
func ListUnable(img *image.Image, voters []int32) []int32 {
	return img.ListLacking(meaning.FeatureDrain, voters)
}

// ListIn returns the drained replicas of a partition, except those without which its reassignment cannot finish.
func ListIn(img *image.Image, p *image.Partition) []int32 {
	var drained []int32
	for _, id := range p.Replicas {
		if img.IsDrained(id) && !isAwaited(p, id) {
			drained = append(drained, id)
		}
	}
	return drained
}

// ListSpares returns the drained replicas outside a partition's ISR. They keep copying, and join when it needs them.
// A replica that a reassignment waits for is none, because only its lag keeps it out.
func ListSpares(p *image.Partition, isDrained func(broker int32) bool) []int32 {
	var spares []int32
	for _, id := range p.Replicas {
		if isDrained(id) && !isAwaited(p, id) && !slices.Contains(p.ISR, id) {
			spares = append(spares, id)
		}
	}
	return spares
}

// IsUnthrottled reports whether a drain exempts a replica from replication throttles, as the ISR would have done.
// Otherwise the traffic of the in-sync followers could use up a throttle, and the replica would never catch up.
// A replica that a reassignment adds is not exempt.
func IsUnthrottled(img *image.Image, p *image.Partition, broker int32) bool {
	return (img.IsDrained(broker) || img.IsRejoining(broker)) && !slices.Contains(p.Adding, broker)
}

// isAwaited reports whether a reassignment waits for a replica to be in sync. One that lowers the number of replicas
// waits for all that stay.
func isAwaited(p *image.Partition, id int32) bool {
	if slices.Contains(p.Removing, id) {
		return false
	}
	adding := 0
	for _, other := range p.Adding {
		if !slices.Contains(p.Removing, other) {
			adding++
		}
	}
	return slices.Contains(p.Adding, id) || len(p.Removing) > adding
}

// ReportKey is the report that holds a Report.
const ReportKey meaning.Report[Report] = meaning.ReportDrains

// Report is what a broker knows about the cluster's drains.
type Report struct {
	Drained map[int32]Origin `json:"drained"`
	Unable  []int32          `json:"unable"` // see ListUnable
}

// Describe returns the report for an image.
func Describe(img *image.Image, voters []int32) Report {
	r := Report{Drained: map[int32]Origin{}, Unable: ListUnable(img, voters)}
	for id, value := range sorted.All(img.Drains()) {
		r.Drained[id] = Origin(value)
	}
	return r
}
