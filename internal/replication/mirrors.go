package replication

import "weir/internal/metadata/image"

// setMirrors gives replicas their topics' changed mirror states. It comes before any change of role, so that a new leader never
// acts on an older state than its predecessor.
func (m *Manager) setMirrors(img *image.Image, d *image.Delta) {
	for _, id := range d.ChangedMirrorTopics() {
		t, ok := img.TopicByID(id)
		if !ok {
			continue // a deleted mirror refuses writes until its replicas are dropped
		}
		for p := range t.Partitions() {
			if r, err := m.Replica(id, p); err == nil {
				r.SetMirror(img.Mirrors().Topic(id))
			}
		}
	}
}
