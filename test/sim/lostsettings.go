package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
	topicpolicy "weir/internal/node/metadata/policy"
)

// In some storage runs the nodes' files have a short default retention, and amid the faults a client removes the
// settings that keep the topics from it. The model demands the former retention until the client sets the default
// as a value. In the end, all records must be gone.
const (
	dropsEvery, dropsRemainder = 6, 2

	ageKey, defaultAgeKey = "retention.ms", "log.retention.ms"
)

func (s *Settings) drawLostSettings(seed uint64) {
	isPlain := s.Storage && !s.Mirrored && !s.Protected && !s.Runaway && s.Nodes > 1
	rolls := s.SegmentBytes < 1<<20 // otherwise nothing expires under load
	s.DropsSettings = isPlain && rolls && seed%dropsEvery == dropsRemainder
}

// defaultRetention leaves a tiered topic enough records for its other checks.
func (s *Settings) defaultRetention() time.Duration {
	if s.Tiered {
		return tieredRetention
	}
	return 200 * time.Millisecond
}

// pinRetention gives a new topic without a limit a setting that it can lose.
func (w *World) pinRetention(t *kmsg.CreateTopicsRequestTopic) {
	isAge := func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == ageKey }
	if w.set.DropsSettings && !slices.ContainsFunc(t.Configs, isAge) {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: ageKey, Value: new("-1")})
	}
}

// listLosers returns the topics that lose settings.
func (w *World) listLosers() []*ledger {
	return slices.DeleteFunc(slices.Clone(w.ledgers), func(l *ledger) bool {
		return !w.set.DropsSettings || l.kind.internal()
	})
}

// dropSettings starts the client that removes them: from each topic, or in some runs from the cluster.
func (w *World) dropSettings() {
	losers := w.listLosers()
	if len(losers) == 0 {
		return
	}
	ofCluster := w.oneIn(3)
	w.clients.Go(func() {
		cluster := image.Resource{Type: image.ResourceBroker}
		unlimited := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: defaultAgeKey, Value: new("-1")}
		for ofCluster && w.check.meta.image.Configs(cluster.Type, "")[defaultAgeKey] == "" {
			w.askToEdit(cluster, unlimited)
			w.pause(40, 80)
		}
		var expiring []*ledger
		for _, l := range losers {
			w.pause(50, 800)
			keys := []string{ageKey}
			// A wrong clock can suspend retention beyond the run, and nothing would compact meanwhile.
			if l.compacted && !slices.Contains(w.set.Logs.Hazards, clockHazard) && w.oneIn(2) {
				keys = append(keys, "cleanup.policy")
			}
			if !l.compacted || l.kind == mixedTopic || len(keys) > 1 {
				expiring = append(expiring, l)
			}
			w.remove(image.Resource{Type: image.ResourceTopic, Name: l.t.topic}, keys...)
		}
		if ofCluster {
			w.pause(300, 800)
			w.remove(cluster, defaultAgeKey)
		}
		w.pause(500, 1500)
		for _, l := range expiring {
			l.retention = w.set.defaultRetention()
		}
		w.endReprieves(losers)
	})
}

// endReprieves sets the defaults as values, wherever a former setting is in force.
func (w *World) endReprieves(losers []*ledger) {
	age := w.set.defaultRetention().Milliseconds()
	for ; len(slices.Collect(topicpolicy.AllFormer(w.check.meta.image))) > 0; w.pause(40, 80) {
		for _, l := range losers {
			topic := image.Resource{Type: image.ResourceTopic, Name: l.t.topic}
			for _, f := range topicpolicy.ListFormerOf(w.check.meta.image, l.t.id.Topic) {
				if f.Setting == ageKey {
					w.askToEdit(topic, setKey(ageKey, age))
				} else {
					w.askToEdit(topic, setKey("cleanup.policy", "delete"))
				}
			}
		}
		w.askToEdit(image.Resource{Type: image.ResourceBroker}, setKey(defaultAgeKey, age))
	}
}

func setKey(key string, value any) kmsg.IncrementalAlterConfigsRequestResourceConfig {
	return kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: new(fmt.Sprint(value))}
}

// remove repeats a request until a resource lacks some keys.
func (w *World) remove(res image.Resource, keys ...string) {
	// A late replacement would undo other clients' changes, which only those runs have.
	mayReplace := res.Type == image.ResourceTopic && !w.set.Tiered && !slices.Contains(w.set.Logs.Hazards, fullHazard)
	replaces := mayReplace && w.oneIn(2)
	for ; w.check.meta.image.Configs(res.Type, res.Name)[keys[0]] != ""; w.pause(40, 80) {
		if replaces {
			w.askToReplace(res, keys)
			continue
		}
		var edits []kmsg.IncrementalAlterConfigsRequestResourceConfig
		for _, key := range keys {
			edits = append(edits, kmsg.IncrementalAlterConfigsRequestResourceConfig{
				Name: key, Op: kmsg.IncrementalAlterConfigOpDelete,
			})
		}
		w.askToEdit(res, edits...)
	}
	w.count.Events.add(fmt.Sprint("removed ", keys))
}

func (w *World) askToEdit(res image.Resource, edits ...kmsg.IncrementalAlterConfigsRequestResourceConfig) {
	r := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceType(res.Type), ResourceName: res.Name, Configs: edits,
	}
	w.askController(&kmsg.IncrementalAlterConfigsRequest{
		Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{r},
	})
}

func (w *World) askToReplace(res image.Resource, omitted []string) {
	r := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceType(res.Type), ResourceName: res.Name}
	current := w.check.meta.image.Configs(res.Type, res.Name)
	for _, key := range slices.Sorted(maps.Keys(current)) {
		if !slices.Contains(omitted, key) {
			r.Configs = append(r.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: key, Value: new(current[key])})
		}
	}
	w.askController(&kmsg.AlterConfigsRequest{Version: 2, Resources: []kmsg.AlterConfigsRequestResource{r}})
}

// awaitDefaults requires that the reprieves end, and that the default then deletes everything.
func (w *World) awaitDefaults() {
	if !w.set.DropsSettings {
		return
	}
	w.awaitProgress(func() error {
		for f := range topicpolicy.AllFormer(w.check.meta.image) {
			return fmt.Errorf("%s does not end", f.Key())
		}
		for _, l := range w.listLosers() {
			staysCompacted := w.check.meta.image.Configs(image.ResourceTopic, l.t.topic)["cleanup.policy"] == "compact"
			if staysCompacted || l.retired {
				continue
			}
			if err := l.checkEach(l.checkExpired); err != nil {
				return err
			}
		}
		return nil
	})
}
