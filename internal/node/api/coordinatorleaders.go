package api

import (
	"encoding/json"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/coordinator/txnruntime"
	"weir/internal/node/metadata/image"
)

// describeCoordinators reports the leaders of the coordinators' partitions, by which a client can tell whether its list
// of groups or transactions is complete.
func describeCoordinators(img *image.Image) config.Entry {
	leaders := map[string][]int32{}
	for _, name := range []string{groupruntime.OffsetsTopic, txnruntime.Topic} {
		if t, exists := img.Topic(name); exists {
			for _, p := range t.Partitions() {
				leaders[name] = append(leaders[name], p.Leader)
			}
		}
	}
	value, _ := json.Marshal(leaders) // numbers always have an encoding
	return reportEntry(meaning.ReportCoordinators, "The leaders of the coordinators' partitions.", string(value))
}
