package sim

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	topicpolicy "weir/internal/node/metadata/policy"
)

const protectedEvery, protectedRemainder = 22, 10

// drawProtection protects the topics of some storage runs. These lack the hazards that need a trim.
func (s *Settings) drawProtection(seed uint64) {
	isPlain := s.Storage && !s.Tiered && !s.Mirrored && !s.Backups && s.Nodes > 1
	s.Protected = isPlain && seed%protectedEvery == protectedRemainder
	if !s.Protected {
		return
	}
	needsTrim := func(h hazard) bool { return h == fullHazard || h == deleteHazard || h == prefixHazard }
	s.Logs.Hazards = append(slices.DeleteFunc(s.Logs.Hazards, needsTrim), killHazard)
}

// protectTopics protects all topics. From then on, nodes start with a file whose defaults
// would delete every record at once, while the model still demands each topic's old retention.
func (w *World) protectTopics() {
	for _, l := range w.ledgers {
		edit := kmsg.IncrementalAlterConfigsRequestResourceConfig{
			Name: topicpolicy.Protection{Name: l.t.topic}.Key(), Value: new(topicpolicy.On),
		}
		cluster := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker}
		cluster.Configs = append(cluster.Configs, edit)
		isProtected := func() bool {
			_, stored := w.check.meta.image.Protections().Get(edit.Name)
			return stored
		}
		w.clients.Go(func() {
			for !isProtected() {
				w.askController(&kmsg.IncrementalAlterConfigsRequest{
					Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{cluster},
				})
				w.pause(40, 80)
			}
		})
		w.await(isProtected, fmt.Sprintf("the topic %s is not protected", l.t.topic))
	}
	w.hasShortDefaults = true
}
