package replication

import (
	"errors"

	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
)

var errTiered = errors.New("the topic uses tiered storage (remote.storage.enable), which Weir does not serve: " +
	"the replica is left untouched; reassign it to an Apache Kafka broker")

func tiered(img *image.Image, topic string) bool {
	return config.Tiered(img.Configs(image.ResourceTopic, topic))
}

// applyTiering stops the replicas of topics that have turned tiered storage on, and resumes those that have turned it off.
func (m *Manager) applyTiering(img *image.Image, d *image.Delta) {
	for _, res := range d.ChangedConfigs() {
		t, ok := img.Topic(res.Name)
		if !ok || res.Type != image.ResourceTopic {
			continue
		}
		on := tiered(img, t.Name)
		var resumed []placement
		for id, part := range t.Partitions() {
			if r, err := m.Replica(t.ID, id); on && err == nil {
				m.fail(r, errTiered)
				r.Log().AbortCompaction()
				m.assign(key{t.ID, id}, uuid.DirLost)
			} else if !on && errors.Is(err, errTiered) {
				resumed = append(resumed, placement{topic: t, id: id, part: part})
			}
		}
		if len(resumed) > 0 {
			m.placeAll(img, resumed)
		}
	}
}
