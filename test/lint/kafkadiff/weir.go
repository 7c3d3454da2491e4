package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records/schema"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/api"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
)

// weirFacts describes this tree in the words of Describe.java. Error codes and the fields of APIs cannot be listed in
// Kafka's terms, so only those of the release are looked up.
func weirFacts(kafka *release) (facts, error) {
	found := facts{}
	addAPIs(found)
	addKeys(found)
	addFeatures(found)
	for _, s := range kafka.samples {
		if s.known() {
			found[s.name] = ""
		}
	}
	for name := range kafka.facts {
		var code int16
		if _, err := fmt.Sscanf(name, "error %d", &code); err != nil {
			continue
		}
		if e := kerr.TypedErrorForCode(code); e != nil && e.Code == code {
			found[name] = e.Message
		}
	}
	messages, err := schema.Load(schema.Texts())
	if err != nil {
		return nil, err
	}
	for _, m := range messages {
		for v := m.Versions.Min; v <= m.Versions.Max; v++ {
			addRecord(found, m, v)
		}
	}
	return found, nil
}

func describeAPI(key int, broker, controller bool) string {
	return fmt.Sprintf("key=%d broker=%t controller=%t", key, broker, controller)
}

func addAPIs(to facts) {
	node := &api.Node{}
	brokers, controllers := node.BrokerTable().Handlers(), node.ControllerTable().Handlers()
	for a := range wire.APIs() {
		serves := func(h api.Handler) bool { return int16(h.Key()) == a.Key }
		broker, controller := slices.ContainsFunc(brokers, serves), slices.ContainsFunc(controllers, serves)
		if !broker && !controller {
			continue
		}
		to["api "+a.Name] = describeAPI(int(a.Key), broker, controller)
		for v := a.Versions.Min; v <= a.Versions.Max; v++ {
			to[fmt.Sprintf("api %s v%d", a.Name, v)] = ""
		}
	}
}

func addKeys(to facts) {
	for _, scope := range []config.Scope{config.ScopeBroker, config.ScopeTopic, config.ScopeGroup, config.ScopeClientMetrics} {
		for _, k := range config.Keys(scope) {
			fallback := "null"
			if k.Required {
				fallback = "(required)"
			} else if k.KafkaDefault() != nil {
				fallback = *k.KafkaDefault()
			}
			name := strings.ReplaceAll(scope.String(), " ", "-") + "-key " + k.Name
			to[name] = fmt.Sprintf("%s default=%s valid=%s dynamic=%t internal=%t", k.Type, fallback, k.Valid, k.Dynamic, k.Internal)
		}
	}
	for _, key := range []string{
		image.QuotaProducerByteRate, image.QuotaConsumerByteRate, image.QuotaRequestPercentage, image.QuotaControllerMutationRate,
		image.QuotaConnectionCreationRate,
	} {
		to["quota-key "+key] = ""
	}
}

func addFeatures(to facts) {
	for level := image.MetadataMinimum; level <= image.MetadataLatest; level++ {
		r, _ := format.ReleaseOf(level)
		name, at := image.FeatureMetadata+" "+r.Name, image.NewFeatures(level, nil)
		to[name] = fmt.Sprintf("level=%d Fetch=%d ListOffsets=%d RegisterBrokerRecord=%d PartitionRecord=%d PartitionChangeRecord=%[5]d",
			level, at.FetchVersion(), at.ListOffsetsVersion(), at.RegisterBrokerVersion(), at.PartitionVersion())
		for _, f := range format.Features() {
			to[name+" default "+f.Name] = fmt.Sprint(f.Default(r))
		}
	}
	for _, f := range format.Features() {
		for level := range f.Max() + 1 {
			needs := ""
			if n := f.Needs(level); n > 0 {
				needs = fmt.Sprintf("%s=%d", image.FeatureMetadata, n)
			}
			to[fmt.Sprintf("feature %s %d", f.Name, level)] = "needs={" + needs + "}"
		}
	}
}
